using Xunit;

namespace Chronik.Simulation.Scenarios;

/// <summary>ACLs, users and quotas change while nodes follow the metadata late, fail and are restored.</summary>
public sealed class AclTests
{
    [Fact]
    [Trait("Tier", "2")]
    public void Every_node_decides_by_the_rules_that_it_has_applied() => Scenario.Seeds(RunKind.Acls, 4);
}
