using Xunit;

namespace Chronik.Simulation.Scenarios;

/// <summary>A share group beside all other clients, while leaders change.</summary>
public sealed class ShareTests
{
    [Fact]
    [Trait("Tier", "2")]
    public void No_accepted_record_is_delivered_again_despite_faults() => Scenario.Seeds(RunKind.Share, 36);

    [Fact]
    public void A_group_finishes_everything()
    {
        using Scenario scenario = new(Parameters.Calm(1) with { HasShares = true });
        scenario.Sim.Shares!.Begin();
        scenario.Produce(20);
        scenario.Sim.Shares.Stop();
        scenario.Finish();
        Assert.True(scenario.Sim.Shares.Accepted >= 20);
    }
}
