using Chronik.Broker.Partitions;
using Chronik.Metadata;
using Chronik.Model;
using Chronik.Protocol.RecordBatches;
using Chronik.Replication;
using Chronik.Storage;

namespace Chronik.Broker.Controller;

/// <summary>
/// The format of __cluster_metadata: Kafka record batches, in which each value is one <see cref="MetadataRecord"/> and each key is null.
/// </summary>
internal static class MetadataLog
{
    /// <summary>The committed records from an offset on.</summary>
    public static List<(KafkaOffset Offset, MetadataRecord Record)> Read(PartitionView view, KafkaOffset from)
    {
        List<(KafkaOffset, MetadataRecord)> records = [];
        CommittedRecords.ForEach(
            view, from, (in RecordView record) => records.Add((record.Offset, MetadataRecordCodec.Read(record.Value))));
        return records;
    }

    /// <summary>
    /// The brokers in a node's write-ahead log, committed or not, with the end of that log. A starting node finds the others with it. Call
    /// this before /partitions takes over the log.
    /// </summary>
    public static (MetadataImage Image, KafkaOffset End) StoredBrokers(NodeStorage storage)
    {
        MetadataImage image = MetadataImage.Empty;
        if (!storage.Recovered.TryGetValue(PartitionId.Metadata, out RecoveredGroup? found) || found.Entries.Count == 0)
            return (image, KafkaOffset.Unknown);
        try
        {
            CopiedLog.ForEachNewBatch(storage, PartitionId.Metadata, found, (in RecordBatchView batch) =>
            {
                foreach (RecordView record in batch.Records())
                {
                    MetadataRecord change = MetadataRecordCodec.Read(record.Value);
                    if (change is BrokerRegistered or BrokerUnregistered) image = image.Apply(change);
                }
            });
        }
        catch (Exception)
        {
            // MetadataFollower and the replica will report the damage. Until then this node searches for the brokers that it could read.
        }

        return (image, found.Entries[^1].NextOffset);
    }

    /// <summary>
    /// The metadata in a node's own files, committed or not, with their end. Call this before /partitions takes over the log.
    /// </summary>
    public static (MetadataImage Image, KafkaOffset End) StoredImage(NodeStorage storage)
    {
        MetadataImage image = MetadataImage.Empty;
        KafkaOffset end = KafkaOffset.Unknown;
        try
        {
            CopiedLog.ForEachBatch(storage, PartitionId.Metadata, skipsDamage: false, (in RecordBatchView batch) =>
            {
                foreach (RecordView record in batch.Records()) image = image.Apply(MetadataRecordCodec.Read(record.Value), record.Offset);
                end = batch.NextOffset;
            });
            return (image, end);
        }
        catch (Exception)
        {
            return (MetadataImage.Empty, KafkaOffset.Unknown); // MetadataFollower and the replica will report the damage.
        }
    }

    /// <summary>
    /// The topics' settings in the <see cref="StoredImage"/>. The replay of the WAL needs them before any leader exists.
    /// </summary>
    public static Dictionary<TopicId, TopicConfig> StoredConfigs(NodeStorage storage, BrokerSettings settings)
    {
        MetadataImage image = StoredImage(storage).Image;
        try
        {
            return image.TopicsById.ToDictionary(
                topic => topic.Key, topic => TopicConfigs.Parse(image, topic.Value, storage.Identity.NodeId, settings));
        }
        catch (Exception)
        {
            return []; // The wrong value may be uncommitted. Otherwise MetadataFollower will report it.
        }
    }

    /// <summary>A batch of records. The caller must release it.</summary>
    public static BufferSlice ToBatch(IReadOnlyList<MetadataRecord> records, long nowMs, BufferPool buffers)
    {
        RecordBatchBuilder builder = new();
        foreach (MetadataRecord record in records) builder.Add(nowMs, null, MetadataRecordCodec.ToBytes(record));
        return buffers.Copy(builder.Build());
    }
}
