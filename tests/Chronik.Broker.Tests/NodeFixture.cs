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

    /// <summary>Starts a node without waiting for it, because a node of a cluster is not ready before the others run.</summary>
    public NodeFixture(NodeId id, MemoryDisk disk, StorageOptions storage, ChronikNodeOptions options)
    {
        Disk = disk;
        Storage = NodeStorage.Open(storage, id, clusterId: null, disk, Buffers, TimeProvider.System);
        Actors = ActorSystem.Create($"node-{id.Value}", ConfigurationFactory.ParseString(Config).WithFallback(ChronikNode.DefaultConfig()));
        Node = ChronikNode.Start(Actors, Storage, Buffers, TimeProvider.System, storage.DataDirectory, options);
    }

    /// <summary>New options for each node, because they hold its meters.</summary>
    public static StorageOptions DefaultStorage => new() { DataDirectory = "/data", WalFileBytes = 1 << 20 };

    /// <summary>The tests' records are from 1970. With a retention, a restore would not download them.</summary>
    private static BrokerSettings WithStore => new([new("log.retention.ms", "-1")]) { HasObjectStore = true };

    public ActorSystem Actors { get; }

    public MemoryDisk Disk { get; }

    public NodeStorage Storage { get; }

    public BufferPool Buffers { get; } = new();

    public ChronikNode Node { get; }

    public static async Task<NodeFixture> StartAsync(
        MemoryDisk? disk = null, PartitionLimits? limits = null, long checkpointBytes = 64 << 20, long metadataLogRecords = 10_000,
        long walQueueBytes = 64 << 20, int newestLevel = FeatureLevel.Newest, ObjectStoreOptions? objectStore = null,
        long tailBytes = TailWriter.DefaultBytes)
    {
        StorageOptions storage = DefaultStorage with
        {
            CheckpointBytes = checkpointBytes,
            WalQueueBytes = walQueueBytes,
            NewestLevel = newestLevel,
            TailBytes = tailBytes,
        };
        NodeFixture fixture = new(new NodeId(0), disk ?? new MemoryDisk(), storage, new ChronikNodeOptions
        {
            Endpoints = [Endpoint],
            Limits = limits ?? new PartitionLimits(),
            MetadataLogRecords = metadataLogRecords,
            NewestLevel = newestLevel,
            ObjectStore = objectStore,
            Settings = objectStore is null ? new BrokerSettings() : WithStore,
        });
        try
        {
            await fixture.Node.Ready.WaitAsync(Eventually.Timeout);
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

    /// <summary>Ends the actor system, as nodes of a cluster do when a test kills them.</summary>
    public async Task TerminateAsync()
    {
        await Actors.Terminate().WaitAsync(Eventually.Timeout);
        Storage.Dispose();
    }

    public async ValueTask DisposeAsync()
    {
        await CoordinatedShutdown.Get(Actors).Run(CoordinatedShutdown.ActorSystemTerminateReason.Instance).WaitAsync(Eventually.Timeout);
        Storage.Dispose();
    }
}
