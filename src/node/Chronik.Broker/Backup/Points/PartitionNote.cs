using Chronik.Broker.Partitions;
using Chronik.Model;
using Chronik.ObjectStore;
using Chronik.Replication;

namespace Chronik.Broker.Backup;

/// <summary>
/// The offsets and positions that a leader records for its partition during a <see cref="PointAttempt"/>. They no longer change once the
/// restore point is published.
/// </summary>
internal sealed class PartitionNote
{
    private readonly PartitionId _id;
    private readonly LeaderEpoch _epoch;
    private readonly DeletionPause _pause = new();
    private readonly KafkaOffset _copiedTo;

    // Compaction has passed the copy's end. The rewrite that follows may reach beyond the point, and a restore cannot cut inside it.
    private readonly bool _isCompactedAhead;
    private List<Delivery> _openDeliveries;
    private bool _hasEnd;

    /// <summary>
    /// Records the log's start and the positions. Also pauses the partition's deletions, so that its records can be copied first.
    /// </summary>
    public PartitionNote(NodeContext node, Partition partition, PartitionView view)
    {
        _id = partition.Id;
        _epoch = view.Epoch;
        _copiedTo = view.UncopiedFrom();
        _openDeliveries = [.. view.Deliveries.Open.Values];
        Positions = PartitionPositions.Of(node, _id, view);
        if (view.IsRestoring) return;
        _isCompactedAhead = view.Config.IsCopied && view.Log.Cleaning.ChangedTo > _copiedTo;
        Point = new PartitionPoint(view.LogStartOffset.Value, StableEnd: 0, End: 0) { IsPaused = !view.Config.IsCopied };
        partition.DeletionPause = _pause;
    }

    /// <summary>Null for a partition that is being restored.</summary>
    public PartitionPoint? Point { get; private set; }

    public PartitionPositions Positions { get; }

    /// <summary>False while the positions have passed a delivery that has not arrived. The point then keeps older positions.</summary>
    public bool HasPositions => _openDeliveries.Count == 0;

    public static bool CanBeTaken(Partition partition, PartitionView view) =>
        PartitionBackups.IsLed(view) || PartitionBackups.IsRestoredHere(partition, view);

    /// <summary>False if the leadership or the restore has ended since the attempt began.</summary>
    public bool IsValid(Partition partition, PartitionView view) =>
        view.Epoch == _epoch && view.IsRestoring == (Point is null) && CanBeTaken(partition, view);

    public NotedPartition NotePositions(PartitionView view)
    {
        if (!PartitionPositions.IsAnyOpen(_openDeliveries, view)) _openDeliveries = [];
        return new NotedPartition(_id.Topic.Value, _id.Partition)
        {
            Point = Point is not null && HasPositions ? Point with { Positions = Positions.ToStored() } : Point,
            CopiedTo = _copiedTo.Value,
            Obstacle = _isCompactedAhead ? "the first copy of its compacted records is not complete" : null,
        };
    }

    /// <summary>Only the first call counts: a compacted partition is asked twice.</summary>
    public NotedPartition NoteEnd(PartitionView view)
    {
        if (!_hasEnd && Point is not null) Point = Point with { StableEnd = view.LastStableOffset.Value, End = view.HighWatermark.Value };
        _pause.End = Point?.End ?? view.HighWatermark.Value;
        _hasEnd = true;
        return new NotedPartition(_id.Topic.Value, _id.Partition) { Point = Point };
    }
}
