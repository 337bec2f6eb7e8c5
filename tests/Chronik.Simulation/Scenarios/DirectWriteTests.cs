using Chronik.Storage;
using Xunit;

namespace Chronik.Simulation.Scenarios;

/// <summary>Batches that are written only to their segments. <see cref="PlantTests"/> has the other planted faults.</summary>
public sealed class DirectWriteTests
{
    public static readonly string[] OwnPlants = ["IgnoreReferenced", "OverwritePlaced", "IgnoreFailedSync"];

    private static readonly Parameters Direct = Parameters.Calm(1, nodes: 1) with
    {
        DirectBytes = 1,
        CheckpointBytes = 1 << 30,
        SegmentBytes = 1 << 30,
    };

    [Fact]
    [Trait("Tier", "2")]
    public void Nothing_is_lost_despite_faults() => Scenario.Seeds(RunKind.Direct, 12);

    [Theory]
    [InlineData(null, true)]
    [InlineData("IgnoreReferenced", false)]
    public void A_start_reads_no_more_than_the_limit_of_the_WAL(string? plant, bool isKept)
    {
        using Scenario scenario = new(Direct, plant is null ? null : Plant.Find(plant));
        scenario.Produce(50, valueBytes: 20_000);
        Node node = scenario.Nodes[0];
        node.Crash(CrashKind.PowerLoss);
        node.Start();
        StorageOptions options = scenario.Sim.StorageOptions;
        Assert.Equal(isKept, node.RecoveredBytes <= options.WalMaxBytes + options.WalFileBytes);
    }

    [Fact]
    public void Large_batches_are_only_referred_to_in_the_WAL()
    {
        using Scenario scenario = new(Direct with { WalFileBytes = 8 << 20 });
        scenario.Sim.RunFor(2_000_000);
        scenario.Produce(20, valueBytes: 100_000);
        Assert.True(scenario.Nodes[0].Storage!.Wal.SizeBytes < 1_000_000);
    }

    [Fact]
    public void A_replica_that_ends_during_a_truncation_still_has_its_old_batches() => FailsOnlyWith("OverwritePlaced", (seed, plant) =>
    {
        using Scenario scenario = new(Parameters.Calm(seed) with { DirectBytes = 1, CheckpointBytes = 1 << 30 }, plant);
        scenario.Produce(3);
        int old = scenario.AwaitLeader().Node.Id;
        scenario.Isolate(old);
        scenario.ProduceAt(old, 3);
        ReplicaHost leader = scenario.AwaitLeader(Scenario.Partition, old);
        scenario.Produce(3);
        scenario.Sim.Network.RestoreAll();
        scenario.Until(() => scenario.Replica(old).AppliedNext == leader.AppliedNext, "new records on the old leader");
        scenario.Nodes[old].Crash(CrashKind.Kill); // The truncation has not reached the WAL yet.
        scenario.Nodes[old].Start();
        scenario.Finish();
    });

    [Fact]
    public void A_failed_sync_of_a_segment_stops_the_node() => FailsOnlyWith("IgnoreFailedSync", (seed, plant) =>
    {
        using Scenario scenario = new(Direct with { Seed = seed }, plant);
        scenario.Sim.RunFor(2_000_000);
        scenario.Produce(3);
        scenario.Nodes[0].Disk.FailSync();
        scenario.Produce(1, valueBytes: 5_000);
        scenario.Nodes[0].Crash(CrashKind.PowerLoss);
        scenario.Nodes[0].Start();
        scenario.Finish();
    });

    private static void FailsOnlyWith(string plant, Action<ulong, Plant?> run)
    {
        Scenario.Each(5, seed => run(seed, null));
        SimulationFailure found = Assert.Throws<SimulationFailure>(() => Scenario.Each(5, seed => run(seed, Plant.Find(plant))));
        Assert.Contains("the WAL", found.Message, StringComparison.Ordinal);
    }
}
