using System.Collections.Concurrent;
using System.Collections.Immutable;
using Akka.Actor;
using Chronik.Broker.Partitions;
using Chronik.Broker.Transport;
using Chronik.Metadata;
using Chronik.Model;
using Chronik.Protocol.RecordBatches;
using Chronik.Replication;
using Chronik.Storage.Testing;
using Xunit;

namespace Chronik.Broker.Tests.Cluster;

/// <summary>One partition on several nodes of one process. The test controls their links, and stops and starts them.</summary>
internal sealed class ReplicaCluster : IAsyncDisposable
{
    public const string ClusterId = "test";

    private readonly ClusterOptions _options;
    private readonly Dictionary<NodeId, ClusterNode> _nodes = [];
    private readonly ConcurrentDictionary<NodeId, PeerHub> _hubs = new(); // Of the running nodes.
    private readonly Dictionary<NodeId, MemoryDisk> _disks = [];
    private readonly Dictionary<NodeId, Guid> _directories = [];
    private readonly Dictionary<(NodeId From, NodeId To), TestLink> _links = [];
    private readonly NodeId[] _ids;
    private readonly Guid[] _assignedTo;
    private long _lastProducerId = 1_000; // Tests choose lower ids.

    private ReplicaCluster(int nodes, ClusterOptions options)
    {
        _options = options;
        Group = options.Group ?? new PartitionId(new TopicId(Guid.NewGuid()), 0);
        _ids = [.. Enumerable.Range(1, nodes).Select(id => new NodeId(id))];
        foreach (NodeId id in _ids)
        {
            _directories[id] = Guid.NewGuid();
            _disks[id] = new MemoryDisk();
        }

        _assignedTo = [.. _directories.Values];
        foreach (NodeId from in _ids)
            foreach (NodeId to in _ids)
                _links[(from, to)] = new TestLink(() => _hubs.GetValueOrDefault(to));
    }

    public PartitionId Group { get; }

    public IReadOnlyList<NodeId> Ids => _ids;

    public ClusterNode this[NodeId id] => _nodes[id];

    public IEnumerable<ClusterNode> Nodes => _nodes.Values;

    public static async Task<ReplicaCluster> StartAsync(int nodes = 3, ClusterOptions? options = null)
    {
        ReplicaCluster cluster = new(nodes, options ?? new ClusterOptions());
        foreach (NodeId id in cluster._ids) cluster.Boot(id);
        foreach (NodeId id in cluster._ids) await cluster.StartReplicaAsync(id);
        return cluster;
    }

    public TestLink Link(NodeId from, NodeId to) => _links[(from, to)];

    /// <summary>Cuts a node off from all others, or reconnects it.</summary>
    public void Isolate(NodeId node, bool isCut = true)
    {
        foreach (NodeId other in _ids) Link(node, other).IsCut = Link(other, node).IsCut = isCut;
    }

    /// <summary>Kills a node's process; its disk loses some or all writes that were not synced. Its peers see the connection end.</summary>
    public async Task KillAsync(NodeId id, bool losesAll = false)
    {
        _disks[id] = _nodes[id].Disk.Crash(losesAll);
        _nodes.Remove(id, out ClusterNode? node);
        _hubs.TryRemove(id, out _);
        foreach (ClusterNode other in _nodes.Values) other.Hub.Disconnect(id);
        await node!.DisposeAsync();
    }

    /// <summary>Starts a node on its former disk.</summary>
    public async Task<Partition> RestartAsync(NodeId id)
    {
        Boot(id);
        return await StartReplicaAsync(id);
    }

    /// <summary>Starts a node without waiting for its replica.</summary>
    public void Revive(NodeId id) => Boot(id);

    /// <summary>Gives a node its metadata, which assigns the replica to it.</summary>
    /// <param name="id">The node.</param>
    /// <param name="partition">The partition in the metadata; null places it on all nodes.</param>
    public void Inform(NodeId id, PartitionImage? partition = null)
    {
        PartitionImage image = partition ?? new PartitionImage([.. _ids]);
        _nodes[id].Metadata.Set(Saying(Group, image), new KafkaOffset(1));
        ReplicaAssigned replica = new(Group, new TopicPartition("t", Group.Partition), image.Replicas);
        TopicConfig config = _options.Config(Config(_options.MinInsyncReplicas));
        _nodes[id].Tell(new ReconcileReplicas([replica], [KeyValuePair.Create(Group.Topic, config)], [KeyValuePair.Create(Group, image)]));
    }

    /// <summary>Metadata with one topic, t, for this partition.</summary>
    public static MetadataImage Saying(PartitionId partitionId, PartitionImage partition) => MetadataImage.Empty.Apply(
        new TopicCreated("t", partitionId.Topic, [partition], ImmutableSortedDictionary<string, string>.Empty));

    /// <summary>A node's replica, or null.</summary>
    public Partition? TryAt(NodeId id) => _nodes[id].Find(Group);

    /// <summary>Changes the disk of a stopped node.</summary>
    public void Tamper(NodeId id, Action<MemoryDisk> change) => change(_disks[id]);

    /// <summary>Starts a node with an empty disk.</summary>
    public async Task<Partition> WipeAsync(NodeId id)
    {
        if (_nodes.ContainsKey(id)) await KillAsync(id);
        _disks[id] = new MemoryDisk();
        _directories[id] = Guid.NewGuid();
        Boot(id);
        return await StartReplicaAsync(id);
    }

    public Partition At(NodeId id) => _nodes[id].Find(Group)!;

    /// <summary>Waits for a leader.</summary>
    public async Task<Partition> LeaderAsync()
    {
        Partition? leader = null;
        await Eventually.TrueAsync(() => (leader = Leading()) is not null);
        return leader!;
    }

    /// <summary>Transfers the leadership, and retries until that succeeds. Also waits until the former leader's view shows it.</summary>
    public Task LeadAsync(NodeId next)
    {
        Partition? former = null;
        return Eventually.TrueAsync(async () =>
        {
            if (At(next).View.IsLeader) return former == At(next) || former?.View.IsLeader != true;
            former = await LeaderAsync();
            await former.Replica.Ask<TransferAnswer>(new TransferLeadership(next), Eventually.Timeout);
            return false;
        });
    }

    public NodeId NodeOf(Partition partition) => _nodes.Single(node => node.Value.Find(Group) == partition).Key;

    /// <summary>Appends one batch to the leader, and retries until it is acknowledged.</summary>
    public Task<AppendResult> ProduceAsync(RecordBatchBuilder builder, RequiredAcks acks = RequiredAcks.All)
    {
        byte[] bytes = builder.Build();
        return Eventually.GetAsync(
            async () => await AppendAsync(await LeaderAsync(), [.. bytes], acks),
            result => result.Error is not (KafkaError.NotLeaderOrFollower or KafkaError.NotEnoughReplicas));
    }

    /// <summary>Appends values as a new idempotent producer, so that a retry after a change of the leader stores them once.</summary>
    public Task<AppendResult> ProduceAsync(params string[] values) =>
        ProduceAsync(With(values, new RecordBatchBuilder { ProducerId = ++_lastProducerId, ProducerEpoch = 0, BaseSequence = 0 }));

    /// <summary>Appends one batch to a replica, once.</summary>
    public async Task<AppendResult> AppendAsync(Partition partition, byte[] bytes, RequiredAcks acks = RequiredAcks.All) =>
        await Begin(partition, bytes, acks).WaitAsync(Eventually.Timeout);

    /// <summary>Appends one batch without waiting for the answer.</summary>
    public Task<AppendResult> Begin(Partition partition, byte[] bytes, RequiredAcks acks = RequiredAcks.All) =>
        partition.AppendAsync(_nodes.Values.First(node => node.Find(Group) == partition).Buffers, bytes, acks);

    public static RecordBatchBuilder Batch(params string[] values) => With(values, new RecordBatchBuilder());

    private static RecordBatchBuilder With(string[] values, RecordBatchBuilder builder)
    {
        foreach (string value in values) builder.Add(1_000, null, System.Text.Encoding.UTF8.GetBytes(value));
        return builder;
    }

    public static RecordBatchBuilder Idempotent(int sequence, string value) =>
        new RecordBatchBuilder { ProducerId = 1, ProducerEpoch = 0, BaseSequence = sequence }
            .Add(1_000, null, System.Text.Encoding.UTF8.GetBytes(value));

    /// <summary>Appends records of one idempotent producer, one after the other.</summary>
    public async Task ProduceAllAsync(List<string> values, int count, int bytes = 100)
    {
        for (int i = 0; i < count; i++)
        {
            string value = $"{values.Count}-{new string('x', bytes)}";
            AppendResult result = await ProduceAsync(Idempotent(values.Count, value));
            Assert.Equal((KafkaError.None, new KafkaOffset(values.Count)), (result.Error, result.BaseOffset));
            values.Add(value);
        }
    }

    /// <summary>
    /// Makes every replica write a checkpoint, and waits until the WALs have none of the earlier entries. First waits until all replicas
    /// have all records; otherwise a late one would be restored from a snapshot.
    /// </summary>
    public async Task CheckpointAsync()
    {
        KafkaOffset end = (await LeaderAsync()).View.HighWatermark;
        await Eventually.TrueAsync(() => _nodes.Values.All(node => node.Find(Group)!.View.HighWatermark >= end));
        foreach (NodeId id in _nodes.Keys) await CheckpointAsync(id);
    }

    /// <summary>
    /// Makes one replica write a checkpoint. Waits until it is durable and covers all records that the replica shows, and until the WAL
    /// lacks the first entry. The last condition alone would not suffice: it also holds before that entry arrives.
    /// </summary>
    public async Task CheckpointAsync(NodeId id)
    {
        using CheckpointMonitor durable = WatchCheckpoints(id);
        long shown = At(id).View.HighWatermark.Value;
        At(id).Replica.Tell(StartCheckpoint.Instance, ActorRefs.NoSender);
        await Eventually.TrueAsync(() => durable.Next >= shown);
        await Eventually.TrueAsync(
            () => !_nodes[id].Storage.Wal.TryReadEntry(Group, new LogIndex(1), out LogEntry entry) || !Release(entry));

        static bool Release(LogEntry entry)
        {
            entry.Payload.Release();
            return true;
        }
    }

    /// <summary>Reads the checkpoints that a running node writes.</summary>
    public CheckpointMonitor WatchCheckpoints(NodeId id) => new(_nodes[id].Disk, Group);

    public async Task AllShowAsync(IReadOnlyList<string> values)
    {
        foreach (NodeId id in _nodes.Keys)
        {
            await Eventually.TrueAsync(() => At(id).View.HighWatermark.Value >= values.Count);
            Assert.Equal(values, NodeFixture.Values(At(id)));
        }
    }

    /// <summary>Stops everything, and checks that every buffer was released.</summary>
    public async ValueTask DisposeAsync()
    {
        foreach (TestLink link in _links.Values) await link.CloseAsync();
        foreach (ClusterNode node in _nodes.Values) await node.DisposeAsync();
        foreach (ClusterNode node in _nodes.Values) await Eventually.TrueAsync(() => node.Buffers.LentBytes == 0);
    }

    private Partition? Leading() => _nodes.Values
        .Select(node => node.Find(Group))
        .Where(partition => partition?.View.IsLeader == true)
        .MaxBy(partition => partition!.View.Epoch.Value);

    private void Boot(NodeId id)
    {
        ClusterNode node = new(id, _directories[id], _disks[id], _options);
        foreach (ClusterNode other in _nodes.Values)
        {
            other.Hub.Connect(id, node.Directory, Link(other.Id, id), Link(other.Id, id));
            node.Hub.Connect(other.Id, other.Directory, Link(id, other.Id), Link(id, other.Id));
        }

        _nodes[id] = node;
        _hubs[id] = node.Hub;
    }

    /// <summary>Adds another partition of the same topic to every node.</summary>
    /// <param name="partition">Its number, from 1 on.</param>
    /// <param name="first">The preferred leader.</param>
    public async Task<PartitionId> AddPartitionAsync(int partition, NodeId first)
    {
        PartitionId partitionId = new(Group.Topic, partition);
        IReadOnlyList<NodeId> voters = [first, .. _ids.Where(id => id != first)];
        ReplicaAssigned replica = new(partitionId, new TopicPartition("t", partition), voters);
        foreach (ClusterNode node in _nodes.Values) await node.StartAsync(replica, _options.Config(Config(_options.MinInsyncReplicas)));
        return partitionId;
    }

    private async Task<Partition> StartReplicaAsync(NodeId id)
    {
        ReplicaAssigned replica = new(Group, new TopicPartition("t", Group.Partition), _ids) { Directories = _assignedTo };
        return await _nodes[id].StartAsync(replica, _options.Config(Config(_options.MinInsyncReplicas)));
    }

    internal static TopicConfig Config(int minInsyncReplicas) => new()
    {
        IsCompacted = false,
        IsDeleted = true,
        RetentionMs = -1,
        RetentionBytes = -1,
        SegmentBytes = 1 << 20,
        SegmentMs = (long)TimeSpan.FromDays(7).TotalMilliseconds,
        MaxMessageBytes = 1 << 20,
        TimestampType = TimestampType.CreateTime,
        TimestampBeforeMaxMs = long.MaxValue,
        TimestampAfterMaxMs = long.MaxValue,
        MinInsyncReplicas = minInsyncReplicas,
        CompressionType = "producer",
        Durability = Durability.Fsync,
    };
}
