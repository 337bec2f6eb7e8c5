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
/// A mark is a record that erases earlier records of its key. In a compacted log, every record counts as one. A round covers the marks
/// before an offset, and at most one begins in each quarter of key.erase.ms. The offsets keep this order:
/// <see cref="CleanedTo"/> ≤ <see cref="_lastRoundEnd"/>.
/// </remarks>
internal sealed class PartitionErasure
{
    private const long Never = long.MaxValue;
    private const int RoundsMax = 8; // With so many unfinished rounds, new marks extend the last round.
    private const long LongestQuarterMs = 1L << 40; // About 35 years; keeps a TimeSpan from overflowing.

    private readonly List<Round> _rounds = []; // The unfinished ones, oldest first.
    private MarkSearch? _search;
    private KafkaOffset _lastRoundEnd;
    private long _lastRoundQuarter = -1; // The quarter of key.erase.ms in which the last round began.
    private KafkaOffset? _endAtStart; // The end of the log at the first look, with the entries that were not applied yet.
    private long _waitingSince = Never; // Since when the marks that no round covers yet have waited.
    private long? _searchedAt; // A new mark may be as old as the last search, which a long compaction may have delayed.
    private long _oldestMarkSince = Never;
    private long _deletionDueAt = Never;
    private long _cleanedTo;

    /// <summary>The local log has no record that a mark before this offset erases. Thread-safe.</summary>
    public KafkaOffset CleanedTo => new(Volatile.Read(ref _cleanedTo));

    /// <summary>True while a file or a listed object may have erased records.</summary>
    public bool IsPending => Volatile.Read(ref _oldestMarkSince) != Never;

    /// <summary>True while a round is under way.</summary>
    public bool IsCleaning => _rounds.Count > 0;

    /// <summary>The objects that a recovery has left in the store, with their first offsets. Thread-safe.</summary>
    public (KafkaOffset First, string Key)[] Leftovers { get => Volatile.Read(ref field); set => Volatile.Write(ref field, value); } = [];

    /// <summary>A quarter of key.erase.ms: the longest that a mark waits for its round, and an unneeded object for deletion.</summary>
    public static TimeSpan QuarterOf(TopicConfig config) => QuarterOf(config.EraseMs);

    /// <inheritdoc cref="QuarterOf(TopicConfig)"/>
    public static TimeSpan QuarterOf(long? eraseMs) =>
        eraseMs is { } ms ? TimeSpan.FromMilliseconds(Math.Min(ms / 4, LongestQuarterMs)) : TimeSpan.MaxValue;

    /// <summary>True if the copy may have records that the marks before an offset erase.</summary>
    public static bool IsInCopy(PartitionView view, KafkaOffset markedTo) =>
        view.Remote.ErasedTo < markedTo && view.Remote.Listed is [var first, ..] && first.First < markedTo;

    /// <summary>The keys of the leftovers that may have erased records. Only an operator deletes them. Thread-safe.</summary>
    public IEnumerable<string> LeftoversWithErased(PartitionView view)
    {
        long cleanedTo = Math.Max(CleanedTo.Value, view.Log.Cleaning.CleanedTo.Value);
        return Leftovers.Where(leftover => leftover.First.Value < cleanedTo).Select(leftover => leftover.Key);
    }

    /// <summary>
    /// True if a leftover may have erased records, a mark has waited for all four quarters of key.erase.ms, or the deletion of an object is
    /// more than one quarter late. Thread-safe.
    /// </summary>
    public bool IsOverdue(TimeProvider time, PartitionView view)
    {
        if (LeftoversWithErased(view).Any()) return true;
        TimeSpan quarter = QuarterOf(view.Config);
        return AgeOf(Volatile.Read(ref _oldestMarkSince)) / 4 > quarter || AgeOf(Volatile.Read(ref _deletionDueAt)) > quarter;

        TimeSpan AgeOf(long since) => since == Never ? TimeSpan.Zero : time.GetElapsedTime(since);
    }

    /// <summary>The store may have objects to delete now. Thread-safe.</summary>
    public void ExpectDeletion(TimeProvider time) => Interlocked.CompareExchange(ref _deletionDueAt, time.GetTimestamp(), Never);

    /// <summary>The store has deleted all objects that may go. Thread-safe.</summary>
    /// <param name="wait">The time until further ones may go; null if there are none.</param>
    public void OnObjectsDeleted(TimeProvider time, TimeSpan? wait) => Volatile.Write(
        ref _deletionDueAt, wait is { } left ? time.GetTimestamp() + (long)(left.TotalSeconds * time.TimestampFrequency) : Never);

    /// <summary>
    /// Ends, begins and advances rounds, and returns the step that the caller must do. Call this regularly, and
    /// <see cref="WalPurges.Step"/> afterwards.
    /// </summary>
    /// <exception cref="StorageException">The log cannot be read.</exception>
    public ErasureStep AdvanceRounds(NodeContext node, PartitionView view)
    {
        if (!view.IsLeader)
        {
            // Only the leader looks after the object store.
            OnObjectsDeleted(node.Time, wait: null);
            Leftovers = [];
        }

        KafkaOffset purgedTo = RemoveFinishedRounds(node, view);
        try
        {
            if (!view.IsRestoring) BeginRoundIfDue(node.Time, view);
        }
        finally
        {
            Volatile.Write(ref _oldestMarkSince, _rounds is [var oldest, ..] ? oldest.Since : _waitingSince);
        }

        // New segments and a new file of the WAL must not use up the disk's reserve.
        if (_rounds.Count == 0 || view is not { Failure: null, IsRecovering: false } || !node.Storage.HasRoom) return ErasureStep.Wait;
        ErasureStep step = view.Log.KeepsRemovedBefore(purgedTo) ? ErasureStep.Checkpoint : ErasureStep.Wait;
        foreach (Round round in _rounds.Where(round => round.WalFile is null))
        {
            Segment[] segments = view.Log.Segments;
            bool isDeleted = segments.Length == 0 || segments[0].BaseOffset >= round.To.Value;
            if (!isDeleted && view.Log.Cleaning.CleanedTo < round.To) return StepToClean(view, segments, round.To) ?? step;
            // The round's segments are cleaned or deleted. Once a checkpoint has recorded that, the WAL can be purged.
            Volatile.Write(ref _cleanedTo, Math.Max(_cleanedTo, round.To.Value));
            long durableTo = isDeleted ? view.Log.DurableTo : view.Log.Compaction.DurablyCleanedTo.Value;
            if (durableTo < round.To.Value) step = ErasureStep.Checkpoint;
            else round.WalFile = node.Storage.Wal.RequestPurge();
        }

        return step;
    }

    /// <summary>Forgets the rounds whose records are gone everywhere. Returns the offset up to which the WAL is purged.</summary>
    private KafkaOffset RemoveFinishedRounds(NodeContext node, PartitionView view)
    {
        Round? lastPurged = _rounds.FindLast(round => round.WalFile is { } file && file <= node.Storage.Wal.PurgedTo);
        if (lastPurged is not null) view.Log.Removed.PurgedTo = lastPurged.To.Value;
        KafkaOffset purgedTo = new(view.Log.Removed.PurgedTo);
        _rounds.RemoveAll(round => round.To <= purgedTo && !view.Log.KeepsRemovedBefore(round.To) && !IsInCopy(view, round.To));
        return purgedTo;
    }

    /// <summary>
    /// The next step towards cleaning the log before an offset. Null while cleaning must wait, as for the marks to reach the object store.
    /// </summary>
    private static ErasureStep? StepToClean(PartitionView view, Segment[] segments, KafkaOffset to)
    {
        if (Array.Find(segments, segment => segment.BaseOffset >= to.Value) is not { } next) return ErasureStep.CloseSegment;
        if (view.Log.DurableTo < next.BaseOffset) return ErasureStep.Checkpoint;
        return view.CompactionLimit.Value < next.BaseOffset ? null : ErasureStep.Clean;
    }

    private void BeginRoundIfDue(TimeProvider time, PartitionView view)
    {
        long now = time.GetTimestamp();
        _waitingSince = Math.Min(_waitingSince, _searchedAt ?? now); // First, so that a log that cannot be read becomes overdue.
        _searchedAt = now;
        KafkaOffset endAtStart = _endAtStart ??= view.LogEndOffset;
        KafkaOffset markedTo = view.Config.IsCompacted ? view.HighWatermark : SearchMarks(view.Log);
        if (markedTo > _lastRoundEnd)
        {
            long quarterNumber = time.GetElapsedTime(0, now).Ticks / QuarterOf(view.Config).Ticks;
            if (quarterNumber == _lastRoundQuarter) return;
            if (_rounds.Count < RoundsMax) _rounds.Add(new Round(markedTo, _waitingSince));
            else _rounds[^1] = new Round(markedTo, _rounds[^1].Since);
            _lastRoundEnd = markedTo;
            // A starting replica may not have applied its last marks yet. They have waited before the start, so they must not wait again.
            if (view.HighWatermark >= endAtStart || markedTo >= endAtStart) _lastRoundQuarter = quarterNumber;
        }

        _waitingSince = Never;
    }

    private KafkaOffset SearchMarks(PartitionLog log)
    {
        _search ??= new MarkSearch(log);
        return _search.FindEndOfMarks();
    }

    /// <param name="To">The offset after its last mark.</param>
    /// <param name="Since">The timestamp at which its first mark was found.</param>
    private sealed record Round(KafkaOffset To, long Since)
    {
        /// <summary>The value that <see cref="Wal.PurgedTo"/> must reach; null until the segments are clean.</summary>
        public uint? WalFile { get; set; }
    }
}
