using System.Collections.Concurrent;
using Chronik.Broker.ObjectStore;
using Chronik.Broker.Partitions;
using Chronik.Metadata;
using Chronik.Model;
using Chronik.ObjectStore;
using Chronik.Replication;

namespace Chronik.Broker.Backup;

/// <summary>
/// The backups of the partitions that this node leads. Each answer compares the logs as they are now with what the store has confirmed, so
/// it is true also while the store hangs. Thread-safe.
/// </summary>
internal sealed class PartitionBackups(NodeContext node, LocalPartitions partitions)
{
    private readonly ConcurrentDictionary<PartitionId, PartitionBackup> _backups = new();
    private long _checkWantedAt = long.MinValue;

    /// <summary>Raised when a request has made work due.</summary>
    public event Action? WorkBecameDue;

    public NodeContext Node => node;

    public LocalPartitions Partitions => partitions;

    public NodePoints Points =>
        field ?? LazyInitializer.EnsureInitialized(ref field, () => new(node, partitions, () => WorkBecameDue?.Invoke()));

    /// <summary>Checks before this timestamp are out of date.</summary>
    public long CheckWantedAt => Volatile.Read(ref _checkWantedAt);

    /// <summary>How far this node has described the metadata as the controller; null before its first description.</summary>
    public DescribedMetadata? Described { get => Volatile.Read(ref field); set => Volatile.Write(ref field, value); }

    public static bool IsLed(PartitionView view) => view is { IsLeader: true, Failure: null };

    /// <summary>True from a verification that has found a fault until this partition is checked again.</summary>
    public bool NeedsRecheck(CopyState state, PartitionView view) => state.CheckedAt < CheckWantedAt && view.Remote.End > KafkaOffset.Zero;

    public bool IsWhole(CopyState state, PartitionView view) => !NeedsRecheck(state, view) && state.IsWhole;

    /// <summary>The backup for the view's epoch; it is created if needed. Only the scheduler calls this.</summary>
    public PartitionBackup GetOrCreate(Partition partition, PartitionView view)
    {
        if (Find(partition, view) is { } known) return known;
        PartitionBackup created = new(partition, view.Epoch, node.Time.GetTimestamp());
        _backups[partition.Id] = created;
        return created;
    }

    /// <summary>Forgets the replicas that have left this node.</summary>
    public void Prune()
    {
        foreach ((PartitionId id, PartitionBackup backup) in _backups)
            if (partitions.Find(id) != backup.Partition) _backups.TryRemove(id, out _);
    }

    /// <summary>What the store lacks of all partitions that this node leads.</summary>
    public BackupLag MeasureLag()
    {
        BackupLag sum = default;
        foreach (Partition partition in partitions.All)
        {
            PartitionView view = partition.View;
            if (!IsLed(view)) continue;
            sum = sum.Plus(partition.Id == PartitionId.Metadata ? MeasureMetadata(view) : MeasureLag(Find(partition, view), view));
            sum = sum.Plus(Points.Published.MeasureLag(partition, view));
        }

        return sum;
    }

    /// <summary>
    /// Describes the requested partitions that this node leads. Also makes the uploads and checks due that the request asks for.
    /// </summary>
    public CopiesDescribed Answer(DescribeCopies request)
    {
        if (request.Damaged is { Count: > 0 } keys)
            foreach (PartitionBackup backup in _backups.Values) backup.Requests.DamagedKeys = keys;
        // After any verification, lost objects are looked for again: an operator may have put them back.
        bool wantsCheck = request.Checks || (request.Damaged is not null && MeasureLag().LostObjects > 0);
        if (wantsCheck) Volatile.Write(ref _checkWantedAt, node.Time.GetTimestamp());
        bool isHurried = wantsCheck || request.Flushes;
        List<CopyDescribed> copies = [];
        foreach (PartitionId id in request.Topics.SelectMany(PartitionsOf))
        {
            long[]? ends = request.Ends?.GetValueOrDefault(id.Topic.Value);
            long end = ends is not null && id.Partition < ends.Length ? ends[id.Partition] : long.MaxValue;
            if (end == DescribeCopies.NotAsked || partitions.Find(id) is not { } partition) continue;
            PartitionView view = partition.View;
            if (request.IncludesRestoring && IsRestoredHere(partition, view))
                copies.Add(DescribeRestoring(id));
            if (!IsLed(view)) continue;
            PartitionBackup? backup = Find(partition, view);
            if (request.Flushes) backup?.Requests.LastFlush = new FlushRequest(node.Time.GetTimestamp(), view.LogStartOffset);
            KafkaOffset wantedTo = new(Math.Min(end, view.HighWatermark.Value));
            if (request.Hurries) isHurried |= backup is null || backup.Requests.TryHurryUploadTo(wantedTo);
            copies.Add(id == PartitionId.Metadata ? DescribeMetadata(view) : Describe(id, backup, view, request));
        }

        if (isHurried) WorkBecameDue?.Invoke();
        return new CopiesDescribed(copies);
    }

    /// <summary>Makes the records before an offset due for upload at once, if this node leads the partition.</summary>
    public void HurryUploadTo(Partition partition, KafkaOffset end)
    {
        PartitionView view = partition.PublishedView;
        KafkaOffset wantedTo = end < view.HighWatermark ? end : view.HighWatermark;
        if (Find(partition, view)?.Requests.TryHurryUploadTo(wantedTo) == true) WorkBecameDue?.Invoke();
    }

    /// <summary>
    /// True if this node is restoring the partition as its leader. False for a follower and for a leader without its lease, because they
    /// may not have heard that the restore is over.
    /// </summary>
    public static bool IsRestoredHere(Partition partition, PartitionView view)
    {
        bool isFollower = view.Leader.IsSome;
        if (!view.IsRestoring || isFollower || partition.Restore is null) return false;
        return partition.Lease is null or { IsValid: true };
    }

    private IEnumerable<PartitionId> PartitionsOf(Guid topic)
    {
        TopicId id = new(topic);
        int count = id == TopicId.ClusterMetadata ? 1 : node.Metadata.Image.TopicsById.GetValueOrDefault(id)?.Partitions.Length ?? 0;
        return Enumerable.Range(0, count).Select(number => new PartitionId(id, number));
    }

    private CopyDescribed Describe(PartitionId id, PartitionBackup? backup, PartitionView view, DescribeCopies request)
    {
        // A request with Ends comes from a barrier, which needs no gaps. It asks often, and a partition may have thousands of ranges.
        long gaps = request.Ends is null ? RemoteRanges.CountMissing(view.Remote.Listed) : 0;
        KafkaOffset copiedTo = view.Remote.Listed.IsEmpty ? view.LogStartOffset : view.CopyEnd();
        CopyState state = backup?.State ?? CopyState.Unknown;
        bool isStartStored = backup is not null && !state.HasPendingDeletion(view);
        return new CopyDescribed(
            id.Topic.Value, id.Partition, view.LogStartOffset.Value, view.LocalStartOffset.Value, copiedTo.Value, view.HighWatermark.Value,
            gaps, IsWhole(state, view), MeasureLag(backup, view).Age.TotalSeconds)
        {
            StableEnd = view.LastStableOffset.Value,
            ListedTo = view.Remote.End.Value,
            StoredStart = isStartStored ? view.LogStartOffset.Value : state.StoredStart.Value,
            PositionsAge = PositionsAgeOf(backup, view)?.TotalSeconds,
            LostObjects = state.LostRanges.Count,
        };
    }

    private static CopyDescribed DescribeRestoring(PartitionId id) =>
        new(id.Topic.Value, id.Partition, LogStart: 0, LocalStart: 0, CopiedTo: 0, End: 0, Gaps: 0, IsWhole: false, SecondsBehind: 0)
        {
            IsRestoring = true,
        };

    private CopyDescribed DescribeMetadata(PartitionView view)
    {
        long describedTo = Described is { } described && described.Epoch == view.Epoch ? described.End.Value : 0;
        return new CopyDescribed(
            TopicId.ClusterMetadata.Value, Partition: 0, LogStart: 0, LocalStart: 0, CopiedTo: describedTo, End: view.HighWatermark.Value,
            Gaps: 0, IsWhole: true, SecondsBehind: 0)
        {
            StoredStart = 0,
            PositionsAge = 0,
        };
    }

    /// <summary>Positions and deletions have no size. They count as one byte, so that 0 means that the store has everything.</summary>
    private BackupLag MeasureLag(PartitionBackup? backup, PartitionView view)
    {
        if (backup is null) return BackupLag.Unknown;
        CopyState state = backup.State;
        Backlog backlog = backup.Backlog;
        KafkaOffset from = view.UncopiedFrom();
        bool hasBacklog = view.Config.IsCopied && from < view.HighWatermark;
        bool isUnchecked = view.HasCopy() && (NeedsRecheck(state, view) || state.Phase is BackupPhase.Unchecked or BackupPhase.Replacing);
        TimeSpan? positionsAge = PositionsAgeOf(backup, view);
        bool isKnown = !isUnchecked && positionsAge is not null;
        bool isWhole = isKnown && state.MissingRanges.IsEmpty;
        long bytes = (hasBacklog ? backlog.Bytes : 0) + state.MissingRanges.Concat(state.LostRanges).Sum(range => range.Bytes);
        bool lacksAnything = !isWhole || hasBacklog || positionsAge > TimeSpan.Zero || state.HasPendingDeletion(view);
        TimeSpan recordsAge = hasBacklog ? node.Time.GetElapsedTime(backlog.Since) : TimeSpan.Zero;
        TimeSpan incompleteAge = isWhole ? TimeSpan.Zero : node.Time.GetElapsedTime(backup.WholeAt);
        return new BackupLag
        {
            Bytes = Math.Max(bytes, lacksAnything ? 1 : 0),
            Age = TimeSpan.FromTicks(Math.Max(Math.Max(recordsAge.Ticks, incompleteAge.Ticks), positionsAge?.Ticks ?? 0)),
            HasUnknownAge = !isWhole || (hasBacklog && from < backlog.InheritedTo),
            LostObjects = state.LostRanges.Count,
            KnownPartitions = isKnown ? 1 : 0,
            UnknownPartitions = isKnown ? 0 : 1,
        };
    }

    private BackupLag MeasureMetadata(PartitionView view)
    {
        if (Described is not { } described || described.Epoch != view.Epoch) return BackupLag.Unknown;
        BackupLag noLag = new() { KnownPartitions = 1, AllPartitions = BackupStatus.CountPartitions(node.Metadata.Image) };
        return described.End >= view.HighWatermark ? noLag : noLag with { Bytes = 1, Age = node.Time.GetElapsedTime(described.CurrentAt) };
    }

    private TimeSpan? PositionsAgeOf(PartitionBackup? backup, PartitionView view) => backup?.Positions.AgeOf(view, node.Time);

    private PartitionBackup? Find(Partition partition, PartitionView view)
    {
        PartitionBackup? backup = _backups.GetValueOrDefault(partition.Id);
        return backup?.Partition == partition && backup.Epoch == view.Epoch ? backup : null;
    }
}

/// <param name="Epoch">The controller's epoch.</param>
/// <param name="End">The store's description has the metadata before this offset.</param>
/// <param name="CurrentAt">The last timestamp at which the description had all metadata.</param>
internal sealed record DescribedMetadata(LeaderEpoch Epoch, KafkaOffset End, long CurrentAt);
