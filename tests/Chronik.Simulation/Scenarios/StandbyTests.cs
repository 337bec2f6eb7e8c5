using Xunit;

namespace Chronik.Simulation.Scenarios;

/// <summary>A node that continues alone.</summary>
public sealed class StandbyTests
{
    [Fact]
    [Trait("Tier", "2")]
    public void A_standby_takes_over_at_any_point_without_reusing_offsets() => Scenario.Seeds(RunKind.Standby, 20);

    [Fact]
    [Trait("Tier", "2")]
    public void A_voter_takes_over_without_reusing_offsets_or_schema_ids() => Scenario.Seeds(RunKind.Survivor, 8);
}
