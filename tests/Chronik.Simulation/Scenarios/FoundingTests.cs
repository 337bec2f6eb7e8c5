using Xunit;

namespace Chronik.Simulation.Scenarios;

/// <summary>Nodes that search for their cluster.</summary>
public sealed class FoundingTests
{
    [Fact]
    [Trait("Tier", "2")]
    public void At_most_one_new_cluster_can_ever_have_a_leader() =>
        Scenario.Seeds(RunKind.Founding, 150);
}
