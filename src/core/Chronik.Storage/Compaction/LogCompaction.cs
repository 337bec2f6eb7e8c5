using Chronik.Model;

namespace Chronik.Storage;

/// <summary>How far a log is compacted, and the files of passes that the writer has not yet put in place.</summary>
/// <remarks>A pass is one run of compaction, which rewrites segments into new files. The writer is the partition's actor.</remarks>
internal sealed class LogCompaction
{
    private readonly PartitionLog _log;
    private readonly IDisk _disk;
    private readonly FailureLatch _latch;
    private readonly Lock _filesLock = new(); // Held while creating or deleting files that no checkpoint lists.
    private volatile CleaningState _state = CleaningState.None;
    private volatile bool _hasTombstones; // The last pass kept tombstones that a later pass may remove.
    private long _durablyCleanedTo;
    private long _tombstonesMayGoTo;
    private bool _fillsReplica;
    private int _lastFileNumber; // The number of the latest rewritten segment.
    private bool _closed;

    internal LogCompaction(PartitionLog log, IDisk disk, FailureLatch latch)
    {
        _log = log;
        _disk = disk;
        _latch = latch;
    }

    /// <summary>Thread-safe.</summary>
    public CleaningState State => _state;

    /// <summary><see cref="CleaningState.CleanedTo"/> of the last checkpoint, which survives a crash.</summary>
    public KafkaOffset DurablyCleanedTo => new(Volatile.Read(ref _durablyCleanedTo));

    /// <summary>
    /// All replicas have removed the records that tombstones below this offset delete, so the tombstones may go. Only grows. Only the
    /// writer sets it.
    /// </summary>
    public KafkaOffset TombstonesMayGoTo
    {
        get => new(Volatile.Read(ref _tombstonesMayGoTo));
        set => Volatile.Write(ref _tombstonesMayGoTo, Math.Max(_tombstonesMayGoTo, value.Value));
    }

    /// <summary>
    /// True while another replica is being filled from this log. That replica may have old values and still need their tombstones, so new
    /// passes keep all tombstones. Only the writer sets it.
    /// </summary>
    public bool FillsReplica
    {
        get => Volatile.Read(ref _fillsReplica);
        set => Volatile.Write(ref _fillsReplica, value);
    }

    /// <summary>A pass that begins now may remove tombstones below this offset. Thread-safe.</summary>
    public KafkaOffset TombstonesMayGoNowTo => FillsReplica ? KafkaOffset.Zero : TombstonesMayGoTo;

    /// <summary>The last pass kept tombstones that a later one may remove.</summary>
    internal bool HasTombstones => _hasTombstones;

    /// <summary>
    /// True if there are closed segments that no checkpoint holds yet. Compaction waits for the next checkpoint. Thread-safe.
    /// </summary>
    public bool AwaitsCheckpoint => _log.Segments is [.., var last] && last.BaseOffset > _log.DurableTo;

    /// <summary>
    /// Replaces segments by the new one that a pass has written, unless retention has deleted them. Readers may finish with the old files,
    /// which the next checkpoint deletes. Only the writer calls this.
    /// </summary>
    public void Replace(RewrittenSegments rewritten)
    {
        // Retention may have deleted the first of the old segments meanwhile, or all.
        Segment[] segments = _log.Segments;
        int at = Array.FindIndex(segments, segment => rewritten.Old.Contains(segment));
        if (at < 0 || rewritten.Take() is not { } replacement) return;

        int end = at;
        while (end < segments.Length && rewritten.Old.Contains(segments[end])) end++;
        // Retention deletes from the front, so old segments can be missing only at the start of the log.
        Invariant.Require(segments[end - 1] == rewritten.Old[^1] && (at == 0 || segments[at] == rewritten.Old[0]));
        if (rewritten.TombstonesTo > _state.TombstonesTo) _state = _state with { TombstonesTo = rewritten.TombstonesTo };
        _log.ReplaceSegments(at, end, replacement); // Last, so that a reader who finds the new segment also sees TombstonesTo.
    }

    /// <summary>Records the result of a pass after all its segments were put in place. Only the writer calls this.</summary>
    public void End(CleaningResult result)
    {
        if (result.Log != _log) return; // The replica has started with an empty log since.
        _state = _state.AfterPass(result.CleanedTo, result.BeganMs, result.DeleteRetentionMs);
        if (result.TombstonesTo > _state.TombstonesTo) _state = _state with { TombstonesTo = result.TombstonesTo };
        _hasTombstones = result.HasTombstones;
    }

    /// <summary>The next appends come from a log that may lack tombstones below this offset. Only the writer calls this.</summary>
    public void GoOnWith(KafkaOffset tombstonesTo)
    {
        if (tombstonesTo > _state.TombstonesTo) _state = _state with { TombstonesTo = tombstonesTo };
    }

    internal CleaningPass BeginPass(CleaningTerms terms) => new(_log, _log.Pool, terms);

    /// <param name="files">All files of the log, also those that are no longer part of it.</param>
    internal void Recover(CleaningState state, IEnumerable<SegmentName> files)
    {
        _state = state;
        _durablyCleanedTo = state.CleanedTo.Value;
        _lastFileNumber = files.Select(file => file.Rewritten).DefaultIfEmpty().Max();
    }

    /// <summary>A number that no file of the log has in its name. Thread-safe.</summary>
    internal int NextFileNumber() => Interlocked.Increment(ref _lastFileNumber);

    /// <summary>A checkpoint now holds this state. Thread-safe.</summary>
    internal void OnCheckpointed(CleaningState state) => Volatile.Write(ref _durablyCleanedTo, state.CleanedTo.Value);

    /// <summary>Creates the file for a rewritten segment. Thread-safe.</summary>
    /// <exception cref="ObjectDisposedException">The log is closed, and its files may be deleted.</exception>
    internal Segment CreateRewritten(Segment first)
    {
        lock (_filesLock)
        {
            ObjectDisposedException.ThrowIf(_closed, _log);
            return Segment.Create(_disk, _log.Directory, first.BaseOffset, first.CreatedMs, NextFileNumber());
        }
    }

    /// <summary>
    /// Reports a failed write or sync, after which the storage writes nothing more, as after a failed append. Thread-safe.
    /// </summary>
    internal StorageException Fail(Exception failure) => new($"cannot compact {_log.Directory}: {failure.Message}", _latch.Fail(failure));

    /// <summary>Deletes a new segment that is not needed. Thread-safe.</summary>
    internal void Discard(Segment rewritten)
    {
        lock (_filesLock)
        {
            if (!_closed) rewritten.Unlink();
        }

        rewritten.Release();
    }

    /// <summary>Creates and deletes no more files, because the log's folder may be gone.</summary>
    internal void Close()
    {
        lock (_filesLock) _closed = true;
    }
}
