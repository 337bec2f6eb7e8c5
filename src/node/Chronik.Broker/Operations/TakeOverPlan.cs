using Chronik.Metadata;
using Chronik.Model;
using Chronik.Protocol.RecordBatches;
using Chronik.Replication;
using Chronik.Storage;

namespace Chronik.Broker.Operations;

/// <summary>Compares the partitions of a node that takes over with its last metadata, and says where each continues.</summary>
internal sealed class TakeOverPlan
{
    private readonly NodeId _self;

    /// <param name="storage">Before its replicas start. This opens the metadata's log, so reopen the storage before they do.</param>
    /// <exception cref="StorageException">The metadata are damaged.</exception>
    public TakeOverPlan(NodeStorage storage)
    {
        _self = storage.Identity.NodeId;
        MetadataImage image = MetadataImage.Empty;
        KafkaOffset next = KafkaOffset.Zero;
        CopiedLog.ForEachBatch(storage, PartitionId.Metadata, skipsDamage: false, (in RecordBatchView batch) =>
        {
            if (batch.BaseOffset < next) return; // A log that was being filled has batches that its entries repeat.
            foreach (RecordView record in batch.Records()) image = image.Apply(MetadataRecordCodec.Read(record.Value), record.Offset);
            next = batch.NextOffset;
        });
        Image = image;
        foreach (TopicImage topic in image.Topics.Values.OrderBy(topic => topic.Name, StringComparer.Ordinal))
        {
            for (int i = 0; i < topic.Partitions.Length; i++)
            {
                PartitionId partitionId = new(topic.Id, i);
                if (!TakeOver.HasCopy(storage, partitionId)) Missing.Add(partitionId);
                else if (!storage.Identity.IsStandby && !topic.Partitions[i].Isr.Contains(_self)) Behind.Add(partitionId);
            }
        }
    }

    public MetadataImage Image { get; }

    /// <summary>The node has nothing of these partitions.</summary>
    public List<PartitionId> Missing { get; } = [];

    /// <summary>The node has these partitions, but was no in-sync replica. A standby never is one, and knows its own lag.</summary>
    public List<PartitionId> Behind { get; } = [];

    /// <summary>
    /// The topics that may lack deliveries, each with its schedule, or with null for dead letters. <see cref="LostDeliveries"/> reaches
    /// back only to a source's checkpoint, and that does not say how far the deliveries had come in each partition of the target.
    /// </summary>
    public IEnumerable<(string Target, string? Schedule)> Targets()
    {
        foreach (TopicImage topic in Image.Topics.Values.OrderBy(topic => topic.Name, StringComparer.Ordinal))
        {
            if (ScheduleConfigs.TargetOf(topic.Configs) is { } target) yield return (target, topic.Name);
            if (DeadLetterConfigs.Consents(topic)) yield return (topic.Name, null);
        }
    }

    /// <summary>
    /// The number of recoveries (restores and take-overs), including this one. Each recovery skips a fixed number of producer ids, so the
    /// next producer id tells how many there were.
    /// </summary>
    private int Recoveries => RecoveryGaps.CountRecoveries(Image.NextProducerId) + 1;

    /// <summary>Changes nothing in the directory.</summary>
    /// <exception cref="StorageException">The directory is damaged, or has no metadata.</exception>
    public static TakeOverPlan Of(StandbyDirectory directory)
    {
        using NodeStorage storage = directory.OpenReadOnly();
        RequireMetadata(storage);
        return new TakeOverPlan(storage);
    }

    /// <exception cref="StorageException">The node has no metadata.</exception>
    public static void RequireMetadata(NodeStorage storage)
    {
        if (TakeOver.IsPossible(storage)) return;
        throw new StorageException(
            "this node cannot take over: when its cluster was lost, it had not received the metadata yet. Its partitions are kept. "
            + "Take over with another node, or restore the cluster from its object store");
    }

    /// <summary>
    /// How many gaps a partition must skip. A gap is the fixed number of offsets by which one recovery jumps. A replica that was being
    /// filled may end before the gaps of earlier recoveries, so these count again. A topic's restore from the object store adds one.
    /// </summary>
    public int GapsOf(PartitionId partitionId)
    {
        bool wasRestored = Image.TopicsById.GetValueOrDefault(partitionId.Topic) is { RestoredEpoch: > 0 };
        return wasRestored ? Recoveries + 1 : Recoveries;
    }

    /// <summary>Null if the metadata do not have the partition.</summary>
    public PartitionId? IdOf(TopicPartition name) =>
        Image.Topics.TryGetValue(name.Topic, out TopicImage? topic) && name.Partition < topic.Partitions.Length
            ? new PartitionId(topic.Id, name.Partition)
            : null;

    /// <summary>The checkpoints with which the missing partitions start.</summary>
    /// <remarks>
    /// The end of a lost log is unknown. So the new log starts far above any offset and epoch that clients may have seen.
    /// </remarks>
    public IEnumerable<(PartitionId Group, Checkpoint Checkpoint)> EmptyLogs()
    {
        KafkaOffset start = new(Recoveries * RecoveryGaps.OffsetsOfLostLog);
        foreach (PartitionId missing in Missing)
        {
            TopicImage topic = Image.TopicsById[missing.Topic];
            int lastKnownEpoch = Math.Max(topic.RestoredEpoch, topic.Partitions[missing.Partition].IsrEpoch.Value);
            Term term = new(Math.Max(lastKnownEpoch + RecoveryGaps.EpochsOfLostLog, Recoveries * RecoveryGaps.EpochsOfLostLog));
            yield return (missing, TakeOver.EmptyLog(_self, start, term, wasRestored: missing.Partition < topic.RestoredPartitions));
        }
    }
}
