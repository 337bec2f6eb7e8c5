using Chronik.Broker.Partitions;
using Chronik.Metadata;
using Chronik.Model;
using Chronik.ObjectStore;
using Chronik.Protocol.RecordBatches;
using Chronik.Replication;

namespace Chronik.Broker.Remote;

/// <summary>
/// Copies the positions of share groups and schedules. A position is written only after the store has the deliveries and dead letters that
/// it has passed. So a restored cluster may repeat work, but skips none.
/// </summary>
internal sealed class PositionUpload(
    NodeContext node, IReplicaCalls replicas, IObjectStore store, StoreOwnership ownership, StoreDeletions deletions,
    ObjectStoreOptions options)
{
    private const long EndStep = RecoveryGaps.Offsets / 10;
    private const int EpochStep = RecoveryGaps.Epochs / 10;

    private long _count;

    /// <summary>Notes a change of the partition's positions. True if <see cref="Continue"/> has work for it.</summary>
    public bool Observe(PartitionBackup copy, PartitionView view)
    {
        if (node.Level < FeatureLevel.Recoverable) return false;
        PendingPositions positions = copy.Positions;
        PositionSources sources = SourcesOf(copy.Partition.Id, view);
        if (sources != positions.Sources)
        {
            (positions.Sources, positions.Current) = (sources, Describe(sources));
            positions.CurrentChecksum = positions.Current.Checksum();
        }

        if (positions.Next is null && positions.StoredChecksum == positions.CurrentChecksum)
        {
            positions.ChangedAt = null;
            return false;
        }

        positions.ChangedAt ??= node.Time.GetTimestamp();
        if (positions.StoredChecksum is null) return true;
        if (positions.Next is null && IsTime(positions))
            (positions.Next, positions.Moves) = (positions.Current, [.. view.Moves.Open.Values]);
        return positions.Next is not null && !positions.Moves.Exists(move => view.Moves.Open.Values.Any(open => IsSame(move, open)));
    }

    /// <summary>Does the next step for each partition. They share their requests. True if one has advanced.</summary>
    public bool Continue(List<PartitionBackup> due, Action keepAlive, CancellationToken cancellation)
    {
        List<PartitionBackup> unlisted = due.FindAll(copy => copy.Positions.StoredChecksum is null);
        List<PartitionBackup> ready = FindReady([.. due.Except(unlisted)], cancellation);
        List<string> replaced = unlisted.Count > 0 ? List(unlisted, cancellation) : [];
        foreach (PartitionBackup copy in ready)
        {
            keepAlive();
            string? before = copy.Positions.StoredKey;
            Write(copy, cancellation);
            // A leader that has just been replaced may have seen the object of its successor.
            if (before is not null && string.CompareOrdinal(before, copy.Positions.StoredKey) < 0) replaced.Add(before);
        }

        if (replaced.Count > 0) deletions.Try(() => store.Delete(replaced, cancellation));
        return ready.Count > 0 || unlisted.Count > 0;
    }

    private static StoredPositions Describe(PositionSources sources) => new()
    {
        // A partition without a copy comes back empty. Its groups must still get the first new record.
        ShareStarts = sources.Shares.Groups.IsEmpty ? null : new(
            sources.Shares.Groups.ToDictionary(group => group.Key, group => sources.IsCopied ? group.Value.Start.Value : 0),
            StringComparer.Ordinal),
        Schedule = Describe(sources.Cursor),
        End = sources.End,
        Epoch = sources.Epoch,
    };

    private static StoredCursor? Describe(ScheduleCursor? cursor) =>
        cursor is null ? null : new(cursor.Oldest, cursor.Mark, cursor.Last.DueMs, cursor.Last.Offset)
        {
            Ahead = Describe(cursor.Ahead),
            RepeatsTo = cursor.RepeatsTo > cursor.Oldest ? cursor.RepeatsTo : null,
        };

    /// <summary>A move keeps its time when it gets another producer id or target, or loses cancelled records.</summary>
    private static bool IsSame(RecordMove one, RecordMove other) =>
        new RecordBatchView(one.Batch).MaxTimestamp == new RecordBatchView(other.Batch).MaxTimestamp;

    private static IEnumerable<string> GroupsOf(StoredPositions positions) => positions.ShareStarts?.Keys.AsEnumerable() ?? [];

    /// <summary>A new group does not wait: without a position, it would skip its records after a restore.</summary>
    private bool IsTime(PendingPositions positions) => positions.StoredGroups?.SequenceEqual(GroupsOf(positions.Current)) != true
        || node.Time.GetElapsedTime(positions.ChangedAt!.Value) >= options.UploadInterval;

    private PositionSources SourcesOf(PartitionId id, PartitionView view)
    {
        bool hasCopy = view.Config.IsCopied || !view.Remote.Ranges.IsEmpty;
        long knownEnd = Math.Max(view.Remote.Ranges.IsEmpty ? 0 : view.Remote.End.Value, ownership.Plan?.Find(id).Resume.Value ?? 0);
        long end = view.HighWatermark.Value;
        int epoch = view.Epoch.Value;
        return new PositionSources(
            view.Shares, hasCopy, hasCopy ? CursorOf(id, view) : null,
            End: end - knownEnd >= EndStep ? end - (end % EndStep) : null,
            Epoch: epoch - (ownership.Plan?.Epoch ?? 0) >= EpochStep ? epoch - (epoch % EpochStep) : null);
    }

    /// <summary>Null if a restore would lack the deliveries, or if the schedule still waits for its time after the last one.</summary>
    private ScheduleCursor? CursorOf(PartitionId id, PartitionView view)
    {
        MetadataImage image = node.Metadata.Image;
        if (view.Config.Schedule is not { } schedule || !image.Topics.TryGetValue(schedule.Target, out TopicImage? target)) return null;
        if (!RemoteConfigs.IsCopied(image, target, node.Self, node.Settings)) return null;
        return view.Moves.Cursor ?? (id.Partition < view.Config.RestoredPartitions ? null : ScheduleCursor.Start);
    }

    private List<PartitionBackup> FindReady(List<PartitionBackup> waiting, CancellationToken cancellation)
    {
        Dictionary<TopicId, BackupBarrier> made = [];
        MetadataImage image = node.Metadata.Image;
        Lazy<TopicImage[]> letters = new(() => [.. image.Topics.Values.Where(one => one.Configs.ContainsKey(DeadLetterConfigs.Consent))]);
        foreach (PartitionBackup copy in waiting)
            copy.Positions.Barriers ??= [.. TargetsOf(copy).OrderBy(one => one.Id.Value).Select(Barrier)];
        HashSet<BackupBarrier> reached =
            [.. waiting.SelectMany(copy => copy.Positions.Barriers!).Distinct().Where(barrier => barrier.IsReached(cancellation))];
        return waiting.FindAll(copy => reached.IsSupersetOf(copy.Positions.Barriers!));

        BackupBarrier Barrier(TopicImage topic) => made.GetValueOrDefault(topic.Id) ?? (made[topic.Id] = new(node, replicas, topic.Id));

        // A group may have had another topic for its letters a moment ago, so all such topics count.
        IEnumerable<TopicImage> TargetsOf(PartitionBackup copy)
        {
            IEnumerable<TopicImage> targets = copy.Positions.Next!.ShareStarts is null ? [] : letters.Value;
            string? name = copy.Partition.Published.Config.Schedule?.Target;
            return name is not null && image.Topics.TryGetValue(name, out TopicImage? target) ? targets.Append(target) : targets;
        }
    }

    private void Write(PartitionBackup copy, CancellationToken cancellation)
    {
        PendingPositions positions = copy.Positions;
        StoredPositions next = positions.Next!;
        positions.StoredKey = next.Write(store, ownership.Number, copy.Partition.Id, copy.Epoch, ++_count, cancellation);
        (positions.StoredChecksum, positions.StoredGroups) = (next.Checksum(), GroupsOf(next));
        (positions.Next, positions.Moves, positions.Barriers, positions.ChangedAt) = (null, [], null, null);
    }

    /// <summary>Notes what the store has of these partitions. Returns the keys of all partitions that newer ones have replaced.</summary>
    private List<string> List(List<PartitionBackup> copies, CancellationToken cancellation)
    {
        ILookup<string, string> stored = StoredPositions.List(store, StoredPositions.Prefix(ownership.Number), cancellation);
        foreach (PartitionBackup copy in copies)
        {
            string? key = stored[StoredPositions.Prefix(ownership.Number, copy.Partition.Id)].LastOrDefault();
            StoredPositions planned = ownership.Plan?.Find(copy.Partition.Id).Positions ?? StoredPositions.None;
            copy.Positions.StoredChecksum = key is null ? planned.Checksum() : StoredPositions.ChecksumIn(key);
            copy.Positions.StoredKey = key;
        }

        return [.. stored.SelectMany(keys => keys.SkipLast(1))];
    }
}
