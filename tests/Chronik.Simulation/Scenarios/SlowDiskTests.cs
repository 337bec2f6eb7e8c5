using Chronik.Broker.Fitness;
using Xunit;

namespace Chronik.Simulation.Scenarios;

public sealed class SlowDiskTests
{
    private const long SlowSync = 300_000;

    [Fact]
    public void A_leader_with_a_slow_disk_transfers_its_leadership_and_finds_out_when_the_disk_is_well() => Scenario.Each(3, seed =>
    {
        using Scenario scenario = Begin(seed);
        Node slow = scenario.AwaitLeader().Node;
        slow.Writes.DelayMicros = SlowSync;
        scenario.Produce(1);
        scenario.AwaitLeader(Scenario.Partition, slow.Id);
        Assert.Equal(UnfitReason.SlowDisk, slow.Fitness.Report.Reason);

        slow.Writes.DelayMicros = 0;
        scenario.Until(() => slow.Fitness.Report.IsFit, "end of the report, without clients");
        scenario.Finish();
    });

    [Fact]
    public void Disks_that_are_all_slow_cause_no_transfer() => Scenario.Each(3, seed =>
    {
        using Scenario scenario = Begin(seed);
        ReplicaHost leader = scenario.AwaitLeader();
        long term = leader.Core.Term.Value;
        foreach (Node node in scenario.Nodes) node.Writes.DelayMicros = SlowSync;
        scenario.Produce(30);
        Assert.Equal(term, scenario.AwaitLeader().Core.Term.Value);
        scenario.Finish();
    });

    /// <summary>The nodes measure their disks, and only the test slows them down.</summary>
    private static Scenario Begin(ulong seed)
    {
        Scenario scenario = new(Parameters.Calm(seed) with { JudgesFitness = true });
        scenario.Produce(3);
        return scenario;
    }
}
