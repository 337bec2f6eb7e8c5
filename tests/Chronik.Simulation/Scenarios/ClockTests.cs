using System.Text;
using Chronik.Protocol.RecordBatches;
using Chronik.Replication;
using Chronik.Simulation.World;
using Xunit;

namespace Chronik.Simulation.Scenarios;

/// <summary>The clock of node 0 is wrong by a year.</summary>
public sealed class ClockTests
{
    public static readonly string[] OwnPlants = [nameof(ShellFault.TrustOwnClock)];

    private const long Year = 365 * TimeSpan.MicrosecondsPerDay;

    [Theory]
    [InlineData(3, Year, false)]
    [InlineData(3, Year, true)]
    [InlineData(3, -Year, false)]
    [InlineData(3, -Year, true)]
    [InlineData(2, Year, false)]
    [InlineData(2, Year, true)]
    [InlineData(2, -Year, false)]
    public void A_leader_with_a_wrong_clock_delivers_only_the_record_that_is_due(int nodes, long error, bool restarts) =>
        Assert.Equal(1, Deliveries(Parameters.Calm(1, nodes), error, restarts));

    [Fact]
    public void A_leader_that_trusts_its_own_clock_delivers_early() =>
        Assert.Equal(2, Deliveries(Parameters.Calm(1), Year, restarts: false, Plant.Find(OwnPlants[0])));

    [Fact]
    public void A_node_that_can_learn_no_other_clock_uses_its_own() =>
        Assert.Equal(2, Deliveries(Parameters.Calm(1, 1), Year, restarts: true));

    [Fact]
    public void A_node_that_starts_without_contact_expires_nothing_until_it_hears_another()
    {
        using Scenario scenario = new(1);
        scenario.Isolate(0);
        scenario.Sim.RunFor(2_000_000);
        Assert.Equal(0, scenario.Nodes[0].Context!.ExpiryMs);
        scenario.Sim.Network.RestoreAll();
        scenario.Until(() => !scenario.Nodes[0].Context!.MayClockBeAhead, "trust in the clock");
    }

    [Fact]
    public void All_nodes_follow_when_most_clocks_are_set()
    {
        using Scenario scenario = new(1);
        scenario.Sim.RunFor(1_000_000);
        long laterMs = scenario.Sim.Clocks.TrueMs + (Year / 1_000);
        foreach (Node node in scenario.Nodes.Skip(1)) scenario.Sim.Clocks.Set(node, Year);
        scenario.Until(() => scenario.Nodes.All(node => node.Context!.ExpiryMs > laterMs), "new time");
    }

    [Theory]
    [InlineData(Year)]
    [InlineData(-Year)]
    public void A_schedule_takes_no_record_while_only_two_different_clocks_are_known(long error)
    {
        using Scenario scenario = new(Parameters.Calm(1).WithSchedule());
        (Simulation sim, Node wrong) = (scenario.Sim, scenario.Nodes[0]);
        Group later = sim.Topics.Of(Topics.Later)[0];
        scenario.Lead(0, later.Index);
        scenario.Nodes[2].Crash(CrashKind.Kill);
        wrong.Crash(CrashKind.Kill);
        sim.Clocks.Set(wrong, error);
        wrong.Start();
        foreach (int accepted in (int[])[0, 1])
        {
            scenario.Lead(0, later.Index);
            wrong.Do(() => Schedule(scenario.Replica(0, later.Index), 5_000));
            sim.RunFor(500_000);
            Assert.Equal(accepted, later.Check.CommittedEnd);
            scenario.Nodes[2].Start();
            sim.RunFor(3_000_000);
        }
    }

    /// <summary>Schedules one record for 5 s later, and one for the next day. Returns how many arrive within 10 s.</summary>
    private static long Deliveries(Parameters run, long error, bool restarts, Plant? plant = null)
    {
        using Scenario scenario = new(run.WithSchedule(), plant);
        Simulation sim = scenario.Sim;
        Node wrong = scenario.Nodes[0];
        int later = sim.Topics.Of(Topics.Later)[0].Index;
        scenario.Lead(0, later);
        sim.RunFor(1_000_000);
        wrong.Do(() => Schedule(scenario.Replica(0, later), 5_000, TimeSpan.MillisecondsPerDay));
        scenario.Until(() => sim.Groups[later].Check.CommittedEnd == 2, "scheduled records");

        sim.Clocks.Set(wrong, error);
        if (restarts) wrong.Crash(CrashKind.Kill);
        wrong.Start();
        wrong.Do(scenario.Replica(0, later).ApplyRetention); // Before the next ping.
        scenario.Lead(0, later);
        sim.RunFor(10_000_000);
        return sim.Groups[Scenario.Partition].Check.CommittedEnd;
    }

    private static void Schedule(ReplicaHost leader, params long[] delaysMs)
    {
        leader.Sim.Builder.Clear();
        foreach (long delayMs in delaysMs)
        {
            byte[] due = Encoding.ASCII.GetBytes($"{leader.Sim.Clocks.TrueMs + delayMs}");
            leader.AddKeyedRecord([1, 1], [], new KeyValuePair<string, byte[]?>(ScheduleHeaders.DeliverAt, due));
        }

        leader.AppendBuilt(_ => { }, (bytes, sink) => new BatchAppend(bytes, RequiredAcks.All, sink, 0));
    }
}
