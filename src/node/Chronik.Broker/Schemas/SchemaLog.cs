using Chronik.Broker.Partitions;
using Chronik.Broker.Transport;
using Chronik.Metadata;
using Chronik.Model;
using Chronik.Replication;
using Chronik.Storage;

namespace Chronik.Broker.Schemas;

/// <summary>Reads and appends the records of _schemas at its leader, on any node. Thread-safe.</summary>
internal sealed class SchemaLog(NodeContext node, LocalPartitions partitions, LeaderCalls leaders)
{
    private const string NoLeader = "it has no leader. `chronik cluster status` shows which nodes are missing";

    public int PageBytes { get; init; } = SchemaPage.UsualBytes;

    public async Task<SchemaPage> ReadAsync(ReadSchemas read) =>
        await leaders.AskAsync(PartitionOf(read.Topic), read, ReadHereAsync) ?? SchemaPage.Failed(NoLeader);

    public async Task<SchemasAppended> AppendAsync(AppendSchemas append) =>
        await leaders.AskAsync(PartitionOf(append.Topic), append, AppendHereAsync) ?? new(KafkaError.RequestTimedOut, NoLeader);

    /// <summary>The page's end covers everything that was committed before the call.</summary>
    public async Task<SchemaPage> ReadHereAsync(ReadSchemas read)
    {
        if (partitions.Find(PartitionOf(read.Topic)) is not { } partition) return SchemaPage.Failed(NoLeader);
        bool isCurrent = await partition.ConfirmReadAsync().ConfigureAwait(Awaiting.Later);
        if (!isCurrent || partition.PublishedView is not { IsLeader: true } view) return SchemaPage.Failed(NoLeader);
        try
        {
            return SchemaPage.Read(view, read.From, PageBytes);
        }
        catch (Exception failure) when (failure is IOException or ObjectDisposedException)
        {
            if (failure is StorageException { IsDamage: true }) partition.ReportDamage(failure.Message);
            return SchemaPage.Failed(failure.Message);
        }
    }

    public async Task<SchemasAppended> AppendHereAsync(AppendSchemas append)
    {
        if (partitions.Find(PartitionOf(append.Topic)) is not { } partition) return new(KafkaError.NotLeaderOrFollower, NoLeader);

        // If the leader's broker serves no registry, the topic has that broker's default durability, which may be relaxed.
        if (partition.View.Config.Durability == Durability.Relaxed) return new(KafkaError.InvalidConfig, SchemasTopic.NeedsFsync);
        byte[] bytes = append.BuildBatch(node.NowMs);
        int limit = partition.View.Config.MaxMessageBytes;
        if (bytes.Length > limit)
            return new(KafkaError.MessageTooLarge, $"the change has {bytes.Length} bytes, and its max.message.bytes is {limit}");
        AppendResult result = await AwaitedAppend.RunAsync(partition, node.Buffers.Copy(bytes), new(append.Offset));
        return new SchemasAppended(result.Error, result.Message);
    }

    private static PartitionId PartitionOf(Guid topic) => new(new TopicId(topic), 0);
}
