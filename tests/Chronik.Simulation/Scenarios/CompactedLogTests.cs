using Chronik.Broker.Partitions;
using Chronik.Metadata;
using Chronik.Model;
using Chronik.ObjectStore;
using Chronik.Protocol.RecordBatches;
using Chronik.Replication;
using Chronik.Simulation.Checks;
using Chronik.Simulation.Store;
using Chronik.Simulation.World;
using Chronik.Storage;
using Xunit;

namespace Chronik.Simulation.Scenarios;

/// <summary>Node 0 compacts a log that the object store or another replica copies.</summary>
public sealed class CompactedLogTests
{
    public static readonly string[] OwnPlants = [nameof(BackupFault.CopyCompactedAgain)];

    private const long SlowStoreBound = 600_000_000;

    [Fact]
    public void A_rewrite_keeps_no_value_whose_tombstone_leaves_the_log_meanwhile()
    {
        // Each batch with a value fills an object, and each answer of the store leaves time for several compactions.
        StoreParameters slow = new() { RangeBytes = 500, DelayMicros = 10_000_000, SignMicros = SlowStoreBound };
        using Scenario scenario = Start(nodes: 1, slow);
        ReplicaHost leader = scenario.Replica(0);
        RemoteRangeChecker copy = scenario.Sim.Store!.Check.Of(leader.Group);
        Put(scenario, "a");
        for (int i = 0; i < 8; i++) Put(scenario, "b");
        leader.Node.Do(() => leader.Input(leader.Replica.CloseSegment));
        KafkaOffset tombstone = leader.View.HighWatermark;
        Put(scenario, "a", isTombstone: true);
        scenario.Until(() => copy.End > tombstone, "copy", SlowStoreBound);

        CompactUntil(scenario, () => leader.Log.Cleaning.CleanedTo == tombstone);
        scenario.Until(() => Stored(scenario).Any(range => range.IsRewritten), "first object of a rewrite", SlowStoreBound);
        leader.Node.Do(() => leader.Input(leader.Replica.CloseSegment));
        CompactUntil(scenario, () => leader.Log.Cleaning.TombstonesTo > tombstone);
        Assert.Single(Stored(scenario), range => range.IsRewritten);

        scenario.Sim.RunFor(SlowStoreBound);
        copy.RequireRecords();
    }

    [Fact]
    public void A_rewrite_loses_no_key_that_is_written_again_after_copying_was_paused()
    {
        StoreParameters slow = new() { RangeBytes = 500, DelayMicros = 10_000_000, SignMicros = SlowStoreBound };
        using Scenario scenario = Start(nodes: 1, slow);
        ReplicaHost leader = scenario.Replica(0);
        RemoteRangeChecker copy = scenario.Sim.Store!.Check.Of(leader.Group);
        foreach (char key in "abbbbbbbbc") Put(scenario, $"{key}");
        leader.Node.Do(() => leader.Input(leader.Replica.CloseSegment));
        scenario.Until(() => leader.View.Remote.End == leader.View.HighWatermark, "copy", SlowStoreBound);
        CompactUntil(scenario, () => leader.Log.Cleaning.CleanedTo == leader.View.HighWatermark);
        scenario.Until(() => Stored(scenario).Any(range => range.IsRewritten), "first object of a rewrite", SlowStoreBound);

        PauseCopy(scenario, isPaused: true);
        Put(scenario, "c");
        leader.Node.Do(() => leader.Input(leader.Replica.CloseSegment));
        CompactUntil(scenario, () => leader.Log.Cleaning.CleanedTo == leader.View.HighWatermark);

        scenario.Sim.RunFor(SlowStoreBound);
        copy.RequireRecords();
    }

    [Fact]
    public void A_lost_object_that_begins_inside_a_batch_of_the_next_leader_is_copied_again()
    {
        using Scenario scenario = Start(nodes: 3, new StoreParameters());
        ReplicaHost first = scenario.Replica(0);
        RemoteRangeChecker copy = scenario.Sim.Store!.Check.Of(first.Group);
        PauseCopy(scenario, isPaused: true); // Compaction need not wait.
        BeginInsideHole(scenario);
        PauseCopy(scenario, isPaused: false);
        scenario.Until(() => copy.Reaches(first.View.HighWatermark), "copy");
        RemoteRange lost = copy.Ranges[0];
        Assert.Equal(1, lost.First.Value);

        copy.Lose(lost);
        scenario.Lead(1);

        scenario.Until(() => Stored(scenario).Contains(lost), "second copy");
        copy.RequireRecords();
    }

    [Fact]
    public void A_lost_object_whose_tombstone_has_left_the_log_brings_no_value_back() => LoseTombstone(plant: null);

    [Fact]
    public void A_leader_that_makes_such_an_object_again_is_found() => Assert.Contains(
        "brings back the value", Assert.Throws<SimulationFailure>(() => LoseTombstone(Plant.Find(OwnPlants[0]))).Message);

    /// <summary>A log that began inside the batch of the other replicas could not be continued from them.</summary>
    [Fact]
    public void A_snapshot_brings_the_whole_hole_in_which_the_log_begins()
    {
        using Scenario scenario = Start(nodes: 3, store: null);
        BeginInsideHole(scenario);
        scenario.Nodes[0].Do(scenario.Replica(0).StartCheckpoint);
        scenario.Sim.RunFor(1_000_000);

        scenario.Nodes[2].Wipe("another disk was put in");
        scenario.Nodes[2].Start();
        scenario.Until(() => !scenario.Nodes[2].Hosted.IsRecovering(Scenario.Partition), "complete replica");

        Assert.Equal((0, true), FirstBatch(scenario.Replica(2)));
    }

    private static void LoseTombstone(Plant? plant)
    {
        using Scenario scenario = Start(nodes: 1, new StoreParameters(), plant);
        ReplicaHost leader = scenario.Replica(0);
        RemoteRangeChecker copy = scenario.Sim.Store!.Check.Of(leader.Group);
        Put(scenario, "abcd"); // The other keys keep the log so large that no rewrite is due.
        scenario.Until(() => copy.End.Value == 4, "copy of the values");
        Put(scenario, "a", isTombstone: true);
        scenario.Until(() => leader.View.Remote.End.Value == 5, "copy of the tombstone");
        leader.Node.Do(() => leader.Input(leader.Replica.CloseSegment));
        CompactUntil(scenario, () => leader.Log.Cleaning.TombstonesTo.Value == 5);
        leader.Node.Do(leader.StartCheckpoint);
        scenario.Sim.RunFor(1_000_000);

        copy.Lose(copy.Ranges[^1]);
        leader.Node.Crash(CrashKind.Kill);
        leader.Node.Start();

        scenario.Until(() => copy.IsWhole, "whole copy");
        copy.RequireRecords();
    }

    private static Scenario Start(int nodes, StoreParameters? store, Plant? plant = null)
    {
        Scenario scenario = new(Parameters.Calm(1, nodes).WithCompaction().WithOperator() with { Store = store }, plant);
        scenario.Lead(0);
        scenario.Sim.RunFor(1_000_000);
        return scenario;
    }

    private static void PauseCopy(Scenario scenario, bool isPaused) => scenario.Ask(
        Operator.Setting(ConfigResource.OfTopic(Topics.Data), TopicConfigs.RemoteCopyDisable, isPaused ? "true" : null),
        _ => scenario.Replica(0).View.Config.IsCopyDisabled == isPaused);

    /// <summary>The log begins at offset 1, inside a batch that only node 0 has compacted away.</summary>
    private static void BeginInsideHole(Scenario scenario)
    {
        ReplicaHost leader = scenario.Replica(0);
        Put(scenario, "aaa");
        Put(scenario, "a");
        leader.Node.Do(() => leader.Input(leader.Replica.CloseSegment));
        CompactUntil(scenario, () => leader.Log.Cleaning.CleanedTo == leader.View.HighWatermark);
        leader.Node.Do(() => leader.DeleteRecords(part: 0.25));
        scenario.Until(() => scenario.Nodes.All(node => scenario.Replica(node.Id).Log.LogStartOffset.Value == 1), "deletion");
        Assert.Equal((0, true), FirstBatch(leader));
        Assert.Equal((0, false), FirstBatch(scenario.Replica(1)));
    }

    /// <summary>Writes one batch, with a record for each letter as its key.</summary>
    private static void Put(Scenario scenario, string keys, bool isTombstone = false)
    {
        ReplicaHost leader = scenario.Replica(0);
        KafkaOffset end = leader.View.HighWatermark + keys.Length;
        leader.Node.Do(() =>
        {
            scenario.Sim.Builder.Clear();
            foreach (char key in keys) leader.AddKeyedRecord([(byte)key, 0], isTombstone ? null : new byte[1_000]);
            leader.AppendBuilt(_ => { }, (bytes, sink) => new BatchAppend(bytes, RequiredAcks.All, sink, 0));
        });
        scenario.Until(() => leader.View.HighWatermark == end, "commit");
    }

    private static void CompactUntil(Scenario scenario, Func<bool> condition)
    {
        for (int pass = 0; !condition(); pass++)
        {
            Assert.True(pass < 100, "compaction has no effect");
            scenario.Nodes[0].Do(scenario.Replica(0).StartCheckpoint);
            scenario.Sim.RunFor(50_000);
            scenario.Nodes[0].Do(scenario.Replica(0).Compact);
        }
    }

    private static (long BaseOffset, bool IsHole) FirstBatch(ReplicaHost replica)
    {
        BufferSlice batches = replica.Log.ReadBatches(replica.Log.LogStartOffset, replica.Log.NextOffset, maxBytes: 1);
        RecordBatchView batch = new(batches.Span);
        (long, bool) first = (batch.BaseOffset.Value, batch.IsHole);
        batches.Release();
        return first;
    }

    private static IEnumerable<RemoteRange> Stored(Scenario scenario)
    {
        PartitionId id = scenario.Sim.Groups[Scenario.Partition].Id;
        return scenario.Sim.Store!.Bucket.List(StoreKeys.Partition(id), late: 0)
            .Select(found => StoreKeys.RangeOf(id, found.Key)).OfType<RemoteRange>();
    }
}
