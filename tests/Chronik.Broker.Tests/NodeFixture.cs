using Akka.Actor;
using Akka.Configuration;
using Chronik.Broker.Partitions;
using Chronik.Metadata;
using Chronik.Model;
using Chronik.Protocol.RecordBatches;
using Chronik.Replication;
using Chronik.Storage;
using Chronik.Storage.Testing;

namespace Chronik.Broker.Tests;

/// <summary>A node on a disk in memory, which can lose power and restart.</summary>
internal sealed class NodeFixture : IAsyncDisposable
{
    private const string Config = """
        akka.loglevel = WARNING
        akka.coordinated-shutdown.run-by-clr-shutdown-hook = off
        """;

    private static readonly BrokerEndpoint Endpoint = new("PLAINTEXT", "localhost", 9092);

    private readonly ActorSystem _system;

    private NodeFixture(ActorSystem system, MemoryDisk disk, NodeStorage storage, BufferPool buffers, ChronikNode node)
    {
        _system = system;
        Disk = disk;
        Storage = storage;
        Buffers = buffers;
        Node = node;
    }

    public MemoryDisk Disk { get; }

    public NodeStorage Storage { get; }

    public BufferPool Buffers { get; }

    public ChronikNode Node { get; }

    public static async Task<NodeFixture> StartAsync(
        MemoryDisk? disk = null, PartitionLimits? limits = null, long checkpointBytes = 64 << 20, long metadataLogRecords = 10_000,
        long walQueueBytes = 64 << 20, int newestLevel = FeatureLevel.Newest, ObjectStoreOptions? objectStore = null)
    {
        disk ??= new MemoryDisk();
        BufferPool buffers = new();
        StorageOptions options = new()
        {
            DataDirectory = "/data",
            WalFileBytes = 1 << 20,
            CheckpointBytes = checkpointBytes,
            WalQueueBytes = walQueueBytes,
            NewestLevel = newestLevel,
        };
        NodeStorage storage = NodeStorage.Open(options, new NodeId(0), clusterId: null, disk, buffers, TimeProvider.System);
        ActorSystem system = ActorSystem.Create("test", ConfigurationFactory.ParseString(Config).WithFallback(ChronikNode.DefaultConfig()));
        ChronikNode node = ChronikNode.Start(system, storage, buffers, TimeProvider.System, "/data", new ChronikNodeOptions
        {
            Endpoints = [Endpoint],
            Limits = limits ?? new PartitionLimits(),
            MetadataLogRecords = metadataLogRecords,
            NewestLevel = newestLevel,
            ObjectStore = objectStore,
            Settings = new BrokerSettings { HasObjectStore = objectStore is not null },
        });
        NodeFixture fixture = new(system, disk, storage, buffers, node);
        try
        {
            await node.Ready.WaitAsync(Eventually.Timeout);
        }
        catch
        {
            await fixture.DisposeAsync();
            throw;
        }

        return fixture;
    }

    /// <summary>Simulates a power failure, and restarts the node with the synced writes.</summary>
    public async Task<NodeFixture> CrashAsync(
        Action<MemoryDisk>? meanwhile = null, ObjectStoreOptions? objectStore = null, PartitionLimits? limits = null)
    {
        MemoryDisk left = Disk.Crash();
        await DisposeAsync();
        meanwhile?.Invoke(left);
        return await StartAsync(left, limits, objectStore: objectStore);
    }

    public async Task<Partition> CreateAsync(string topic, int partitions = 1, params KeyValuePair<string, string?>[] configs)
    {
        IReadOnlyList<ItemResult> results = await Node.SubmitAsync(
            new CreateTopics([new NewTopic { Name = topic, PartitionCount = partitions, Configs = configs }]), Eventually.Timeout);
        Xunit.Assert.Equal(KafkaError.None, results.Single().Error);
        return Node.Find(new TopicPartition(topic, 0))!;
    }

    /// <summary>Appends one batch with these values.</summary>
    public async Task<AppendResult> AppendAsync(Partition partition, params string[] values)
    {
        RecordBatchBuilder builder = new();
        foreach (string value in values) builder.Add(1_000, null, System.Text.Encoding.UTF8.GetBytes(value));
        return await AppendAsync(partition, builder);
    }

    public async Task<AppendResult> AppendAsync(
        Partition partition, RecordBatchBuilder builder, RequiredAcks acks = RequiredAcks.All, bool isForwarded = false) =>
        await partition.AppendAsync(Buffers, builder.Build(), acks, isForwarded).WaitAsync(Eventually.Timeout);

    public static List<string> Values(Partition partition)
    {
        List<string> values = [];
        CommittedRecords.ForEach(partition.View, (in RecordView record) => values.Add(System.Text.Encoding.UTF8.GetString(record.Value)));
        return values;
    }

    /// <summary>True when a partition contains exactly these values. False also when its log is emptied during the call.</summary>
    public static bool Shows(Partition partition, params IEnumerable<string> values)
    {
        try
        {
            return Values(partition).SequenceEqual(values);
        }
        catch (StorageException)
        {
            return false;
        }
    }

    public async ValueTask DisposeAsync()
    {
        await CoordinatedShutdown.Get(_system).Run(CoordinatedShutdown.ActorSystemTerminateReason.Instance).WaitAsync(Eventually.Timeout);
        Storage.Dispose();
    }
}
