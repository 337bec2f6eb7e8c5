using Chronik.Broker.ObjectStore;
using Chronik.Broker.Partitions;
using Chronik.Metadata;
using Chronik.Model;
using Chronik.ObjectStore;
using Chronik.Replication;

namespace Chronik.Broker.Backup;

/// <summary>
/// The newest restore point in which this node took part. It compares the node's partitions with that point, to decide when the next one is
/// due. Thread-safe.
/// </summary>
/// <param name="note">
/// The offsets and positions that this node recorded for the point, for each partition that it led. A partition that is missing there
/// counts as empty at the point. Null if the node has taken part in no point.
/// </param>
internal sealed class PublishedPoint(NodeContext node, NodeNote? note)
{
    private const int MostEarlyPointsPerInterval = 20;

    // A point is due this many check intervals before the upload interval ends, so that its uploads replace the regular uploads.
    private const int ChecksAhead = 5;

    private static readonly PartitionPoint Empty = new(Start: 0, StableEnd: 0, End: 0);

    private long _unchangedUntil = note?.BeganAt ?? node.Time.GetTimestamp(); // No partition had changed until then.

    public NodeNote? Note => note;

    /// <summary>True once this node needs the next point.</summary>
    public bool IsOutdated { get => Volatile.Read(ref field); private set => Volatile.Write(ref field, value); }

    private TimeSpan Age => node.Time.GetElapsedTime(Volatile.Read(ref _unchangedUntil));

    /// <summary>True if the point includes all that this node had seen at the timestamp.</summary>
    public bool Covers(long timestamp) => (note?.BeganAt ?? long.MinValue) >= timestamp;

    /// <summary>
    /// True if a restore may cut off records that the store has. That can happen if offsets were committed after the point, if a
    /// transaction was open at the point, or if the store has got transactional records after the point's end.
    /// </summary>
    public bool MayCut(Partition partition, PartitionView view)
    {
        if (!view.Config.IsRemote || EndsOf(partition, view) is not { } ends) return false;
        if (partition.Name.Topic == TopicNames.ConsumerOffsets && view.HighWatermark.Value > ends.End) return true;
        return ends.StableEnd < ends.End || view.Remote.TransactionsTo.Value > ends.End;
    }

    /// <summary>True if a restore with --exact needs the objects from before a rewrite. A restore cannot cut inside one.</summary>
    public bool MayCutRewrite(Partition partition, PartitionView view) =>
        view.Config.IsRemote && view.RewrittenTo().Value > EndsOf(partition, view)?.End;

    /// <summary>No restore cuts the partition before this offset; 0 if this node did not lead it at the point.</summary>
    public KafkaOffset StableEndOf(PartitionId id) => new(note?.Find(id)?.Point is { IsPaused: false } ends ? ends.StableEnd : 0);

    /// <summary>The lag that only the next point can remove. Its size is not measured: 1 byte stands for any amount.</summary>
    public BackupLag MeasureLag(Partition partition, PartitionView view) => RestoreWouldLoseChanges(partition, view)
        ? new BackupLag { Bytes = 1, Age = Age, HasUnknownAge = note?.Find(partition.Id) is null }
        : default;

    /// <summary>Sets <see cref="IsOutdated"/> if the next point is due. The scheduler calls it in each scan.</summary>
    public void MarkOutdatedIfDue(IEnumerable<Partition> led, DeletionGate gate, ObjectStoreOptions options)
    {
        long now = node.Time.GetTimestamp();
        // The gate holds deletions back until the next point, so a waiting deletion counts as a change.
        bool hasChanged = gate.IsWaiting;
        bool hasNewcomer = false;
        foreach (Partition partition in led)
        {
            PartitionView view = partition.PublishedView;
            bool wouldLoseChanges = RestoreWouldLoseChanges(partition, view);
            hasChanged |= wouldLoseChanges || HasNewRecords(partition, view);
            hasNewcomer |= wouldLoseChanges && IsNew(partition, view) && note?.LeavesOut(partition) != true;
        }

        if (!hasChanged) Volatile.Write(ref _unchangedUntil, now);
        TimeSpan interval = options.UploadInterval;
        // At least half of the upload interval must pass, even if the check interval is long.
        bool isRegularPointDue = hasChanged && Age >= interval / 2 && Age >= interval - (ChecksAhead * options.CheckInterval);
        bool mayComeEarly = note is null || node.Time.GetElapsedTime(note.BeganAt) >= interval / MostEarlyPointsPerInterval;
        if (isRegularPointDue || gate.IsUrgent || (hasNewcomer && mayComeEarly)) IsOutdated = true;
    }

    /// <summary>
    /// The partition's offsets at the point. Null if copying was paused then and still is, because the store then gets no records to cut.
    /// </summary>
    private PartitionPoint? EndsOf(Partition partition, PartitionView view)
    {
        PartitionPoint ends = note?.Find(partition.Id)?.Point ?? Empty;
        if (!ends.IsPaused) return ends;
        return view.Config.IsCopied ? Empty : null;
    }

    private bool HasNewRecords(Partition partition, PartitionView view) =>
        view.Config.IsRemote && EndsOf(partition, view) is { } ends && view.HighWatermark.Value > ends.End;

    private bool RestoreWouldLoseChanges(Partition partition, PartitionView view) =>
        view.Config.IsRemote && (MayCut(partition, view) || LacksPositions(partition, view));

    private bool LacksPositions(Partition partition, PartitionView view)
    {
        PartitionPositions now = PartitionPositions.Of(node, partition.Id, view);
        if (note?.Find(partition.Id) is not { Point: not null } noted) return !now.IsEmpty;
        if (now.IsEmpty && noted.Positions.IsEmpty) return false;
        return !noted.HasPositions || noted.Positions != now;
    }

    /// <summary>True for a new leader, copy, share group or schedule. The point may lack much more of these than one interval.</summary>
    private bool IsNew(Partition partition, PartitionView view)
    {
        if (note?.Find(partition.Id) is not { Point: { } ends } noted) return true;
        return (ends.IsPaused && view.Config.IsCopied) || !noted.Positions.HasReadersOf(PartitionPositions.Of(node, partition.Id, view));
    }
}
