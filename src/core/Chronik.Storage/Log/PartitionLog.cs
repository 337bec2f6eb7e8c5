using Chronik.Model;

namespace Chronik.Storage;

/// <summary>
/// The committed batches of one partition, in segments. Has one writer, and any number of readers on other threads.
/// </summary>
/// <remarks>
/// The writer publishes the new end of the log in this order: index, next offset, segment size. Readers read in the opposite order, so they
/// never see bytes whose offsets they do not know. Appends go to a <see cref="SegmentTail"/>, and are not synced until the next checkpoint.
/// After a crash the log ends at the last checkpoint, and the WAL has the rest, or refers to it (<see cref="Place"/>).
/// <para>LogStartOffset &lt;= NextOffset, and DurableTo &lt;= NextOffset. Placed batches follow NextOffset.</para>
/// <para>
/// A batch is placed when it is written behind the end of the active segment before its commit, and published when readers may see it.
/// A sealed segment takes no more batches, because the WAL may refer to placed bytes behind its end. An unlisted segment is a file that
/// the WAL referred to at the start, but of which the checkpoint has no bytes.
/// </para>
/// </remarks>
internal sealed class PartitionLog
{
    private const int SmallSegmentBytes = 1 << 20; // The lowest segment.bytes of a topic.

    private readonly IDisk _disk;
    private readonly BufferPool _pool;
    private readonly TimeProvider _time;
    private readonly FailureLatch _latch;
    private readonly TailWriter _tails;
    private readonly Ballast _ballast;
    private readonly StorageOptions _storage;
    private readonly OpenSegments _openSegments;
    private readonly RemovedSegments _removed;
    private readonly ReferencedFiles? _referenced; // Null if the WAL referred to no file at the start.
    private readonly long _openedAt; // A timestamp, because the time of day may be wrong at the start.
    private string? _directory;
    private PlacedBatches? _placed;
    private SavedIndexFiles? _savedIndexes;
    private long _durableTo;
    private volatile Segment[] _segments = [];
    private volatile LogOptions _options;
    private long _logStart;
    private long _next;
    private long _appendedMs; // Time of the last append; 0 before the first.
    private int _rolls; // How many segments have become full since the last checkpoint began.
    private bool _directoryMade;
    private bool _isPrepared; // True while the active segment is open.
    private bool _namesChanged; // True if the folder has new files, so the next checkpoint must sync it.
    private bool _closed;

    internal PartitionLog(PartitionId partitionId, LogOptions options, StorageContext context, TailWriter tails, GroupFiles found)
    {
        _ballast = context.Ballast;
        _storage = context.Options;
        _openSegments = context.OpenSegments;
        _removed = new RemovedSegments(_storage.PlantedFault);
        if (found.Referenced.Count > 0 && _storage.PlantedFault != StorageFault.CutReferenced) _referenced = new(found.Referenced);
        Group = partitionId;
        _options = options;
        _disk = context.Disk;
        _pool = context.Pool;
        _time = context.Time;
        _latch = context.Latch;
        _tails = tails;
        Compaction = new LogCompaction(this, _disk, _latch);
        Jumps = new JumpSearch(this);
        FailedReads = new FailedReads(this);
        _openedAt = _time.GetTimestamp();
        if (!found.IsNew) Recover(found.Stored);
    }

    public PartitionId Group { get; }

    internal string Directory => _directory ??= DataDirectory.LogDirectoryOf(_storage.DataDirectory, Group);

    /// <summary>The first offset in these segments. The partition may start earlier, in an object store.</summary>
    public KafkaOffset LogStartOffset => new(Volatile.Read(ref _logStart));

    public KafkaOffset NextOffset => new(Volatile.Read(ref _next));

    public long SizeBytes
    {
        get
        {
            long bytes = 0;
            foreach (Segment segment in _segments) bytes += segment.Bytes;
            return bytes;
        }
    }

    /// <summary>Segment size and age, and the index interval. Changes apply from the next append.</summary>
    public LogOptions Options
    {
        get => _options;
        set => _options = value;
    }

    /// <summary>Oldest first.</summary>
    internal Segment[] Segments => _segments;

    internal JumpSearch Jumps { get; }

    internal FailedReads FailedReads { get; }

    internal BufferPool Pool => _pool;

    internal bool IsClosed => _closed;

    internal RemovedSegments Removed => _removed;

    /// <summary>Null for most logs, which have none.</summary>
    internal SavedIndexFiles? SavedIndexes => _savedIndexes;

    internal StorageFault PlantedFault => _storage.PlantedFault;

    /// <summary>
    /// When the log was last appended to, in milliseconds since 1970; the start of the process if it has not appended since.
    /// </summary>
    internal long AppendedMs =>
        _appendedMs != 0 ? _appendedMs : (_time.GetUtcNow() - _time.GetElapsedTime(_openedAt)).ToUnixTimeMilliseconds();

    /// <summary>The end of the log in the last checkpoint.</summary>
    internal long DurableTo => Volatile.Read(ref _durableTo);

    /// <summary>True if many files are open, and a full segment keeps its own until they are synced. Only for the writer.</summary>
    internal bool NeedsCheckpointToCloseFiles =>
        _segments is [.., { Dirty: true }, _] && (_openSegments.NeedsCheckpoints || _disk.OpenFiles >= _storage.MaxOpenFiles() / 2);

    /// <summary>
    /// A small segment.ms can end a segment with each batch, far faster than a disk syncs files. So while checkpoints are behind, age ends
    /// no small segment. Otherwise the unsynced segments would take all file handles.
    /// </summary>
    private LogOptions RollingOptions => _openSegments.AreCheckpointsBehind
        ? _options with { AgesFromBytes = Math.Max(_options.AgesFromBytes, SmallSegmentBytes) }
        : _options;

    /// <summary>
    /// Opens the files for the next append. So a shortage of file handles shows before the node promises anything. Only the writer calls
    /// this.
    /// </summary>
    /// <returns>The reason why appends are impossible at the moment; null if they are possible.</returns>
    public string? Prepare()
    {
        if (_isPrepared) return null;
        int most = _storage.MaxOpenFiles();
        if (_disk.OpenFiles >= most)
            return $"{_disk.OpenFiles} files are open for storage; the process's limit (ulimit -n) and its clients allow {most}";
        try
        {
            _appendedMs = _time.GetUtcNow().ToUnixTimeMilliseconds();
            Segment segment = _segments is [.., var last] ? last : AddSegment();
            _isPrepared = segment.Log is not null && segment.IndexFile is not null; // The getters open the files.
            return null;
        }
        catch (StorageException shortage) when (shortage.IsShortage)
        {
            return shortage.Message;
        }
    }

    /// <summary>True while batches are placed and not appended yet.</summary>
    public bool HasPlaced => _placed is { Any: true };

    /// <summary>
    /// Writes the batches of uncommitted entries behind the end of the log, where readers do not see them. Then <see cref="Append"/> need
    /// not write them, and the WAL may refer to them. Only the writer calls this.
    /// </summary>
    /// <param name="entries">Their batches must follow the last one that was placed or appended.</param>
    /// <param name="earlier">How many of the entries the WAL already has.</param>
    /// <returns>For the WAL's write of the other entries. Null if nothing was placed, for example because the segment is full.</returns>
    /// <exception cref="StorageException">The write failed, which stops the storage.</exception>
    public Placement? Place(ReadOnlySpan<LogEntry> entries, int earlier = 0)
    {
        // An empty segment must not be sealed: the next one would have the same base offset.
        if (_segments is not [.., { Bytes: > 0, IsSealed: false } active] || _latch.Failure is not null) return null;
        if (!HasPlaced && active.HasBytesBehindEnd) return null; // The last process placed them, and the WAL refers to them.
        try
        {
            _placed ??= new PlacedBatches(_tails);
            return _placed.Add(active, entries, earlier, _next, RollingOptions, _time.GetUtcNow().ToUnixTimeMilliseconds());
        }
        catch (StorageException shortage) when (shortage.IsShortage)
        {
            return null;
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            throw Fail(e);
        }
    }

    /// <summary>
    /// Appends batches in offset order, the first at <see cref="NextOffset"/>. Readers see them on return. The log does not keep the
    /// buffers. Only the writer calls this.
    /// </summary>
    /// <param name="areCold">True if no client is expected to read the batches soon. They then leave the page cache early.</param>
    /// <exception cref="StorageException">
    /// Space or file handles are short (<see cref="StorageException.IsShortage"/>): the batches below <see cref="NextOffset"/> were
    /// appended, and the caller may append the others later. Or the write failed, which stops the storage.
    /// </exception>
    /// <exception cref="InvariantViolationException">The batches do not continue the log. None was appended.</exception>
    public void Append(ReadOnlySpan<BufferSlice> batches, bool areCold = false)
    {
        _latch.ThrowIfFailed();
        ObjectDisposedException.ThrowIf(_closed, this);
        SegmentRolling.RequireContinues(batches, _next, Group);
        try
        {
            _appendedMs = _time.GetUtcNow().ToUnixTimeMilliseconds();
            if (HasPlaced) batches = batches[PublishPlaced(batches)..];
            while (!batches.IsEmpty)
            {
                // After a restart, batches may already lie in files that the WAL refers to. Take the batches of one file at a time, and
                // write only those that are not there.
                ReadOnlySpan<BufferSlice> part = batches[..(_referenced?.CountBeforeNextFile(batches, _next) ?? batches.Length)];
                int count = _referenced is null ? 0 : AdoptPlaced(part);
                if (count == 0) count = Write(part);
                Publish(_segments[^1], batches[..count], areCold);
                batches = batches[count..];
            }
        }
        catch (StorageException shortage) when (shortage.IsShortage)
        {
            _ballast.Release(); // Frees space for the next attempt.
            throw;
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            throw Fail(e);
        }
    }

    /// <summary>
    /// Advances <see cref="LogStartOffset"/>, also into the middle of a segment, and removes the segments before it. The next
    /// checkpoint makes that durable and frees the space. Only the writer calls this.
    /// </summary>
    public void DeleteBefore(KafkaOffset offset)
    {
        long start = Math.Min(offset.Value, _next);
        if (start <= _logStart) return;
        int drop = 0;
        while (drop < _segments.Length && EndOf(_segments, drop) <= start) drop++;

        // An empty last segment stays. The next append would create a file of its name, which the checkpoint would then delete.
        if (drop > 0 && _segments[drop - 1].BaseOffset == start && _storage.PlantedFault != StorageFault.RemoveEmptySegment) drop--;
        Volatile.Write(ref _logStart, start); // First, so that a reader who misses a segment sees that it was deleted.
        Drop(drop);
    }

    /// <summary>
    /// Removes all segments and continues at a later offset, because the records in between no longer exist on the replica that this log is
    /// copied from. The next checkpoint makes that durable. Only the writer calls this.
    /// </summary>
    public void StartAnewAt(KafkaOffset offset)
    {
        Invariant.Require(offset > NextOffset);
        // A reader that sees the new start finds no records below it. A reader that does not see it yet finds no segments.
        Volatile.Write(ref _logStart, offset.Value);
        Drop(_segments.Length);
        Volatile.Write(ref _next, offset.Value);
    }

    /// <summary>
    /// Closes the files of full segments that are synced and have no reader, because the process may not have enough file handles for all
    /// segments. The next reader opens them again. Only the writer calls this.
    /// </summary>
    public void CloseFull()
    {
        Segment[] segments = _segments;
        for (int i = 0; i < segments.Length - 1; i++)
            if (!segments[i].Dirty) segments[i].CloseFiles();
    }

    /// <summary>Begins an empty segment, so that compaction may clean the active one. Only the writer calls this.</summary>
    internal void CloseSegment()
    {
        if (_segments is not [.., { Bytes: > 0 } active] || _latch.Failure is not null) return;
        try
        {
            FlushLastIndex();
            AddSegment();
            _placed?.Clear(); // These batches are written again when they are committed.
            if (active is { IsSealed: false, HasBytesBehindEnd: true }) _removed.Seal(active);
        }
        catch (StorageException shortage) when (shortage.IsShortage)
        {
            // The caller sees that the segment is still active, and asks again.
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            throw Fail(e);
        }
    }

    /// <summary>True while bytes that have left the log wait for a checkpoint, in files that begin before an offset. Thread-safe.</summary>
    internal bool KeepsRemovedBefore(KafkaOffset offset) => _removed.FirstOffset < offset.Value;

    /// <summary>Collects the data for a checkpoint up to an entry. Only the writer calls this.</summary>
    internal LogCapture Capture(LogIndex covered)
    {
        List<Segment> dirty = [.. _segments.Where(segment => segment.Dirty)];
        foreach (Segment segment in dirty) segment.Index.Flush(segment.IndexFile); // First: throws if space is short.
        foreach (Segment segment in dirty)
        {
            segment.Dirty = false;
            Invariant.Require(segment.TryAcquire());
        }

        List<Segment> fullIndexes = dirty.FindAll(segment => segment.Index.TakeHasFilledPage() || segment != _segments[^1]);
        SegmentInfo[] infos = [.. _segments.Select(segment => segment.Info)];
        LogCapture capture = new(
            this, infos, dirty, fullIndexes, _removed.TakeRemoved(covered), _removed.TakeSealed(covered), _namesChanged, _rolls);
        _rolls = 0;
        _namesChanged = false;
        MarkFull();
        return capture;
    }

    /// <summary>Moves the tails to their files, for code that uses the files themselves. Thread-safe.</summary>
    internal void FlushTails()
    {
        foreach (Segment segment in _segments.Where(segment => segment.Tail is not null && segment.TryAcquire()))
        {
            try
            {
                segment.Tail!.Flush();
            }
            finally
            {
                segment.Release();
            }
        }
    }

    /// <summary>Releases all segments. Current readers can finish.</summary>
    internal void Close()
    {
        _closed = true;
        Compaction.Close();
        Segment[] segments = _segments;
        _segments = [];
        foreach (Segment segment in segments)
        {
            segment.LeaveLog();
            segment.Release();
        }

        _removed.Close();
        _openSegments.AddUnsynced(-_rolls);
        _rolls = 0;
    }

    public LogCompaction Compaction { get; }

    /// <inheritdoc cref="LogCompaction.State"/>
    public CleaningState Cleaning => Compaction.State;

    public bool IsEmpty => _segments.Length == 0;

    /// <summary>
    /// Replaces several segments by one. Current readers can finish with the old files, which the next checkpoint deletes. Only the writer
    /// calls this.
    /// </summary>
    internal void ReplaceSegments(int from, int to, Segment replacement)
    {
        Segment[] segments = _segments;
        replacement.LogFailures = FailedReads;
        _segments = [.. segments[..from], replacement, .. segments[to..]];
        _namesChanged = true;
        Remove(segments.AsSpan(from, to - from));
        if (!replacement.Dirty) replacement.MarkFull(_openSegments);
    }

    /// <summary>A checkpoint now holds the log up to this offset, with this cleaning state. Thread-safe.</summary>
    internal void OnCheckpointed(KafkaOffset end, CleaningState cleaning)
    {
        Volatile.Write(ref _durableTo, end.Value);
        Compaction.OnCheckpointed(cleaning);
    }

    /// <summary>Starts a check of all segments. The caller disposes it.</summary>
    public LogScan Scan() => new(this, _pool);

    /// <summary>Starts a check with the segment of an offset. It ends at the log's present end, however fast the log grows.</summary>
    internal LogScan ScanFrom(KafkaOffset offset) => new(this, _pool) { Next = offset, End = NextOffset };

    internal SavedIndexFiles GetOrCreateSavedIndexes() => _savedIndexes ??= new SavedIndexFiles(_disk, Directory, []);

    internal bool Has(Segment segment) => Array.IndexOf(_segments, segment) >= 0;

    /// <summary>The offset after the last record of a segment.</summary>
    internal long EndOf(Segment[] segments, int at) => at + 1 < segments.Length ? segments[at + 1].BaseOffset : Volatile.Read(ref _next);

    /// <summary>Stops the storage after a failed write.</summary>
    private StorageException Fail(Exception failure) => new($"cannot append to {Directory}: {failure.Message}", _latch.Fail(failure));

    /// <summary>Writes the first batches behind the end of the last segment, or of a new one. Returns how many.</summary>
    private int Write(ReadOnlySpan<BufferSlice> batches)
    {
        Segment segment = SegmentFor(batches[0]);
        int count = SegmentRolling.CountThatFit(segment, batches, RollingOptions, _appendedMs);
        segment.Add(batches[..count], segment.Bytes, _tails);
        return count;
    }

    /// <summary>
    /// Returns how many of the first batches are on disk already, because they were placed before a restart. Their file becomes the active
    /// segment.
    /// </summary>
    private int AdoptPlaced(ReadOnlySpan<BufferSlice> batches)
    {
        if (_storage.PlantedFault != StorageFault.CopyReferenced && _segments is not [.., { Bytes: 0 }])
        {
            foreach (Segment unlisted in _removed.UnlistedAt(_next))
            {
                int found = ReferencedFiles.CountInPlace(unlisted, batches, _pool);
                if (found == 0) continue;
                ContinueIn(unlisted);
                return found;
            }
        }

        if (_segments is not [.., { IsSealed: false, HasBytesBehindEnd: true } active]) return 0;
        int count = ReferencedFiles.CountInPlace(active, batches, _pool);
        if (count == 0) _removed.Seal(active);
        return count;
    }

    private void ContinueIn(Segment unlisted)
    {
        FlushLastIndex();
        unlisted.CreateIndexFile(); // After this, nothing can fail for lack of space.
        if (_segments is [.., { IsSealed: false, HasBytesBehindEnd: true } last]) _removed.Seal(last);
        _removed.TakeBack(unlisted);
        unlisted.LogFailures = FailedReads;
        _segments = [.. _segments, unlisted];
        _namesChanged = true;
    }

    private Segment SegmentFor(BufferSlice batch)
    {
        Segment[] segments = _segments;
        if (segments.Length > 0)
        {
            Segment last = segments[^1];
            bool fits = last.Bytes == 0 || SegmentRolling.Fits(last, last.Bytes, last.FirstTimestamp, batch, RollingOptions, _appendedMs);
            if (fits && !last.IsSealed) return last;
        }

        FlushLastIndex();
        return AddSegment();
    }

    private void FlushLastIndex()
    {
        if (_segments is not [.., var last]) return;
        last.Index.Flush(last.IndexFile);
        last.Dirty = true; // A start checks only the last segment's index, so the next checkpoint must sync this one.
    }

    private Segment AddSegment()
    {
        if (!_directoryMade)
        {
            _disk.CreateDirectory(Directory);
            _directoryMade = true;
        }

        bool isNameTaken = _referenced?.HasFileAt(_next) == true;
        Segment segment = Segment.Create(_disk, Directory, _next, AppendedMs, isNameTaken ? Compaction.NextFileNumber() : 0);
        segment.LogFailures = FailedReads;
        _namesChanged = true;
        if (_segments.Length > 0)
        {
            _rolls++;
            _openSegments.AddUnsynced(1);
        }

        _segments = [.. _segments, segment];
        _isPrepared = true;
        return segment;
    }

    /// <summary>Publishes and counts the leading placed batches. Seals the segment if a batch differs from the placed one.</summary>
    private int PublishPlaced(ReadOnlySpan<BufferSlice> batches)
    {
        int count = _placed!.RemoveCommitted(batches);
        if (count > 0) Publish(_segments[^1], batches[..count], areCold: false);
        if (count == batches.Length || !_placed.Any) return count;
        _placed.Clear();
        if (_storage.PlantedFault != StorageFault.OverwritePlaced) _removed.Seal(_segments[^1]);
        return count;
    }

    private void Publish(Segment segment, ReadOnlySpan<BufferSlice> batches, bool areCold)
    {
        segment.Dirty = true;
        long position = segment.Bytes;
        long next = _next;
        foreach (BufferSlice batch in batches)
        {
            Invariant.Require(BatchHeader.TryRead(batch.Span, out BatchHeader header));
            segment.IndexBatch(header, position, _options.IndexIntervalBytes);
            position += header.Bytes;
            next = header.LastOffset + 1;
        }

        Volatile.Write(ref _next, next);
        if (areCold) segment.MarkCold(segment.Bytes, position);
        segment.Publish(position);
    }

    private void Drop(int count)
    {
        if (count == 0) return;
        Segment[] segments = _segments;
        _segments = segments[count..];
        Remove(segments.AsSpan(0, count));
        if (_segments.Length > 0) return;
        _isPrepared = false;
        _placed?.Clear();
    }

    private void Remove(ReadOnlySpan<Segment> segments)
    {
        foreach (Segment segment in segments)
        {
            segment.LeaveLog();
            _removed.Add(segment);
        }
    }

    private void Recover(StoredCheckpoint? stored)
    {
        _durableTo = stored?.Checkpoint.LogEndOffset.Value ?? 0;
        _next = _durableTo;
        IReadOnlyList<ReferencedFile> referenced = _referenced?.All ?? [];
        IndexRecovery indexes = new(_disk, _options.IndexIntervalBytes, PlantedFault);
        _segments = SegmentRecovery.Open(_disk, Directory, stored, referenced, indexes, out _savedIndexes);
        foreach (Segment segment in _segments) segment.LogFailures = FailedReads;
        _directoryMade = _segments.Length > 0;
        long firstOffset = _segments is [var first, ..] ? first.BaseOffset : _next;
        _logStart = Math.Max(stored?.Checkpoint.LogStartOffset.Value ?? 0, firstOffset);
        IEnumerable<SegmentName> names = _segments.Select(segment => segment.Name).Concat(referenced.Select(file => file.Name));
        Compaction.Recover(stored?.Cleaning ?? CleaningState.None, names);
        foreach (ReferencedFile file in referenced) KeepReferenced(file);
        MarkFull();
    }

    private void MarkFull()
    {
        foreach (Segment segment in _segments.SkipLast(1).Where(segment => !segment.Dirty)) segment.MarkFull(_openSegments);
    }

    /// <summary>Keeps the bytes of a file that the WAL refers to, for <see cref="AdoptPlaced"/>.</summary>
    private void KeepReferenced(ReferencedFile file)
    {
        // A file that the checkpoint does not list becomes an empty segment, without a timestamp (-1) or index entries.
        Segment segment = Array.Find(_segments, listed => listed.Name == file.Name)
            ?? Segment.Recover(
                _disk, Directory, new SegmentInfo(file.Name.BaseOffset, 0, -1, AppendedMs, 0, 0, file.Name.Rewritten));
        segment.OnBatchesPlaced(file.End, file.Last);
        if (segment.HasBytesBehindEnd && segment.Log.Length > file.End) segment.Log.Truncate(file.End);
        // An empty segment waits among the removed ones, until an append adopts its batches or a checkpoint deletes it.
        if (segment.Bytes == 0)
        {
            _segments = [.. _segments.Where(listed => listed != segment)];
            _removed.Add(segment);
        }
        else if (segment != _segments[^1] || !segment.HasBytesBehindEnd || _storage.PlantedFault == StorageFault.CopyReferenced)
        {
            _removed.Seal(segment);
        }
    }
}
