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
/// <param name="note">Null if the node has taken part in none. A partition without a note counts as empty at the point.</param>
internal sealed class PublishedPoint(NodeContext node, NodeNote? note)
{
    private const int EarlyPointsInInterval = 20;
    private const int ChecksAhead = 5; // A point causes uploads. It comes just before the regular ones, and so replaces them.

    private static readonly PartitionPoint Empty = new(0, 0, 0);

    private long _currentAt = note?.BeganAt ?? node.Time.GetTimestamp(); // No partition had changed until then.

    public NodeNote? Note => note;

    /// <summary>True once this node needs the next point.</summary>
    public bool IsOutdated { get => Volatile.Read(ref field); private set => Volatile.Write(ref field, value); }

    private TimeSpan Age => node.Time.GetElapsedTime(Volatile.Read(ref _currentAt));

    public bool Covers(long timestamp) => (note?.BeganAt ?? long.MinValue) >= timestamp;

    /// <summary>True if a restore may cut records off that the store has.</summary>
    public bool MayCut(Partition partition, PartitionView view)
    {
        if (!Applies(view) || EndsOf(partition, view) is not { } ends) return false;
        if (partition.Name.Topic == TopicNames.ConsumerOffsets && view.HighWatermark.Value > ends.End) return true;
        return ends.StableEnd < ends.End || view.Remote.TransactionsTo.Value > ends.End;
    }

    /// <summary>The changes that a restore lacks until the next point count as one byte.</summary>
    public BackupLag Measure(Partition partition, PartitionView view) => IsBehind(partition, view)
        ? new BackupLag { Bytes = 1, Age = Age, HasUnknownAge = note?.Find(partition.Id) is null }
        : default;

    /// <summary>Decides whether the next point is due. The scheduler calls it in each scan.</summary>
    public void Observe(IEnumerable<Partition> led, DeletionGate gate, ObjectStoreOptions options)
    {
        long now = node.Time.GetTimestamp();
        bool hasChanged = gate.IsWaiting;
        bool hasNewcomer = false;
        foreach (Partition partition in led)
        {
            PartitionView view = partition.Published;
            bool isBehind = IsBehind(partition, view);
            hasChanged |= isBehind || HasNewRecords(partition, view);
            hasNewcomer |= isBehind && IsNew(partition, view);
        }

        if (!hasChanged) Volatile.Write(ref _currentAt, now);
        TimeSpan interval = options.UploadInterval;
        bool isTime = hasChanged && Age >= interval / 2 && Age >= interval - (ChecksAhead * options.CheckInterval);
        bool mayComeEarly = note is null || node.Time.GetElapsedTime(note.BeganAt) >= interval / EarlyPointsInInterval;
        if (isTime || gate.IsUrgent || (hasNewcomer && mayComeEarly)) IsOutdated = true;
    }

    private bool Applies(PartitionView view) => view.Config.IsRemote && node.Level >= FeatureLevel.Verifiable;

    /// <summary>Null if copying was paused, and still is. The store then gets nothing to cut.</summary>
    private PartitionPoint? EndsOf(Partition partition, PartitionView view)
    {
        PartitionPoint ends = note?.Find(partition.Id)?.Point ?? Empty;
        if (!ends.IsPaused) return ends;
        return view.Config.IsCopied ? Empty : null;
    }

    private bool HasNewRecords(Partition partition, PartitionView view) =>
        Applies(view) && EndsOf(partition, view) is { } ends && view.HighWatermark.Value > ends.End;

    private bool IsBehind(Partition partition, PartitionView view) =>
        Applies(view) && (MayCut(partition, view) || LacksPositions(partition, view));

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
