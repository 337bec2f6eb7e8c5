using System.Diagnostics;
using Chronik.Model;

namespace Chronik.Storage;

/// <summary>
/// The code of the WAL's thread (<see cref="Wal"/>): takes the queued writes, writes and syncs many together, and reports the end of each
/// (<see cref="IWalCompletion"/>).
/// </summary>
internal sealed class WalWriter
{
    /// <summary>A longer write is reported.</summary>
    public static readonly TimeSpan StallTimeout = TimeSpan.FromSeconds(5);

    private static readonly TimeSpan ShortagePause = TimeSpan.FromMilliseconds(250);

    private readonly StorageOptions _options;
    private readonly WalFiles _folder;
    private readonly WalQueue _queue;
    private readonly WalIndex _index;
    private readonly WalEncoder _encoder;
    private readonly SyncThreads _syncs;
    private readonly DirectWrites _direct;
    private readonly DiskSaturation _saturation;
    private readonly FailureLatch _latch;
    private readonly StorageMeters _meters;
    private readonly Ballast _ballast;
    private readonly DiskStallDetector? _stalls;
    // A round is the writes, of any partitions, that share one sync. _refusals has one item for each, null if the write is accepted.
    private readonly List<WalWrite> _round = [];
    private readonly List<Exception?> _refusals = [];
    private readonly List<WrittenEntry> _entries = [];
    private readonly List<PartitionId> _checkpointsWanted = [];
    private List<WalWrite> _taken = [];
    private int _takenNext;
    private WalFile? _current;
    private uint _nextGeneration;
    private WalPosition _durable;
    private long _writtenBackTo; // The current file is on the disk up to here, or on its way.
    private int _stalledSegments;
    private bool _unsynced;
    private long _endedRounds;
    private volatile string? _shortage;

    public WalWriter(StorageContext context, WalFiles folder, WalQueue queue, WalIndex index, StorageMeters meters, WalRecovery recovered)
    {
        StorageOptions options = context.Options;
        _options = options;
        _folder = folder;
        _queue = queue;
        _index = index;
        _encoder = new WalEncoder(context.Pool);
        _syncs = new SyncThreads(options, context.Disk, context.Latch, queue.Wake, SegmentStalled);
        _saturation = new DiskSaturation(context.Time);
        _direct = new DirectWrites(options, queue, _syncs, _saturation);
        Throttle = new WalThrottle(options, index, queue, meters);
        _latch = context.Latch;
        _meters = meters;
        _ballast = context.Ballast;
        if (options.OwnThreads) _stalls = new DiskStallDetector(StallTimeout, stall => ShortageChanged?.Invoke(stall));
        _nextGeneration = recovered.NextGeneration;
        _durable = recovered.End;
    }

    /// <summary>See <see cref="NodeStorage.CheckpointWanted"/>.</summary>
    public event Action<PartitionId>? CheckpointWanted;

    /// <summary>See <see cref="NodeStorage.ShortageChanged"/>.</summary>
    public event Action<string?>? ShortageChanged;

    /// <summary>Raised when the maintenance thread has work.</summary>
    public event Action? MaintenanceWanted;

    public WalThrottle Throttle { get; }

    /// <inheritdoc cref="DirectWrites.MinBytes"/>
    public long DirectBytes => _direct.MinBytes;

    /// <inheritdoc cref="NodeStorage.WriteTimes"/>
    public DurationCounts WriteTimes { get; } = new();

    /// <summary>Grows whenever writes end. While it stands still and writes wait, the WAL makes no progress.</summary>
    public long EndedRounds => Volatile.Read(ref _endedRounds);

    /// <summary>Why the last write lacked space or a file handle; null if it did not.</summary>
    public string? Shortage => _shortage;

    /// <summary>
    /// How long the present write has taken so far. A segment's sync may be large, so it counts only once it is reported as stalled.
    /// </summary>
    public TimeSpan RunningWrite
    {
        get
        {
            TimeSpan own = _stalls?.CurrentWriteTime ?? TimeSpan.Zero;
            return Volatile.Read(ref _stalledSegments) > 0 && own < StallTimeout ? StallTimeout : own;
        }
    }

    /// <summary>Creates the first file, so that a folder without write permission shows at start.</summary>
    public void Start() => FileFor(length: 0);

    /// <summary>The thread's loop. Returns after <see cref="WalQueue.Stop"/>, when all queued writes are done.</summary>
    public void Run()
    {
        while (_queue.Wait()) WriteQueued();
        CloseCleanly();
    }

    /// <summary>Returns false if there was no work, or if the work waits for space.</summary>
    public bool WriteQueued()
    {
        bool any = _taken.Count > 0;
        if (!TryWriteTaken()) return false;
        _queue.Take(ref _taken);
        _direct.Route(_taken);
        any |= _taken.Count > 0;
        if (!TryWriteTaken()) return false;
        return (!_options.OwnThreads && _syncs.RunQueued()) || any;
    }

    /// <summary>
    /// Adds a last write, which says that everything before it is durable. With it, the next start can tell damage at the end from a torn
    /// write.
    /// </summary>
    public void CloseCleanly()
    {
        _queue.Close();
        _direct.Close();
        WriteQueued();
        try
        {
            if (_latch.Failure is null && _current is { End: > 0 })
            {
                SyncIfNeeded();
                _encoder.BeginWrite(_current.Generation, _current.End);
                _folder.BeforeWrite(_current.End + _encoder.FinishWrite(_durable));
                _current.File.Write(_encoder.Slices, _current.End);
                _current.File.Sync();
            }
        }
        catch (StorageException shortage) when (shortage.IsShortage)
        {
            // The next start treats this end like a crash.
        }
        catch (Exception failure) when (failure is IOException or UnauthorizedAccessException)
        {
            _latch.Fail(failure);
            _current?.File.DropCache();
        }

        _encoder.Dispose();
        _stalls?.Dispose();
    }

    private void SegmentStalled(string? stall)
    {
        Interlocked.Add(ref _stalledSegments, stall is null ? -1 : 1);
        ShortageChanged?.Invoke(stall);
    }

    /// <summary>The WAL's thread waits here for space. Storage without threads returns false, and its next run goes on.</summary>
    private bool TryWriteTaken()
    {
        while (_round.Count > 0 || _takenNext < _taken.Count)
        {
            if (_round.Count == 0) TakeRound();
            if (!TryEndRound() && !_options.OwnThreads) return false;
        }

        _taken.Clear();
        _takenNext = 0;
        return true;
    }

    /// <summary>Writes the round, or fails its writes. Returns false if the round waits for space.</summary>
    private bool TryEndRound()
    {
        bool written = false;
        Exception? failure = _latch.Failure;
        if (failure is null)
        {
            try
            {
                if (!TryWriteAndSync()) return false;
                written = true;
            }
            catch (Exception e)
            {
                failure = _latch.Fail(e);

                // The page cache may still hold the bytes that the disk has not. The next start must not build on them.
                _current?.File.DropCache();
            }
        }

        if (written) _index.Add(_round, _refusals, _entries, _checkpointsWanted);
        _saturation.RecordRound(_round); // Before they complete, after which their owners may reuse them.
        for (int i = 0; i < _round.Count; i++) Complete(_round[i], failure ?? _refusals[i]);
        foreach (PartitionId wanted in _checkpointsWanted) CheckpointWanted?.Invoke(wanted);
        _checkpointsWanted.Clear();
        _round.Clear();
        Volatile.Write(ref _endedRounds, _endedRounds + 1);
        if (_folder.NeedsFill) MaintenanceWanted?.Invoke();
        if (written && _unsynced) StartWriteback();
        bool hasPaused = written && _options.OwnThreads && Throttle.PauseIfNeeded();
        if (hasPaused) _saturation.OnThrottled();
        return true;
    }

    private void TakeRound()
    {
        _refusals.Clear();
        long bytes = 0;
        for (; _takenNext < _taken.Count; _takenNext++)
        {
            WalWrite write = _taken[_takenNext];
            bytes += write.QueuedBytes - write.ReferencedBytes;
            if (bytes > _options.WalWriteBytes && _round.Count > 0) break;
            _round.Add(write);
        }

        _index.Submit(_round, _refusals);
    }

    /// <summary>Returns false if space or file handles were short and another attempt makes sense.</summary>
    private bool TryWriteAndSync()
    {
        try
        {
            _stalls?.Begin();
            try
            {
                WriteAndSync();
            }
            finally
            {
                _stalls?.End();
            }

            if (_shortage is null) return true;
            _shortage = null;
            ShortageChanged?.Invoke(null);
            return true;
        }
        catch (StorageException shortage) when (shortage.IsShortage)
        {
            _encoder.Reset();
            if (_ballast.Release()) return TryWriteAndSync(); // Deleting the ballast file has freed space.
            if (_shortage is null) ShortageChanged?.Invoke(shortage.Message);
            _shortage = shortage.Message;
            if (!_queue.Pause(_options.OwnThreads ? ShortagePause : TimeSpan.Zero)) throw; // The waiting appends fail.
            return false;
        }
    }

    private void WriteAndSync()
    {
        long length = 0;
        long referenced = 0;
        bool sync = false;
        for (int i = 0; i < _round.Count; i++)
        {
            if (_refusals[i] is not null) continue;
            length += _round[i].QueuedBytes;
            referenced += _round[i].ReferencedBytes;
            sync |= _round[i].Sync;
        }

        if (length == 0) return;
        long started = Stopwatch.GetTimestamp();
        WalFile file = FileFor(length);
        Encode(file);
        long end = file.End + _encoder.FinishWrite(_durable);
        _folder.BeforeWrite(end);
        file.File.Write(_encoder.Slices, file.End);
        Throttle.RecordWrite(end - file.End);
        _meters.RecordWrite(end - file.End, referenced, _round.Count, Stopwatch.GetElapsedTime(started));
        _encoder.Reset();
        _index.SetEnd(file, end, referenced);
        _unsynced = true;
        if (sync) SyncIfNeeded();
        WriteTimes.Add(Stopwatch.GetElapsedTime(started));
    }

    private void SyncIfNeeded()
    {
        if (!_unsynced || _current is null) return;
        long started = Stopwatch.GetTimestamp();
        _saturation.OnSyncStarted();
        _current.File.Sync();
        _saturation.OnSyncEnded();
        _meters.RecordSync(Stopwatch.GetElapsedTime(started));
        _durable = new WalPosition(_current.Generation, _current.End);
        _writtenBackTo = _current.End;
        _unsynced = false;
    }

    /// <summary>
    /// Sends writes without a sync to the disk in small steps. Otherwise the next sync, at the latest at the file's end, would write all of
    /// them while every producer waits.
    /// </summary>
    private void StartWriteback()
    {
        WalFile file = _current!;
        long bytes = file.End - _writtenBackTo;
        if (bytes < Writeback.StepBytes) return;
        _stalls?.Begin();
        file.File.StartWriteback(_writtenBackTo, bytes);
        _stalls?.End();
        _writtenBackTo = file.End;
    }

    /// <summary>Returns the file for a write. Begins a new file if the current one is full, or is to be deleted by a purge.</summary>
    private WalFile FileFor(long length)
    {
        long bytes = WalFormat.HeaderBytes + length;
        if (_current is { End: 0 }) return _current; // No file may follow one without a write.
        if (_current?.Generation > _folder.PurgeTo && _current.RecoveryBytes + bytes <= _options.WalFileBytes) return _current;

        // The first write of the next file says that this one is durable to its end.
        SyncIfNeeded();
        WalFile file = _folder.Create(_nextGeneration);
        _nextGeneration++;
        _index.Add(file);
        _current = file;
        _writtenBackTo = 0;
        MaintenanceWanted?.Invoke();
        return file;
    }

    private void Encode(WalFile file)
    {
        _entries.Clear();
        _encoder.BeginWrite(file.Generation, file.End);
        for (int i = 0; i < _round.Count; i++)
        {
            WalWrite write = _round[i];
            if (_refusals[i] is not null) continue;
            if (write.DeletesGroup) _encoder.Add(WalRecordType.DeleteGroup, write.Group, 0);
            if (write.HardState is { } state) _encoder.Add(WalRecordType.HardState, write.Group, state.Vote.Value, state.Term.Value);
            if (write.TruncateFrom is { } from) _encoder.Add(WalRecordType.Truncate, write.Group, from.Value);
            EncodeEntries(write, file.Generation);
        }
    }

    private void EncodeEntries(WalWrite write, uint generation)
    {
        int segmentPosition = (int)(write.Placement?.From ?? 0);
        for (int n = 0; n < write.Entries.Count; n++)
        {
            LogEntry entry = write.Entries[n];
            BufferSlice payload = entry.Payload;
            bool refers = write.IsDirect && entry.Kind == EntryKind.Batch;
            long position = refers
                ? _encoder.AddReference(
                    write.Group, entry, new(write.Placement!.Segment.Name, segmentPosition, BatchStamp.Of(payload.Span)))
                : _encoder.AddEntry(write.Group, entry);
            if (refers) segmentPosition += payload.Length;
            _entries.Add(new WrittenEntry(entry.Index, new WalLocation(generation, (uint)position, payload.Length, refers)));
        }
    }

    private void Complete(WalWrite write, Exception? failure)
    {
        _queue.OnWriteEnded(write);
        write.Complete(failure);
    }
}
