using Chronik.Broker.Partitions;
using Chronik.Model;
using Chronik.Replication;
using Chronik.Storage;

namespace Chronik.Simulation;

/// <summary>The settings of a node's replicas, from the run's parameters.</summary>
internal static class NodeSettings
{
    public static ReplicaServices ContextOf(Simulation sim, Node node, NodeStorage storage)
    {
        Parameters parameters = sim.Parameters;
        NodeTime time = new(node);
        PartitionLimits limits = new()
        {
            ReplicaLagMax = TimeSpan.FromMicroseconds(parameters.InSyncMicros),
            PartitionProducers = 1_000,
            ReadIndexTimeout = TimeSpan.FromMilliseconds(200), // Reads often give up before a late answer.
            SnapshotWindow = parameters.ChunkBytes * parameters.ChunksUnderWay,
        };
        return new ReplicaServices(storage, sim.Buffers, time, node.Contacts, new NoMeters(), limits)
        {
            TickInterval = TimeSpan.FromMicroseconds(parameters.TickMicros),
            LeaseTimestamps = parameters.LeaseMicros,
            Level = () => node.Metadata.Level,
            Recorded = id => RecordedOf(sim, node, id),
            Snapshots = new SnapshotTransfers(storage.Meters, limits, time),
            SnapshotChunkBytes = parameters.ChunkBytes,
            ScanBytes = 256,
            Targets = sim.Routes ?? (IMoveTargets)new NoMoveTargets(),
        };
    }

    /// <summary>A partition in the metadata that this node has applied.</summary>
    private static RecordedPartition? RecordedOf(Simulation sim, Node node, PartitionId id)
    {
        if (node.Metadata.Followed.Find(id) is not { } image) return null;
        RecordedPartition recorded = image.ToRecorded();
        return sim.Plant.Shell == ShellFault.ChangeUnconfirmed && node.Replicas[sim.IndexOf(id)] is { } replica
            ? recorded with { IsrEpoch = replica.Core.Term.ToLeaderEpoch() } : recorded;
    }

    private sealed class NoMeters : IReplicaMeters;

    /// <summary>The node's clock, which may run wrong.</summary>
    private sealed class NodeTime(Node node) : TimeProvider
    {
        public override long TimestampFrequency => 1_000_000;

        public override long GetTimestamp() => node.Now;

        public override DateTimeOffset GetUtcNow() => DateTimeOffset.UnixEpoch.AddYears(50).AddMicroseconds(node.Now);
    }
}
