using Chronik.Model;

namespace Chronik.Storage;

/// <summary>
/// A file of batches with its index. It counts references: one for the log and one per reader. The last release closes the files, so a
/// reader can finish with a deleted segment. Without readers the files may be closed.
/// </summary>
/// <remarks>
/// Readers see the published batches. Placed batches lie behind those and are not committed yet; the WAL may refer to them. Cold bytes are
/// those that no client is expected to read soon, so they leave the page cache early.
/// </remarks>
internal sealed class Segment
{
    // How far to look back for cold pages. Some were still being written at the last call, and can be dropped now.
    private const int DropBytes = 8 << 20;

    private const int Closing = -1; // Replaces the count of references while CloseFiles runs.

    private readonly IDisk _disk;
    private readonly Lock _openLock = new();
    private readonly string _path;
    private IDiskFile? _log;
    private IDiskFile? _indexFile;
    private volatile SegmentTail? _tail; // Null unless this process has added batches.
    private volatile OpenSegments? _openSegments; // Set while the segment is full, and in its log.
    private int _references = 1;
    private long _bytes;
    private long _placedTo;
    private long _writtenBackTo;
    private long _coldFrom;
    private long _coldTo;
    private bool _endsWithRecords; // False if the last batch is empty or unknown.
    private FailedRead? _failedRead;
    private long? _firstTimestamp; // Read from the file when first needed.

    private Segment(IDisk disk, string directory, SegmentInfo info)
    {
        _disk = disk;
        BaseOffset = info.BaseOffset;
        FileNumber = info.Rewritten;
        _path = Path.Combine(directory, Name.ToString());
        Sync = new SegmentSync(this);
        CreatedMs = info.CreatedMs;
        MaxTimestamp = info.MaxTimestamp;
        MaxTimestampPosition = info.MaxTimestampPosition;
        _bytes = info.Bytes;
        Intact = new IntactBytes(this, info.Bytes);
        _writtenBackTo = info.Bytes & -Environment.SystemPageSize; // Rounds down to a page.
        Index = new SegmentIndex(info.IndexEntries);
    }

    public long BaseOffset { get; }

    public long CreatedMs { get; }

    /// <summary>A number that tells files with the same base offset apart; 0 for the first.</summary>
    public int FileNumber { get; }

    public SegmentName Name => new(BaseOffset, FileNumber);

    public SegmentSync Sync { get; }

    public EmptyRuns EmptyRuns { get; } = new();

    /// <summary>The end of the last placed batch (<see cref="PlacedBatches"/>); 0 if none was placed here.</summary>
    public long PlacedTo => Volatile.Read(ref _placedTo);

    /// <summary>True if placed batches follow the published ones.</summary>
    public bool HasBytesBehindEnd => PlacedTo > Bytes;

    /// <summary>No entry after this one refers to the file. Only the writer uses it.</summary>
    public LogIndex LastPlaced { get; private set; }

    /// <summary>True if the segment takes no more batches, because the WAL may refer to bytes behind its end.</summary>
    public bool IsSealed { get; set; }

    public SegmentIndex Index { get; private set; }

    public IntactBytes Intact { get; }

    /// <summary>The last read that the disk has failed; null if there is none, or if it has succeeded since.</summary>
    public FailedRead? FailedRead => Volatile.Read(ref _failedRead);

    /// <summary>Learns of each read that fails. The log sets it before readers see the segment.</summary>
    public FailedReads? LogFailures { get; set; }

    /// <summary>The size that readers may see. The log's writer sets it last.</summary>
    public long Bytes => Volatile.Read(ref _bytes);

    public long MaxTimestamp { get; private set; }

    /// <summary>The largest timestamp of the first batch; -1 if it has none or the segment is empty. Only the writer reads it.</summary>
    public long FirstTimestamp
    {
        get
        {
            if (_bytes == 0) return -1;
            return _firstTimestamp ??= this.TryHeaderAt(0, _bytes, out BatchHeader first) ? first.MaxTimestamp : -1;
        }
    }

    public int MaxTimestampPosition { get; private set; }

    /// <summary>True if the segment has bytes that no checkpoint has synced. Only the writer uses it.</summary>
    public bool Dirty { get; set; }

    public string LogPath => _path + ".log";

    public string IndexPath => _path + ".index";

    public SegmentTail? Tail => _tail;

    /// <summary>The end of the published bytes that the file has. The others are in the tail.</summary>
    public long BytesInFile => Math.Min(Bytes, _tail?.From ?? long.MaxValue);

    /// <summary>Where the last indexed batch starts; -1 while the index is empty. Only the writer uses it.</summary>
    public long IndexedTo { get; set; }

    public static Segment Create(IDisk disk, string directory, long baseOffset, long nowMs, int rewritten = 0)
    {
        // The segment has no bytes, no timestamp (-1) and no index entries yet.
        Segment segment = new(disk, directory, new SegmentInfo(baseOffset, 0, -1, nowMs, 0, 0, rewritten)) { Dirty = true, IndexedTo = -1 };
        segment._log = disk.Open(segment.LogPath, DiskOpen.Replace);
        try
        {
            segment._indexFile = disk.Open(segment.IndexPath, DiskOpen.Replace);
            return segment;
        }
        catch
        {
            segment._log.Dispose();
            disk.Delete(segment.LogPath);
            throw;
        }
    }

    public static Segment Recover(IDisk disk, string directory, SegmentInfo info) => new(disk, directory, info) { IndexedTo = info.Bytes };

    public IDiskFile Log => Volatile.Read(ref _log) ?? Open(ref _log, LogPath);

    public IDiskFile IndexFile => Volatile.Read(ref _indexFile) ?? Open(ref _indexFile, IndexPath);

    public SegmentInfo Info => new(BaseOffset, _bytes, MaxTimestamp, CreatedMs, Index.FileEntries, MaxTimestampPosition, FileNumber);

    /// <summary>Opens a separate handle of the segment's file. The caller disposes it.</summary>
    public IDiskFile OpenForReading() => Open(LogPath, DiskOpen.Read);

    /// <summary>Reports a read that the disk has failed. Fetches then check their bytes before they promise them to a client.</summary>
    public void OnReadFailed(FailedRead failed)
    {
        Volatile.Write(ref _failedRead, failed);
        if (!failed.IsIndex) Intact.Distrust();
        LogFailures?.Add($"{(failed.IsIndex ? IndexPath : LogPath)} is damaged, {failed.Why}");
    }

    /// <summary>Forgets a failed read. Returns false if another read has failed since.</summary>
    public bool Forget(FailedRead failed) => ReferenceEquals(Interlocked.CompareExchange(ref _failedRead, null, failed), failed);

    /// <summary>Gives an empty segment, whose file exists already, a new index. Only the writer calls this.</summary>
    public void CreateIndexFile()
    {
        _indexFile?.Dispose();
        _indexFile = null;
        _indexFile = _disk.Open(IndexPath, DiskOpen.Replace);
        IndexedTo = -1;
    }

    public bool TryAcquire()
    {
        SpinWait wait = default;
        while (true)
        {
            int seen = Volatile.Read(ref _references);
            if (seen == 0) return false;
            if (seen != Closing && Interlocked.CompareExchange(ref _references, seen + 1, seen) == seen) return true;
            wait.SpinOnce();
        }
    }

    /// <summary>Closes the files, unless the segment has readers. The next access opens them again. Only the writer calls this.</summary>
    public void CloseFiles()
    {
        if ((_log is null && _indexFile is null) || _tail is { From: < long.MaxValue }) return;
        if (Interlocked.CompareExchange(ref _references, Closing, 1) != 1) return;
        _log?.Dispose();
        _indexFile?.Dispose();
        _log = null;
        _indexFile = null;
        Volatile.Write(ref _references, 1);
    }

    /// <summary>The writer no longer uses the files without a reference, so that other threads may close them.</summary>
    public void MarkFull(OpenSegments open)
    {
        if (_openSegments is not null) return;
        _openSegments = open;
        if (_log is not null || _indexFile is not null) open.Add(this);
    }

    /// <summary>Call this before the log's reference is given away. Otherwise the last reader's reference could be taken for it.</summary>
    public void LeaveLog()
    {
        lock (_openLock) _openSegments = null;
    }

    /// <summary>False if the files are in use. Those of a segment that has left its log are closed by the last release.</summary>
    public bool TryCloseFull()
    {
        if (!_openLock.TryEnter()) return false;
        try
        {
            if (_openSegments is null) return true;
            CloseFiles();
            return _log is null && _indexFile is null;
        }
        finally
        {
            _openLock.Exit();
        }
    }

    /// <returns>True if the segment has no references left: its files are closed, and no reader can acquire it.</returns>
    public bool Release()
    {
        int left = Interlocked.Decrement(ref _references);
        Invariant.Require(left >= 0);
        if (left > 0) return false;
        _tail?.Discard();
        _log?.Dispose();
        _indexFile?.Dispose();
        return true;
    }

    /// <summary>Deletes the files. Current readers can finish.</summary>
    public void Unlink()
    {
        _disk.Delete(LogPath);
        if (_disk.FileExists(IndexPath)) _disk.Delete(IndexPath);
    }

    /// <inheritdoc cref="SegmentTail.Add"/>
    public void Add(ReadOnlySpan<BufferSlice> batches, long position, TailWriter tails) =>
        (_tail ??= new SegmentTail(this, tails)).Add(batches, position);

    public void Publish(long bytes) => Volatile.Write(ref _bytes, bytes);

    /// <summary>Records the position at which the placed batches end, and the last entry that may refer to them.</summary>
    public void OnBatchesPlaced(long end, LogIndex last)
    {
        if (last > LastPlaced) LastPlaced = last;
        Volatile.Write(ref _placedTo, end);
    }

    /// <summary>The WAL no longer has any entry that refers to this segment.</summary>
    public void ForgetPlaced() => LastPlaced = LogIndex.Zero;

    /// <summary>Removes the bytes behind the end of a sealed segment.</summary>
    public void Trim()
    {
        try
        {
            _tail?.Discard(); // The checkpoint has written the published bytes. The others must not come back.
            Log.Truncate(Bytes);
        }
        catch (StorageException shortage) when (shortage.IsShortage)
        {
            // The next start trims the file.
        }
    }

    /// <summary>
    /// Starts to write new bytes before a position to disk. Leaves out the last page, which will change again. Also drops older cold pages
    /// from the page cache. Does nothing if the files are closed. Only <see cref="Writeback"/> calls this, while the segment is held.
    /// </summary>
    /// <returns>The part of the file that the disk is writing.</returns>
    public (long From, long Bytes) StartWriteback(long before, int minBytes, int maxBytes)
    {
        long end = Math.Min(before, _writtenBackTo + maxBytes) & -Environment.SystemPageSize;
        (long From, long Bytes) part = (_writtenBackTo, end - _writtenBackTo);
        if (part.Bytes < minBytes || Volatile.Read(ref _log) is null) return (end, 0);
        Log.StartWriteback(part.From, part.Bytes);
        long from = Math.Max(Volatile.Read(ref _coldFrom), _writtenBackTo - DropBytes);
        long to = Math.Min(Volatile.Read(ref _coldTo), _writtenBackTo);
        if (from < to) Log.DropCache(from, to - from);
        _writtenBackTo = end;
        return part;
    }

    /// <summary>Waits until the disk has a part that <see cref="StartWriteback"/> has returned. Thread-safe.</summary>
    public void AwaitWriteback(long from, long bytes) => _disk.AwaitWriteback(LogPath, from, bytes);

    /// <summary>Marks a part of the file that no client is expected to read soon. Only the writer calls this.</summary>
    public void MarkCold(long from, long to)
    {
        if (from != _coldTo) Volatile.Write(ref _coldFrom, from);
        Volatile.Write(ref _coldTo, to);
    }

    /// <summary>Adds a batch to the index and the timestamps, before the writer publishes it.</summary>
    public void IndexBatch(in BatchHeader batch, long position, int indexInterval)
    {
        if (IndexedTo < 0 || position - IndexedTo >= indexInterval)
        {
            Index.Add(new IndexEntry((int)(batch.BaseOffset - BaseOffset), (int)position, MaxTimestamp));
            IndexedTo = position;
        }

        if (!batch.HasRecords && !_endsWithRecords) EmptyRuns.Add(position);
        _endsWithRecords = batch.HasRecords;
        if (batch.MaxTimestamp <= MaxTimestamp) return;
        MaxTimestampPosition = (int)position;
        MaxTimestamp = batch.MaxTimestamp;
    }

    /// <summary>Keeps the first entries of the index, and makes the others again from the batches.</summary>
    /// <param name="last">The last entry that is kept; null if none is.</param>
    public void RebuildIndex(int keptEntries, IndexEntry? last, int indexInterval)
    {
        long maxTimestamp = MaxTimestamp; // From the checkpoint, which has a checksum.
        int maxTimestampPosition = MaxTimestampPosition;
        Index = new SegmentIndex(keptEntries);
        IndexedTo = last?.Position ?? -1;
        MaxTimestamp = last?.MaxTimestampBefore ?? -1;
        Dirty = true;
        for (long position = last?.Position ?? 0; position < _bytes;)
        {
            BatchHeader batch = this.HeaderAt(position, _bytes);
            IndexBatch(batch, position, Math.Max(1, indexInterval)); // With 0, the last kept entry would be added again.
            position += batch.Bytes;
        }

        MaxTimestamp = maxTimestamp;
        MaxTimestampPosition = maxTimestampPosition;
    }

    private IDiskFile Open(ref IDiskFile? file, string path)
    {
        lock (_openLock)
        {
            if (file is null) Volatile.Write(ref file, Open(path, DiskOpen.ReadWrite));
        }

        _openSegments?.Add(this); // The caller has a reference, so this file stays open.
        return file!;
    }

    private IDiskFile Open(string path, DiskOpen mode)
    {
        try
        {
            return _disk.Open(path, mode);
        }
        catch (IOException e) when (ReadErrors.IsLoss(e))
        {
            OnReadFailed(new FailedRead(path == IndexPath, Position: 0, Length: 0, e.Message));
            throw new StorageException($"{path} cannot be opened: {e.Message}", e) { IsDamage = true, IsUnconfirmed = true };
        }
    }
}
