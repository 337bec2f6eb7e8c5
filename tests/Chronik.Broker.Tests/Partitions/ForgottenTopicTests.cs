using Chronik.Broker.Partitions;
using Chronik.Metadata;
using Chronik.Model;
using Chronik.Protocol.RecordBatches;
using Chronik.Storage;
using Chronik.Storage.Testing;
using Xunit;

namespace Chronik.Broker.Tests;

/// <summary>A node starts with the files of a topic that the metadata do not have.</summary>
public sealed class ForgottenTopicTests
{
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task The_records_are_set_aside_unless_the_log_has_the_deletion(bool isDeleted)
    {
        MemoryDisk disk;
        PartitionId orders;
        KafkaOffset createdAt;
        await using (NodeFixture first = await NodeFixture.StartAsync())
        {
            createdAt = first.Node.Find(PartitionId.Metadata.Topic, PartitionId.Metadata.Partition)!.View.HighWatermark;
            Partition partition = await first.CreateAsync("orders");
            await first.AppendAsync(partition, "acknowledged");
            (disk, orders) = (first.Disk, partition.Id);
        }

        StorageOptions options = NodeFixture.DefaultStorage with { OwnThreads = false };
        using (NodeStorage storage = NodeStorage.Open(options, new NodeId(0), clusterId: null, disk, new BufferPool(), TimeProvider.System))
        {
            IReadOnlyList<LogEntry> entries = storage.Recovered[PartitionId.Metadata].Entries;
            LogIndex creation = entries.First(entry => entry.NextOffset > createdAt).Index;
            WalWrite loss = new() { Group = PartitionId.Metadata, TruncateFrom = creation };
            storage.Wal.Append(isDeleted ? DeletionAfter(entries[^1], orders.Topic) : loss);
            storage.RunQueued();
        }

        await using NodeFixture node = await NodeFixture.StartAsync(disk);
        await Eventually.TrueAsync(() => !disk.DirectoryExists($"/data/logs/{orders}"));

        Assert.Equal(!isDeleted, node.Storage.SetAside.FoldersWithRecords(id => id == orders).Any());
    }

    private static WalWrite DeletionAfter(LogEntry last, TopicId topic)
    {
        RecordBatchBuilder batch = new() { BaseOffset = last.NextOffset, LeaderEpoch = last.Term.ToLeaderEpoch() };
        BufferSlice payload = new BufferPool().Copy(batch.Add(1_000, null, MetadataRecordCodec.ToBytes(new TopicDeleted(topic))).Build());
        List<LogEntry> entries = [new(last.Index.Next, last.Term, EntryKind.Batch, last.NextOffset + 1, payload)];
        return new WalWrite { Group = PartitionId.Metadata, Entries = entries };
    }
}
