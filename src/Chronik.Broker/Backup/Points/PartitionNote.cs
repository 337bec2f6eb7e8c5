using Chronik.Broker.Partitions;
using Chronik.Model;
using Chronik.ObjectStore;
using Chronik.Replication;

namespace Chronik.Broker.Backup;

/// <summary>One partition in an attempt at a restore point, at its leader. It no longer changes once the point is published.</summary>
internal sealed class PartitionNote
{
    private readonly PartitionId _id;
    private readonly LeaderEpoch _epoch;
    private readonly DeletionPause _pause = new();
    private readonly KafkaOffset _copiedTo;
    private readonly bool _isCompactedAhead; // The copy then gets a rewrite that may pass the point, and no cut may go into a rewrite.
    private List<Delivery> _moves;

    public PartitionNote(NodeContext node, Partition partition, PartitionView view)
    {
        _id = partition.Id;
        _epoch = view.Epoch;
        _copiedTo = PartitionBackup.UncopiedFrom(view);
        _moves = [.. view.Moves.Open.Values];
        Positions = PartitionPositions.Of(node, _id, view);
        if (view.IsRestoring) return;
        _isCompactedAhead = view.Config.IsCopied && view.Log.Cleaning.ChangedTo > _copiedTo;
        Point = new PartitionPoint(view.LogStartOffset.Value, 0, 0) { IsPaused = !view.Config.IsCopied };
        partition.DeletionPause = _pause;
    }

    /// <summary>Null for a partition that is being restored.</summary>
    public PartitionPoint? Point { get; private set; }

    public PartitionPositions Positions { get; }

    /// <summary>False while the positions have passed a move that has not arrived. The point then has older ones.</summary>
    public bool HasPositions => _moves.Count == 0;

    public static bool CanBeTaken(Partition partition, PartitionView view) =>
        PartitionBackups.IsLed(view) || PartitionBackups.IsRestoredHere(partition, view);

    /// <summary>False if the leadership or the restore has ended since the attempt began.</summary>
    public bool IsValid(Partition partition, PartitionView view) =>
        view.Epoch == _epoch && view.IsRestoring == (Point is null) && CanBeTaken(partition, view);

    public NotedPartition NotePositions(PartitionView view)
    {
        if (!PartitionPositions.IsAnyOpen(_moves, view)) _moves = [];
        return new NotedPartition(_id.Topic.Value, _id.Partition)
        {
            Point = Point is not null && HasPositions ? Point with { Positions = Positions.ToStored() } : Point,
            CopiedTo = _copiedTo.Value,
            Obstacle = _isCompactedAhead ? "the first copy of its compacted records is not complete" : null,
        };
    }

    public NotedPartition NoteEnd(PartitionView view)
    {
        if (Point is not null) Point = Point with { StableEnd = view.LastStableOffset.Value, End = view.HighWatermark.Value };
        _pause.End = view.HighWatermark.Value;
        return new NotedPartition(_id.Topic.Value, _id.Partition) { Point = Point };
    }
}
