using System.Collections.Concurrent;
using Akka.Actor;
using Akka.Configuration;
using Akka.Event;
using Chronik.Broker.Backup;
using Chronik.Broker.Fitness;
using Chronik.Broker.Leadership;
using Chronik.Broker.Liveness;
using Chronik.Broker.ObjectStore;
using Chronik.Broker.Partitions;
using Chronik.Broker.Transport;
using Chronik.Model;
using Chronik.Persistence;
using Chronik.Replication;
using Chronik.Storage;
using Chronik.Storage.Testing;

namespace Chronik.Broker.Tests.Cluster;

/// <summary>The parts of a node that a replica needs, on a disk in memory: storage, ticker, hub and an actor system.</summary>
internal sealed class ClusterNode : IAsyncDisposable
{
    private const string Config = """
        akka.loglevel = WARNING
        akka.coordinated-shutdown.run-by-clr-shutdown-hook = off
        """;

    private readonly ActorSystem _system;
    private readonly IActorRef _partitions;
    private readonly IActorRef _releaser;
    private readonly Ticker _ticker;
    private readonly PartitionMeters _meters;
    private readonly LocalPartitions _local = new();
    private readonly ObjectStoreWorker? _worker;
    private FitnessMonitor? _fitness;

    public ClusterNode(NodeId id, Guid directory, MemoryDisk disk, ClusterOptions options)
    {
        Id = id;
        Directory = directory;
        Disk = disk;
        StorageOptions storage = new() { DataDirectory = "/data", WalFileBytes = 256 << 10, CheckpointBytes = options.CheckpointBytes };
        storage = storage with { TailBytes = options.TailBytes };
        if (!options.FillsAhead) storage = storage with { WalFillAheadBytes = 0 };
        Storage = NodeStorage.Open(storage, id, ReplicaCluster.ClusterId, disk, Buffers, TimeProvider.System);
        _system = ActorSystem.Create($"node-{id}", ConfigurationFactory.ParseString(Config).WithFallback(ChronikNode.DefaultConfig()));
        _ticker = new Ticker(options.Time, new LivenessOptions(10 * options.TickInterval));
        _meters = new PartitionMeters(Storage.Meters, id, _local);
        PeerOptions peers = new() { Meters = Storage.Meters, IsCrowded = () => _ticker.IsCrowded };
        Hub = new PeerHub(id, directory, options.Time, Buffers, peers);
        Hub.SetClusterId(ReplicaCluster.ClusterId);
        ChronikPersistence.Install(_system, Storage, Buffers);
        Snapshots = new SnapshotTransfers(Storage.Meters, options.Limits, options.SnapshotTime);
        Context = new NodeContext(id, Storage, Buffers, options.Time, _ticker, options.Limits, _meters, Hub)
        {
            StandsAlone = false,
            Snapshots = Snapshots,
            Metadata = Metadata,
            ObjectStore = options.ObjectStore is { } store ? new NodeObjectStore(store, Storage.Meters, options.Time, _system) : null,
        };
        _partitions = _system.ActorOf(Props.Create(() => new PartitionsActor(Context, _local, new())));
        Backups = new PartitionBackups(Context, _local);
        ReplicaCalls calls = new(Context, Backups, new(Hub, new()));
        if (Context.ObjectStore is not null) _worker = new ObjectStoreWorker(Backups, calls, _system);
        Storage.CheckpointWanted += partitionId => _partitions.Tell(new CheckpointNeeded(partitionId), ActorRefs.NoSender);
        _releaser = _system.ActorOf(Props.Create(() => new Releaser()));
        _system.EventStream.Subscribe(_releaser, typeof(SuppressedDeadLetter));
        IActorRef reader = _system.ActorOf(Props.Create(() => new LineReader(Lines)));
        _system.EventStream.Subscribe(reader, typeof(Warning));
        _system.EventStream.Subscribe(reader, typeof(Error));
    }

    public NodeId Id { get; }

    public Guid Directory { get; }

    public MemoryDisk Disk { get; }

    public BufferPool Buffers { get; } = new();

    public NodeStorage Storage { get; }

    public PeerHub Hub { get; }

    public SnapshotTransfers Snapshots { get; }

    /// <summary>Shared by the node's actors.</summary>
    public NodeContext Context { get; }

    public PartitionBackups Backups { get; }

    public LocalPartitions Replicas => _local;

    /// <summary>The node's metadata, set by the test.</summary>
    public PublishedMetadata Metadata { get; } = new();

    /// <summary>The node's warnings.</summary>
    public ConcurrentQueue<string> Lines { get; } = new();

    public int AwakeGroups => _ticker.AwakeCount;

    public IActorRef ActorOf(Props props) => _system.ActorOf(props);

    public Partition? Find(PartitionId partitionId) => _local.Find(partitionId);

    /// <summary>Assigns a replica to this node, unless it has one. Returns when the replica exists.</summary>
    public async Task<Partition> StartAsync(ReplicaAssigned replica, TopicConfig config)
    {
        _partitions.Tell(new ConfigureTopic(replica.Group.Topic, config), ActorRefs.NoSender);
        _partitions.Tell(new AssignReplicas([replica]), ActorRefs.NoSender);
        await Eventually.TrueAsync(() => Find(replica.Group) is not null);
        return Find(replica.Group)!;
    }

    /// <summary>From now on the node judges itself. Otherwise it always counts as fit.</summary>
    public void JudgeFitness(FitnessLimits limits) => _fitness = new FitnessMonitor(
        Context, new PartitionLocator(Id, _local, Hub.Leaders), limits, Logging.GetLogger(_system, typeof(FitnessMonitor)));

    /// <summary>Stops the time for the node's groups.</summary>
    public void StopTicking() => _ticker.Dispose();

    /// <summary>Returns when /partitions has processed all earlier messages, and saved the result.</summary>
    public Task BarrierAsync()
    {
        PartitionId partitionId = new(new TopicId(Guid.NewGuid()), 0);
        return StartAsync(new ReplicaAssigned(partitionId, new TopicPartition("barrier", 0), [Id]), ReplicaCluster.Config(1));
    }

    public void Tell(object message) => _partitions.Tell(message, ActorRefs.NoSender);

    /// <summary>Stops everything, and releases every buffer.</summary>
    public async ValueTask DisposeAsync()
    {
        _fitness?.Dispose();
        Hub.Dispose();
        _worker?.Dispose();
        // This actor ends after all replicas and their children, and releases the messages in their mailboxes.
        _system.Stop(_partitions);
        await _partitions.WatchAsync().WaitAsync(Eventually.Timeout);
        await _releaser.GracefulStop(Eventually.Timeout);
        await _system.Terminate().WaitAsync(Eventually.Timeout);
        await Context.Workers.StopAsync(Eventually.Timeout);
        _ticker.Dispose();
        _meters.Dispose();
        Snapshots.Dispose();
        Context.ObjectStore?.Dispose();
        Storage.Dispose();
    }

    private sealed class LineReader : ReceiveActor
    {
        public LineReader(ConcurrentQueue<string> lines) => Receive<LogEvent>(line => lines.Enqueue($"{line.Message}"));
    }

    private sealed class Releaser : ReceiveActor
    {
        public Releaser() => Receive<SuppressedDeadLetter>(letter => (letter.Message as IRefusable)?.Refuse());
    }
}

internal sealed record ClusterOptions
{
    public long CheckpointBytes { get; init; } = 64 << 20;

    public long TailBytes { get; init; } = TailWriter.DefaultBytes;

    public TimeSpan TickInterval { get; init; } = TimeSpan.FromMilliseconds(50);

    public PartitionLimits Limits { get; init; } = new();

    public int MinInsyncReplicas { get; init; } = 1;

    /// <summary>Changes the topic's default settings.</summary>
    public Func<TopicConfig, TopicConfig> Config { get; init; } = config => config;

    /// <summary>The object store of all nodes.</summary>
    public ObjectStoreOptions? ObjectStore { get; init; }

    /// <summary>The partition; null for any.</summary>
    public PartitionId? Group { get; init; }

    /// <summary>The clock of all nodes, for ticks, pings and lag.</summary>
    public TimeProvider Time { get; init; } = TimeProvider.System;

    /// <summary>True when the write-ahead log is preallocated with zeros, which makes its whole file durable each time.</summary>
    public bool FillsAhead { get; init; } = true;

    /// <summary>The clock that limits the rate of snapshots.</summary>
    public TimeProvider SnapshotTime { get; init; } = TimeProvider.System;
}
