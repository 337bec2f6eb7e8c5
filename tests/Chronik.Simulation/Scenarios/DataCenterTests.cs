using Xunit;

namespace Chronik.Simulation.Scenarios;

/// <summary>Two data centres 100 ms apart. The first one has most replicas.</summary>
public sealed class DataCenterTests
{
    [Fact]
    public void A_leader_stays_when_a_majority_answers_after_the_election_timeout() => Scenario.Each(5, seed =>
    {
        using Scenario scenario = new(Parameters.Calm(seed, nodes: 2) with { FirstFar = 1, FarDelay = 350_000 });
        ReplicaHost leader = scenario.AwaitLeader();
        scenario.Sim.RunFor(5_000_000);
        long term = leader.Core.Term.Value;
        for (int i = 0; i < 30; i++)
        {
            scenario.ProduceAt(leader.Node.Id, 1);
            scenario.Sim.RunFor(1_000_000);
        }

        Assert.Equal((leader.Node.Id, term), (scenario.AwaitLeader().Node.Id, leader.Core.Term.Value));
        scenario.Finish();
    });

    [Fact]
    public void A_leader_stays_when_only_a_distant_voter_is_left() => Scenario.Each(5, seed =>
    {
        using Scenario scenario = new(Parameters.Calm(seed) with { FirstFar = 2, FarDelay = 350_000 });
        scenario.Lead(0);
        scenario.Produce(3);
        scenario.Sim.RunFor(5_000_000);
        scenario.Nodes[1].Crash(CrashKind.Kill);
        scenario.Sim.RunFor(10_000_000);
        long term = scenario.AwaitLeader().Core.Term.Value;
        for (int i = 0; i < 30; i++)
        {
            if (scenario.Sim.Leader(Scenario.Partition) is { } leader) scenario.ProduceAt(leader.Node.Id, 1);
            scenario.Sim.RunFor(1_000_000);
        }

        Assert.Equal(term, scenario.AwaitLeader().Core.Term.Value);
        scenario.Nodes[1].Start();
        scenario.Finish();
    });

    [Theory]
    [InlineData(0)]
    [InlineData(20)]
    [Trait("Tier", "2")]
    [Trait("Systems", "All")]
    public void A_leader_stays_when_the_link_between_data_centers_returns(int batchesASecond) => Scenario.Each(5, seed =>
    {
        using Scenario scenario = new(Parameters.Calm(seed) with { FirstFar = 2, FarDelay = 50_000 });
        scenario.Lead(0);
        scenario.Produce(3);
        scenario.Sim.RunFor(10_000_000);
        long term = scenario.Replica(0).Core.Term.Value;
        Write(10);
        foreach (int near in new[] { 0, 1 })
        {
            scenario.Sim.Network.Cut(near, 2);
            scenario.Sim.Network.Cut(2, near);
        }

        Write(60);
        scenario.Sim.Network.RestoreAll();
        Write(30);
        Assert.Equal((0, term), (scenario.AwaitLeader().Node.Id, scenario.Replica(0).Core.Term.Value));
        scenario.Finish();

        void Write(int seconds)
        {
            for (int i = 0; i < seconds * Math.Max(1, batchesASecond); i++)
            {
                if (batchesASecond > 0) scenario.ProduceAt(0, 1);
                scenario.Sim.RunFor(1_000_000 / Math.Max(1, batchesASecond));
            }
        }
    });
}
