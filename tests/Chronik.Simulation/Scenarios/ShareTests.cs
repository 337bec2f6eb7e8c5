using Chronik.Model;
using Chronik.Replication;
using Chronik.Simulation.World;
using Xunit;

namespace Chronik.Simulation.Scenarios;

/// <summary>A share group beside all other clients, while leaders change.</summary>
public sealed class ShareTests
{
    public static readonly string[] OwnPlants = [nameof(ReplicaFault.TransferWithoutLocks), nameof(ReplicaFault.ProposeSharesLate)];

    [Fact]
    [Trait("Tier", "2")]
    public void No_accepted_record_is_delivered_again_despite_faults() => Scenario.Seeds(RunKind.Share, 36);

    [Fact]
    [Trait("Tier", "2")]
    public void The_dispatcher_serves_its_group_despite_faults_and_the_same_way_each_time() => Scenario.Each(8, seed =>
    {
        Outcome outcome = RunKind.Dispatch.Run(seed, null, null);
        Assert.True(outcome.Failure is null, outcome.Describe(seed));
        Assert.Contains(Feature.Shares, outcome.Used);
        Assert.Equal(outcome.Fingerprint, RunKind.Dispatch.Run(seed, null, null).Fingerprint);
    });

    [Fact]
    [Trait("Tier", "2")]
    public void Each_key_keeps_its_order_despite_faults() => Scenario.Seeds(RunKind.Ordered, 24);

    [Fact]
    [Trait("Tier", "2")]
    public void The_default_retention_deletes_no_unfinished_job_despite_faults() => Scenario.Seeds(RunKind.Unfinished, 12);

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

    [Fact]
    [Trait("Tier", "2")]
    public void An_ordered_backlog_may_outlast_a_deadline_but_not_crawl()
    {
        const long Deadline = 4_000_000;
        Assert.True(WorkOff(plant: null) > Deadline);
        SimulationFailure failure = Assert.Throws<SimulationFailure>(() => WorkOff(Plant.Find(nameof(ReplicaFault.ProposeSharesLate))));
        Assert.Contains("its share group stays at", failure.Message, StringComparison.Ordinal);

        static long WorkOff(Plant? plant)
        {
            using Scenario scenario = new(Parameters.Calm(50) with { HasShares = true, HasOrder = true, ProgressWithin = Deadline }, plant);
            scenario.Produce(2_000);
            long began = scenario.Sim.Now;
            scenario.Sim.Shares!.Begin();
            scenario.Sim.Shares.Stop();
            scenario.Until(() => scenario.Sim.Shares.Accepted > 0, "first job");
            scenario.Sim.Shares.Check();
            return scenario.Sim.Now - began;
        }
    }

    [Theory]
    [InlineData(null, KafkaError.None)]
    [InlineData(nameof(ReplicaFault.TransferWithoutLocks), KafkaError.InvalidRecordState)]
    internal void A_lock_from_the_last_moment_before_a_transfer_holds_at_the_next_leader(string? plant, KafkaError expected)
    {
        using Scenario scenario = new(Parameters.Calm(1), plant is null ? null : Plant.Find(plant));
        scenario.Until(() => scenario.Nodes.All(node => node.Metadata.Level == FeatureLevel.Newest), "level");
        scenario.Produce(2);
        ReplicaHost first = scenario.AwaitLeader();
        Send(first, new CoordinatorOrder("g", ShareOrderKind.Begin, new LeaderEpoch(1), KafkaOffset.Zero, _ => { }));
        scenario.Sim.RunFor(200_000);
        ShareMember member = new("m", Connection: 1) { KeepsLocks = true };
        List<ShareRange> taken = [];
        FoundBatch[] found = [new(KafkaOffset.Zero, new KafkaOffset(2), HasRecords: true)];
        AcquireShares acquire = new("g", Reader: null!, member, found, Most: 1, IsExact: true, ranges => taken.AddRange(ranges ?? []));
        Send(first, acquire);
        first.Node.Do(() => first.Input(() => first.Replica.TransferLeadership(NodeId.None, [], out _)));
        Send(first, acquire);
        ShareRange held = Assert.Single(taken);

        ReplicaHost next = scenario.AwaitLeader(without: first.Node.Id);
        KafkaError? answer = null;
        Acknowledgement accept = new(held.First, held.Next, AcknowledgeType.Accept) { Delivery = held.Deliveries };
        Send(next, new AcknowledgeShares("g", member with { Connection = 2 }, [accept], error => answer = error));
        scenario.Until(() => answer is not null, "answer");
        Assert.Equal(expected, answer);
    }

    private static void Send(ReplicaHost host, ShareInput input) =>
        host.Node.Do(() => host.Input(() => host.Replica.HandleShareInput(input)));
}
