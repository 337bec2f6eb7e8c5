using Chronik.Broker.Partitions;
using Chronik.Metadata;
using Chronik.Model;
using Chronik.ObjectStore;
using Chronik.Replication;

namespace Chronik.Broker.Backup;

/// <summary>
/// Copies the positions of share groups and schedules. A position is written only after the store has the deliveries and dead letters that
/// it has passed. So a restored cluster may repeat work, but skips none. Only the scheduler's thread calls it.
/// </summary>
/// <remarks>
/// A leader first lists the store, to learn the checksum of the stored positions. If the current positions differ, it sets them aside,
/// waits until their deliveries have arrived, waits for a barrier on each target topic, and then writes them.
/// </remarks>
internal sealed class PositionUpload(BackupContext context, StoreDeletions deletions)
{
    // The log's end and epoch are stored in steps of a tenth of the jump that a restore adds to them.
    private const long EndStep = RecoveryGaps.Offsets / 10;
    private const int EpochStep = RecoveryGaps.Epochs / 10;
    private const int PollsInInterval = 10;

    private readonly NodeContext _node = context.Node;
    private readonly StoreOwnership _ownership = context.Ownership;
    private readonly List<PartitionBackup> _unlisted = [];
    private readonly List<PositionWrite> _awaitingBarriers = [];
    private readonly Dictionary<TopicId, BackupBarrier> _newBarriers = []; // The partitions of one scan share them.
    private readonly List<string> _replacedKeys = [];
    private (MetadataImage Image, TopicImage[] Topics)? _deadLetterTopics;
    private long _writeCount;

    public void BeginScan()
    {
        _unlisted.Clear();
        _awaitingBarriers.Clear();
        _newBarriers.Clear();
    }

    /// <summary>Notes a change of the partition's positions.</summary>
    public void Observe(PartitionBackup backup, PartitionView view)
    {
        PendingPositions positions = backup.Positions;
        long now = _node.Time.GetTimestamp();
        Update(positions, SourcesOf(backup.Partition.Id, view));
        if (positions.StoredChecksum is null) _unlisted.Add(backup);
        else if (positions.PendingWrite is null && positions.StoredChecksum == positions.CurrentChecksum) positions.MarkCurrent(view, now);
        else PrepareWrite(backup, view, now);
    }

    /// <summary>One listing serves all partitions that do not know what the store has.</summary>
    public Job? NextListing()
    {
        if (_unlisted.Count == 0) return null;
        PartitionBackup[] unlisted = [.. _unlisted];
        return new Job(cancellation =>
        {
            ILookup<string, string> stored = StoredPositions.List(context.Store, StoredPositions.Prefix(_ownership.Number), cancellation);
            return JobResult.Done(() => NoteListing(unlisted, stored));
        });
    }

    public Job? NextPoll()
    {
        TimeSpan shortest = context.Options.CheckInterval / 2;
        TimeSpan longest = context.Options.UploadInterval / PollsInInterval;
        PositionWrite[] waiting = [.. _awaitingBarriers];
        BackupBarrier[] due =
            [.. waiting.SelectMany(write => write.Barriers!).Distinct().Where(barrier => barrier.IsPollDue(shortest, longest))];
        if (due.Length == 0) return null;
        return new Job(cancellation =>
        {
            HashSet<BackupBarrier> reached = [.. due.Where(barrier => barrier.PollIsReached(cancellation))];
            return new JobResult(reached.Count > 0, () => Array.ForEach(waiting, write => write.Barriers!.RemoveAll(reached.Contains)));
        });
    }

    /// <summary>A job for the partition's lane.</summary>
    public Job? NextWrite(PartitionBackup backup)
    {
        if (backup.Positions.PendingWrite is not { Barriers.Count: 0 } next) return null;
        long count = _writeCount + 1;
        return new Job(Write) { Starting = () => _writeCount = count };

        JobResult Write(CancellationToken cancellation)
        {
            string key = next.Positions.Write(context.Store, _ownership.Number, backup.Partition.Id, backup.Epoch, count, cancellation);
            return JobResult.Done(() => NoteWrite(backup.Positions, next, key));
        }
    }

    /// <summary>Deletes the objects that newer ones have replaced. If that fails, the next listing finds them again.</summary>
    public Job? NextCleaning()
    {
        if (_replacedKeys.Count == 0 || !deletions.MayTry(this)) return null;
        string[] keys = [.. _replacedKeys];
        return new Job(cancellation =>
        {
            deletions.TryDelete(this, () => context.Store.Delete(keys, cancellation));
            return JobResult.Done(() => _replacedKeys.RemoveRange(0, keys.Length));
        });
    }

    private static IEnumerable<string> GroupsOf(StoredPositions positions) => positions.ShareStarts?.Keys.AsEnumerable() ?? [];

    private void Update(PendingPositions positions, PositionSources sources)
    {
        if (positions.ListedFor != context.CheckedSince) positions.StoredChecksum = null;
        positions.ListedFor = context.CheckedSince;
        if (sources == positions.Sources) return;
        positions.Sources = sources;
        positions.Current = sources.Positions.ToStored() with { End = sources.End, Epoch = sources.Epoch };
        positions.CurrentChecksum = positions.Current.Checksum();
    }

    private void PrepareWrite(PartitionBackup backup, PartitionView view, long now)
    {
        PendingPositions positions = backup.Positions;
        // The stored positions keep their timestamp, but no longer count as current.
        if (positions.SavedAt is { } at) positions.MarkStoredAsOf(at);
        if (positions.PendingWrite is null && IsWriteDue(backup))
            positions.PendingWrite = new(positions.Current, now, [.. view.Deliveries.Open.Values]);
        if (positions.PendingWrite is not { } next) return;
        if (next.Barriers is null && PartitionPositions.IsAnyOpen(next.Deliveries, view)) return;
        next.Barriers ??= [.. TargetsOf(next.Positions, view).OrderBy(topic => topic.Id.Value).Select(BarrierFor)];
        if (next.Barriers.Count > 0) _awaitingBarriers.Add(next);
    }

    /// <summary>A new group does not wait: without a position, it would skip its records after a restore.</summary>
    private bool IsWriteDue(PartitionBackup backup)
    {
        PendingPositions positions = backup.Positions;
        if (positions.SavedAt is not { } savedAt) return true;
        bool hasSameGroups = positions.StoredGroups is { } stored && stored.SequenceEqual(GroupsOf(positions.Current));
        if (!hasSameGroups) return true;
        return savedAt <= backup.Requests.LastFlush.At || _node.Time.GetElapsedTime(savedAt) >= context.Options.UploadInterval;
    }

    /// <summary>
    /// The end and the epoch are stored only when they are far beyond what a restore would assume. They are rounded down, so that they
    /// rarely cause a write.
    /// </summary>
    private PositionSources SourcesOf(PartitionId id, PartitionView view)
    {
        long copiedTo = view.Remote.Listed.IsEmpty ? 0 : view.Remote.End.Value;
        long resumedAt = _ownership.Plan?.Find(id).Resume.Value ?? 0;
        long knownEnd = Math.Max(copiedTo, resumedAt);
        long end = view.HighWatermark.Value;
        int epoch = view.Epoch.Value;
        return new PositionSources(
            PartitionPositions.Of(_node, id, view),
            End: end - knownEnd >= EndStep ? end - (end % EndStep) : null,
            Epoch: epoch - (_ownership.Plan?.Epoch ?? 0) >= EpochStep ? epoch - (epoch % EpochStep) : null);
    }

    /// <summary>
    /// The topics that may have got deliveries: the schedule's target and, with share groups, every dead-letter topic, because a group may
    /// have used another one a moment ago.
    /// </summary>
    private IEnumerable<TopicImage> TargetsOf(StoredPositions positions, PartitionView view)
    {
        MetadataImage image = _node.Metadata.Image;
        if (_deadLetterTopics?.Image != image)
            _deadLetterTopics = (image, [.. image.Topics.Values.Where(topic => topic.Configs.ContainsKey(DeadLetterConfigs.Consent))]);
        IEnumerable<TopicImage> targets = positions.ShareStarts is null ? [] : _deadLetterTopics!.Value.Topics;
        string? name = view.Config.Schedule?.Target;
        return name is not null && image.Topics.TryGetValue(name, out TopicImage? target) ? targets.Append(target) : targets;
    }

    private BackupBarrier BarrierFor(TopicImage topic)
    {
        if (_newBarriers.TryGetValue(topic.Id, out BackupBarrier? barrier)) return barrier;
        barrier = new BackupBarrier(context.Backups, context.Replicas, BarrierScope.Records) { Topics = [topic.Id] };
        _newBarriers[topic.Id] = barrier;
        return barrier;
    }

    private void NoteWrite(PendingPositions positions, PositionWrite written, string key)
    {
        // A leader that has just been replaced may have listed its successor's object. That key sorts later, and must stay.
        if (positions.StoredKey is { } before && string.CompareOrdinal(before, key) < 0) _replacedKeys.Add(before);
        positions.StoredKey = key;
        positions.StoredChecksum = written.Positions.Checksum();
        positions.StoredGroups = GroupsOf(written.Positions);
        positions.PendingWrite = null;
        positions.MarkStoredAsOf(written.TakenAt);
    }

    /// <summary>Skips partitions that have written their positions meanwhile, because the listing may be older than that.</summary>
    private void NoteListing(PartitionBackup[] unlisted, ILookup<string, string> stored)
    {
        foreach (PartitionBackup backup in unlisted.Where(backup => backup.Positions.StoredChecksum is null))
        {
            string? key = stored[StoredPositions.Prefix(_ownership.Number, backup.Partition.Id)].LastOrDefault();
            StoredPositions planned = _ownership.Plan?.Find(backup.Partition.Id).Positions ?? StoredPositions.None;
            backup.Positions.StoredChecksum = key is null ? planned.Checksum() : StoredPositions.ChecksumIn(key);
            backup.Positions.StoredKey = key;
        }

        _replacedKeys.AddRange(stored.SelectMany(keys => keys.SkipLast(1)));
    }
}
