using Chronik.Broker.Partitions;
using Chronik.Metadata;
using Chronik.Model;
using Chronik.Replication;
using Chronik.Storage;

namespace Chronik.Simulation;

/// <summary>The settings of a node, from the run's parameters.</summary>
internal static class NodeSettings
{
    /// <summary>The limit of each account for what clients leave behind.</summary>
    public const long ClientMemory = 1L << 30;

    /// <summary>The brokers' defaults for topics.</summary>
    public static BrokerSettings BrokerOf(Parameters parameters)
    {
        Dictionary<string, string> defaults = new()
        {
            ["log.remote.storage.enable"] = "false", // The run chooses its copied topics, so that it also has one without a copy.
            ["log.cleaner.delete.retention.ms"] = "100",
            ["message.max.bytes"] = $"{Parameters.MaxMessageBytes}",
            ["min.insync.replicas"] = $"{parameters.MinInsyncReplicas}",
            ["durability"] = parameters.IsRelaxed ? "relaxed" : "fsync",
        };
        if (!parameters.HasDefaultRetention) defaults["log.retention.ms"] = "-1";
        return new BrokerSettings(defaults) { HasObjectStore = parameters.Store is not null, HasRegistry = parameters.HasSchemas };
    }

    public static StorageOptions StorageOf(Parameters parameters, Plant plant) => new()
    {
        DataDirectory = Node.DataDirectory,
        OwnThreads = false,
        MaxOpenFiles = () => 16, // Only two full segments stay open.
        WalFileBytes = parameters.WalFileBytes,
        WalQueueBytes = parameters.WalQueueBytes,
        WalWriteBytes = parameters.WalFileBytes / 2,
        WalMaxBytes = 4L * parameters.WalFileBytes,
        WalMaxFiles = 6,
        WalSpareFiles = 1,
        WalFillAheadBytes = parameters.WalFillAheadBytes,
        CheckpointBytes = parameters.CheckpointBytes,
        DirectBytes = parameters.DirectBytes,
        DirectQueueBytes = parameters.DirectQueueBytes,
        TailBytes = parameters.TailBytes,
        ReserveBytes = NodeSpace.ReserveBytes,
        PlantedFault = plant.Storage,
    };

    public static PartitionLimits LimitsOf(Parameters parameters) => new()
    {
        ReplicaLagMax = TimeSpan.FromMicroseconds(parameters.InSyncMicros),
        PartitionProducers = 1_000,
        ReadIndexTimeout = TimeSpan.FromMilliseconds(200), // Reads often give up before a late answer.
        SnapshotWindow = parameters.ChunkBytes * parameters.ChunksUnderWay,
        ProducerMemory = ClientMemory,
        ShareMemory = ClientMemory,
        KeyIndexMemory = 64 << 20,
        ScheduleMemory = 1 << 20,
        DeliveryBytes = Parameters.DeliveryBytes,
    };

    public static ReplicaServices ContextOf(Simulation sim, Node node, NodeContext context)
    {
        Parameters parameters = sim.Parameters;
        return new ReplicaServices(context.Storage, sim.Buffers, context.Time, node.Contacts, new NoMeters(), context.Limits)
        {
            TickInterval = TimeSpan.FromMicroseconds(node.TimeoutFactor * parameters.TickMicros),
            LeaseTimestamps = node.TimeoutFactor * parameters.LeaseMicros,
            ExpiryClock = () => context.ExpiryMs,
            IsClockDisputed = () => context.IsClockDisputed,
            Recorded = id => RecordedOf(sim, node, id),
            Snapshots = context.Snapshots,
            SnapshotChunkBytes = parameters.ChunkBytes,
            ScanBytes = 256,
            IndexSaving = new IndexSaving(Bytes: 200, Delay: TimeSpan.FromMilliseconds(500)),
            Targets = new NodeDeliveryTargets(context),
            NewKeyHash = () => new KeyHash(parameters.Seed, (ulong)node.Id),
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
}
