using Chronik.Model;
using Chronik.Replication;
using Chronik.Storage;

namespace Chronik.Broker.Partitions;

internal enum ErasureStep
{
    Wait,
    CloseSegment,
    Checkpoint,
    Clean,
}

/// <summary>
/// Decides what one replica must do next to keep key.erase.ms (docs/decisions/erasure.md). It stores nothing: after a start, all marks are
/// due at once. The compactor's thread steps it.
/// </summary>
/// <remarks>
/// <code>
///   new marks --> round: close the segment --> clean the log --> checkpoint --> purge the WAL
///                                                     '--> the leader rewrites the copy --> deletes the old objects
/// </code>
/// In a compacted log, every record counts as a mark.
/// </remarks>
internal sealed class PartitionErasure
{
    private const long Never = long.MaxValue;
    private const int RoundsMax = 8;

    private readonly List<Round> _rounds = []; // The unfinished ones, oldest first.
    private MarkSearch? _search;
    private KafkaOffset _begunTo;
    private long _period = -1; // The one in which the last round began.
    private long _waitingSince = Never; // For the marks after the last round.
    private long? _lookedAt; // A new mark may be as old as the last look, and a long pass may lie between two looks.
    private long _oldestSince = Never;
    private long _deletionDueAt = Never;
    private long _cleanedTo;

    /// <summary>The local log has no record that a mark before this offset erases. Thread-safe.</summary>
    public KafkaOffset CleanedTo => new(Volatile.Read(ref _cleanedTo));

    /// <summary>True while a file or a listed object may have erased records.</summary>
    public bool IsPending => Volatile.Read(ref _oldestSince) != Never;

    /// <summary>True while a round is under way.</summary>
    public bool IsCleaning => _rounds.Count > 0;

    /// <summary>The objects that a recovery has left in the store, with their first offsets. Thread-safe.</summary>
    public (KafkaOffset First, string Key)[] Leftovers { get => Volatile.Read(ref field); set => Volatile.Write(ref field, value); } = [];

    /// <summary>A mark waits so long for its round at most, and the store keeps unneeded objects so long.</summary>
    public static TimeSpan QuarterOf(TopicConfig config) => QuarterOf(config.EraseMs);

    /// <inheritdoc cref="QuarterOf(TopicConfig)"/>
    public static TimeSpan QuarterOf(long? eraseMs) =>
        eraseMs is { } ms ? TimeSpan.FromMilliseconds(Math.Min(ms / 4, 1L << 40)) : TimeSpan.MaxValue;

    /// <summary>True if the copy may have records that the marks before an offset erase.</summary>
    public static bool IsInCopy(PartitionView view, KafkaOffset markedTo) =>
        view.Remote.ErasedTo < markedTo && view.Remote.Ranges is [var first, ..] && first.First < markedTo;

    /// <summary>The keys of the leftovers that may have erased records. Only an operator deletes them. Thread-safe.</summary>
    public IEnumerable<string> LeftoversWithErased(PartitionView view)
    {
        long cleanedTo = Math.Max(CleanedTo.Value, view.Log.Cleaning.CleanedTo.Value);
        return Leftovers.Where(leftover => leftover.First.Value < cleanedTo).Select(leftover => leftover.Key);
    }

    /// <summary>Thread-safe.</summary>
    public bool IsOverdue(TimeProvider time, PartitionView view)
    {
        if (LeftoversWithErased(view).Any()) return true;
        TimeSpan quarter = QuarterOf(view.Config);
        return AgeOf(Volatile.Read(ref _oldestSince)) / 4 > quarter || AgeOf(Volatile.Read(ref _deletionDueAt)) > quarter;

        TimeSpan AgeOf(long since) => since == Never ? TimeSpan.Zero : time.GetElapsedTime(since);
    }

    /// <summary>The store may have objects to delete now. Thread-safe.</summary>
    public void ExpectDeletion(TimeProvider time) => Interlocked.CompareExchange(ref _deletionDueAt, time.GetTimestamp(), Never);

    /// <summary>The store has deleted all objects that may go. Thread-safe.</summary>
    /// <param name="wait">The time until further ones may go; null if there are none.</param>
    public void Deleted(TimeProvider time, TimeSpan? wait) => Volatile.Write(
        ref _deletionDueAt, wait is { } left ? time.GetTimestamp() + (long)(left.TotalSeconds * time.TimestampFrequency) : Never);

    /// <summary>Call this regularly, and do the step. Afterwards, call <see cref="WalPurges.Step"/>.</summary>
    /// <exception cref="StorageException">The log cannot be read.</exception>
    public ErasureStep Next(NodeContext node, PartitionView view)
    {
        if (!view.IsLeader)
        {
            Deleted(node.Time, wait: null);
            Leftovers = [];
        }

        if (_rounds.FindLast(round => round.WalFile <= node.Storage.Wal.PurgedTo) is { } last) view.Log.Removed.PurgedTo = last.To.Value;
        KafkaOffset purgedTo = new(view.Log.Removed.PurgedTo);
        _rounds.RemoveAll(round => round.To <= purgedTo && !view.Log.KeepsRemovedBefore(round.To) && !IsInCopy(view, round.To));
        try
        {
            if (!view.IsRestoring) FindMarks(node.Time, view);
        }
        finally
        {
            Volatile.Write(ref _oldestSince, _rounds is [var oldest, ..] ? oldest.Since : _waitingSince);
        }

        // New segments and a new file of the WAL must not use up the disk's reserve.
        if (_rounds.Count == 0 || view is not { Failure: null, IsRecovering: false } || !node.Storage.HasRoom) return ErasureStep.Wait;
        ErasureStep step = view.Log.KeepsRemovedBefore(purgedTo) ? ErasureStep.Checkpoint : ErasureStep.Wait;
        foreach (Round round in _rounds.Where(round => round.WalFile is null))
        {
            Segment[] segments = view.Log.Segments;
            bool isDeleted = segments.Length == 0 || segments[0].BaseOffset >= round.To.Value;
            if (!isDeleted && view.Log.Cleaning.CleanedTo < round.To) return StepToClean(view, segments, round.To) ?? step;
            Volatile.Write(ref _cleanedTo, Math.Max(_cleanedTo, round.To.Value));
            long durableTo = isDeleted ? view.Log.DurableTo : view.Log.Compaction.DurablyCleanedTo.Value;
            if (durableTo < round.To.Value) step = ErasureStep.Checkpoint;
            else round.WalFile = node.Storage.Wal.RequestPurge();
        }

        return step;
    }

    /// <summary>Null while the object store lacks the marks.</summary>
    private static ErasureStep? StepToClean(PartitionView view, Segment[] segments, KafkaOffset to)
    {
        if (Array.Find(segments, segment => segment.BaseOffset >= to.Value) is not { } next) return ErasureStep.CloseSegment;
        if (view.Log.DurableTo < next.BaseOffset) return ErasureStep.Checkpoint;
        return view.CompactionLimit.Value < next.BaseOffset ? null : ErasureStep.Clean;
    }

    private void FindMarks(TimeProvider time, PartitionView view)
    {
        long now = time.GetTimestamp();
        _waitingSince = Math.Min(_waitingSince, _lookedAt ?? now); // First, so that a log that cannot be read becomes overdue.
        _lookedAt = now;
        KafkaOffset markedTo = view.Config.IsCompacted ? view.HighWatermark : (_search ??= new MarkSearch(view.Log)).Continue();
        if (markedTo > _begunTo)
        {
            long period = time.GetElapsedTime(0, now).Ticks / QuarterOf(view.Config).Ticks;
            if (period == _period) return;
            if (_rounds.Count < RoundsMax) _rounds.Add(new Round(markedTo, _waitingSince));
            else _rounds[^1] = new Round(markedTo, _rounds[^1].Since);
            (_begunTo, _period) = (markedTo, period);
        }

        _waitingSince = Never;
    }

    /// <param name="To">The offset after its last mark.</param>
    /// <param name="Since">The timestamp at which its first mark was found.</param>
    private sealed record Round(KafkaOffset To, long Since)
    {
        /// <summary>The value that <see cref="Wal.PurgedTo"/> must reach; null until the segments are clean.</summary>
        public uint? WalFile { get; set; }
    }
}
