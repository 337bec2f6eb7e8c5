using Chronik.Broker.Partitions;
using Chronik.Metadata;
using Chronik.Model;
using Chronik.ObjectStore;
using Chronik.Replication;

namespace Chronik.Broker.Backup;

/// <summary>How far the share groups and the schedule of a partition have come. Two values are cheap to compare.</summary>
/// <param name="DroppedTo">The log's start if a group that has dropped records stands there; otherwise null.</param>
internal readonly record struct PartitionPositions(ShareStates Shares, bool HasCopy, ScheduleCursor? Cursor, KafkaOffset? DroppedTo)
{
    public bool IsEmpty => Shares.Groups.IsEmpty && Cursor is null;

    public static PartitionPositions Of(NodeContext node, PartitionId id, PartitionView view)
    {
        bool hasCopy = view.Config.IsCopied || !view.Remote.Listed.IsEmpty;
        bool hasDropped = view.Shares.Groups.Values.Any(state => state.DeletedUnfinished > 0 && state.Start == view.LogStartOffset);
        return new(view.Shares, hasCopy, hasCopy ? CursorOf(node, id, view) : null, hasDropped ? view.LogStartOffset : null);
    }

    /// <summary>
    /// True while one of these deliveries or dead letters may not have reached its target. A position moves past a record before the
    /// record's delivery has arrived.
    /// </summary>
    public static bool IsAnyOpen(IEnumerable<Delivery> deliveries, PartitionView view) =>
        deliveries.Any(delivery => view.Deliveries.Open.Values.Any(open => open.MadeAtMs == delivery.MadeAtMs));

    /// <summary>True if both have the same groups, and either both or none has a schedule.</summary>
    public bool HasReadersOf(PartitionPositions other) =>
        (Cursor is null) == (other.Cursor is null) && Shares.Groups.Keys.SequenceEqual(other.Shares.Groups.Keys);

    public StoredPositions ToStored()
    {
        // A partition without a copy comes back empty. Its groups must still get the first new record.
        SortedDictionary<string, long> starts = new(StringComparer.Ordinal);
        foreach ((string group, ShareState state) in Shares.Groups) starts[group] = HasCopy ? StartOf(state) : 0;
        return new StoredPositions { ShareStarts = starts.Count > 0 ? starts : null, Schedule = Describe(Cursor) };
    }

    /// <summary>A deletion moves a group past its unfinished jobs. An undo brings these back, so the group must begin with them.</summary>
    private long StartOf(ShareState state) => Math.Max(0, state.Start.Value - (state.Start == DroppedTo ? state.DeletedUnfinished : 0));

    private static StoredCursor? Describe(ScheduleCursor? cursor) => cursor is null
        ? null
        : new(cursor.Oldest, cursor.Mark, cursor.Last.DueMs, cursor.Last.Offset)
        {
            Ahead = Describe(cursor.Ahead),
            RepeatsTo = cursor.RepeatsTo > cursor.Oldest ? cursor.RepeatsTo : null,
        };

    /// <summary>Null if the schedule's target is not copied, or if a restored schedule still waits for schedule.resume.at.</summary>
    private static ScheduleCursor? CursorOf(NodeContext node, PartitionId id, PartitionView view)
    {
        MetadataImage image = node.Metadata.Image;
        if (view.Config.Schedule is not { } schedule || !image.Topics.TryGetValue(schedule.Target, out TopicImage? target)) return null;
        if (!RemoteConfigs.IsCopied(image, target, node.Self, node.Settings)) return null;
        if (view.Deliveries.Cursor is { } cursor) return cursor;
        bool isRestored = id.Partition < view.Config.RestoredPartitions;
        return isRestored ? null : ScheduleCursor.Start;
    }
}
