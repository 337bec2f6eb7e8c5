using System.Runtime.InteropServices;
using Chronik.Model;

namespace Chronik.Storage;

/// <summary>
/// The write-ahead log that all partitions of a node share. One thread combines all queued appends into one write and one sync. So an
/// append waits at most for the sync before it.
/// </summary>
/// <remarks>
/// <code>
///   Append ──► queue ──► encode ──► pwritev ──► fdatasync ──► index ──► Completed
///                └─► large flows: sync of their segment, then only references are encoded
///   Read ──► index ──► file
///   Release (after a checkpoint) ──► index ──► oldest files become spare
/// </code>
/// A failed write or sync is final: all queued and later appends fail. If space or file handles are short, the thread repeats the write
/// until it succeeds, and all appends wait.
/// <para>
/// A file's number is its generation. A spare file waits for reuse and still has its old bytes. A purge deletes all present files, also
/// the spare ones, so that erased records leave the disk.
/// </para>
/// </remarks>
internal sealed class Wal
{
    private const long CarriedBytesMax = 1L << 30; // A start reads each write into one array.

    private readonly StorageOptions _options;
    private readonly IDisk _disk;
    private readonly BufferPool _pool;
    private readonly TimeProvider _time;
    private readonly WalFiles _folder;
    private readonly WalQueue _queue = new();
    private readonly WalIndex _index;
    private volatile uint _purgedTo;
    private bool _wantsPurge;

    internal Wal(StorageContext context, WalFiles folder, StorageMeters meters, WalRecovery recovered)
    {
        _options = context.Options;
        _disk = context.Disk;
        _pool = context.Pool;
        _time = context.Time;
        _folder = folder;
        _index = new WalIndex(_options, recovered);
        Writer = new WalWriter(context, folder, _queue, _index, meters, recovered);
    }

    public long QueueBytes => _queue.Bytes;

    /// <summary>
    /// True if <see cref="StorageOptions.WalQueueBytes"/> are queued. The node should then accept no new records from clients.
    /// </summary>
    public bool IsFull => QueueBytes >= _options.WalQueueBytes;

    /// <summary>Size of the WAL's files up to the last write, without spare files.</summary>
    public long SizeBytes => _index.SizeBytes;

    /// <summary>How long the present write and its sync have taken so far; zero without one.</summary>
    public TimeSpan RunningWrite => Writer.RunningWrite;

    /// <inheritdoc cref="WalWriter.EndedRounds"/>
    internal long EndedRounds => Writer.EndedRounds;

    /// <inheritdoc cref="WalWriter.Shortage"/>
    internal string? Shortage => Writer.Shortage;

    /// <summary>The code of the WAL's thread.</summary>
    internal WalWriter Writer { get; }

    internal WalThrottle Throttle => Writer.Throttle;

    internal WalPosition End => _index.End;

    /// <summary>No byte that was written to the files up to this generation is left. See <see cref="RequestPurge"/>.</summary>
    internal uint PurgedTo => _purgedTo;

    internal bool IsPurging => _purgedTo < _folder.PurgeTo;

    /// <summary>
    /// Queues a write and returns at once. A partition's writes complete in order. Entries must follow its last one without a gap.
    /// Otherwise only this write fails, with an <see cref="InvariantViolationException"/>.
    /// </summary>
    public void Append(WalWrite write)
    {
        long bytes = 2 * WalFormat.HeaderBytes; // Room for a hard state and a truncation, which are one header each.
        IReadOnlyList<LogEntry> entries = write.Entries;
        for (int i = 0; i < entries.Count; i++)
        {
            BufferSlice payload = entries[i].Payload;
            payload.Retain();
            bytes += WalFormat.RecordBytes(payload.Length);
        }

        write.QueuedBytes = bytes;
        write.QueuedAt = _time.GetTimestamp();
        write.IsDirect = false; // The object may be reused.
        if (!_queue.TryAdd(write)) write.Complete(new ObjectDisposedException(nameof(Wal)));
    }

    /// <summary>Has an idle WAL sync one block without records, so that <see cref="NodeStorage.SyncTimes"/> shows the disk.</summary>
    public void Probe()
    {
        if (QueueBytes == 0) Append(new WalWrite { Group = PartitionId.Metadata });
    }

    /// <summary>
    /// Reads the payload of an entry that was written and is not covered by a checkpoint. The caller releases it.
    /// </summary>
    /// <exception cref="StorageException">There is no such entry, or it is damaged.</exception>
    public BufferSlice Read(PartitionId group, LogIndex index) => TryReadEntry(group, index, out LogEntry entry)
        ? entry.Payload
        : throw new StorageException($"the WAL has no entry {index} of partition {group}");

    /// <summary>
    /// Reads an entry with its payload, which the caller releases. Returns false if the entry is not written yet, or covered by a
    /// checkpoint.
    /// </summary>
    /// <exception cref="StorageException">The entry is damaged, or it lies in a segment and no file handle is free.</exception>
    public bool TryReadEntry(PartitionId group, LogIndex index, out LogEntry entry)
    {
        entry = default;
        if (!_index.TryBeginRead(group, index, out WalFile? file, out WalLocation location)) return false;
        try
        {
            entry = ReadRecord(file, location, group, index);
        }
        finally
        {
            _index.EndRead(file);
        }

        if (!location.IsReference) return true;
        WalReference reference = MemoryMarshal.Read<WalReference>(entry.Payload.Span);
        entry.Payload.Release();
        try
        {
            entry = entry with { Payload = reference.Read(_disk, DataDirectory.LogDirectoryOf(_options.DataDirectory, group), _pool) };
            return true;
        }
        catch (StorageException) when (!_index.IsStillAt(group, index, location))
        {
            return TryReadEntry(group, index, out entry); // A checkpoint has deleted the file meanwhile, or the entry has moved.
        }
    }

    /// <summary>The first entry of a partition that no checkpoint covers.</summary>
    internal LogIndex FirstIndexOf(PartitionId group) => _index.FirstIndexOf(group);

    /// <summary>The written entries with a batch, from an index on. Each payload is valid until the next entry is read.</summary>
    internal IEnumerable<LogEntry> ReadBatches(PartitionId group, LogIndex from)
    {
        for (LogIndex index = from; TryReadEntry(group, index, out LogEntry entry); index = index.Next)
        {
            try
            {
                if (entry.Kind == EntryKind.Batch) yield return entry;
            }
            finally
            {
                entry.Payload.Release();
            }
        }
    }

    /// <summary>Ends the writer after its queued work.</summary>
    internal void Stop() => _queue.Stop();

    internal void OnCheckpointStarted(PartitionId id) => _index.OnCheckpointStarted(id);

    /// <inheritdoc cref="WalIndex.OnCheckpointsEnded"/>
    internal List<PartitionId> OnCheckpointsEnded(IEnumerable<PartitionId> ids) => _index.OnCheckpointsEnded(ids);

    internal void Release(PartitionId id, LogIndex index, HardState hardState) => _index.Release(id, index, hardState);

    /// <inheritdoc cref="WalIndex.StuckBytesOf"/>
    internal long StuckBytesOf(PartitionId id, long generation) => _index.StuckBytesOf(id, generation);

    /// <summary>
    /// Copies a partition's entries to the end of the WAL, so that the partition needs the oldest files no longer. For entries that no
    /// checkpoint covers: their actor has stopped, or they are not committed. Recovery finds the same entries, also after a crash in
    /// between, because it takes a write whole or not at all. Does nothing if the partition changes meanwhile.
    /// </summary>
    /// <returns>The size of the entries.</returns>
    /// <exception cref="StorageException">The entries are damaged, too large or being written. Nothing was changed.</exception>
    internal int CarryOver(PartitionId id, IWalCompletion completion)
    {
        CarriedGroup group = _index.FindCarried(id, 2 * Math.Min(_options.CheckpointBytes, CarriedBytesMax / 2));
        PooledBuffer payloads = _pool.Rent(group.Bytes); // A block for each small entry would take many times the memory.
        try
        {
            List<LogEntry> entries = ReadCarried(id, group, payloads);
            Append(new WalWrite
            {
                Group = id,
                HardState = group.HardState,
                TruncateFrom = entries.Count > 0 ? group.First : null,
                Entries = entries,
                CarriedAt = group.Submission,
                Completion = completion,
            });
            return group.Bytes;
        }
        finally
        {
            payloads.Release();
        }
    }

    /// <summary>Asks for the deletion of all present files. It is done when <see cref="PurgedTo"/> has reached the result.</summary>
    internal uint RequestPurge()
    {
        _wantsPurge = true;
        return _folder.PurgeTo + 1;
    }

    /// <summary>
    /// Begins one purge for all requests so far. Call this on the thread that calls <see cref="RequestPurge"/>. Each purge adds a file, so
    /// no purge begins while an earlier one is unfinished.
    /// </summary>
    internal bool TryBeginPurge()
    {
        if (!_wantsPurge || IsPurging) return false;
        _wantsPurge = false;
        _folder.BeginPurge();
        return true;
    }

    /// <summary>
    /// Returns the first partitions whose checkpoints the purge needs. The others are asked as checkpoints end, and those that have ignored
    /// a request after the next call.
    /// </summary>
    internal List<PartitionId> ContinuePurge()
    {
        WalPosition end = End;
        uint purgeTo = _folder.PurgeTo;
        if (end.Generation <= purgeTo) Probe(); // Only a write begins the next file.
        // Leave out the file that is being written: a checkpoint cannot free it yet.
        return _index.ScheduleUpTo(Math.Min(purgeTo, (uint)end.Generation - 1));
    }

    internal void Forget(PartitionId id) => _index.Forget(id);

    /// <summary>Turns files that no partition needs into spare ones, oldest first. Only the maintenance thread calls this.</summary>
    internal void RetireFiles()
    {
        while (_index.TakeUnneeded(out int left) is { } oldest)
        {
            oldest.File.Dispose();
            _folder.Retire(oldest.Generation, left);
        }

        if (!IsPurging) return;
        _folder.PurgeSpares();
        if (_index.OldestGeneration > _folder.PurgeTo) _purgedTo = _folder.PurgeTo;
    }

    internal void CloseFiles() => _index.CloseFiles();

    private List<LogEntry> ReadCarried(PartitionId id, CarriedGroup group, PooledBuffer payloads)
    {
        List<LogEntry> entries = [];
        int used = 0;
        for (LogIndex index = group.First; index <= group.Last; index = index.Next)
        {
            bool isCopied = TryReadEntry(id, index, out LogEntry entry) && entry.Payload.Span.TryCopyTo(payloads.Span[used..]);
            entry.Payload.Release();
            if (!isCopied) throw new StorageException($"entry {index} of partition {id} was removed or replaced meanwhile");
            entries.Add(entry with { Payload = payloads.Slice(used, entry.Payload.Length) });
            used += entry.Payload.Length;
        }

        return entries;
    }

    private LogEntry ReadRecord(WalFile file, WalLocation location, PartitionId partitionId, LogIndex index)
    {
        WalRecordType type = location.IsReference ? WalRecordType.Reference : WalRecordType.Entry;
        int length = location.IsReference ? WalReference.Bytes : location.PayloadBytes;
        PooledBuffer buffer = _pool.Rent(WalFormat.HeaderBytes + length);
        try
        {
            int read = SegmentSearch.Read(file.File, buffer.Span, location.Position);
            // In an entry's header, A is the index, B the term, and C the next offset.
            WalHeader header = default;
            bool isExpectedRecord = read >= buffer.Length
                && WalFormat.TryRead(buffer.Span, location.Generation, location.Position, out header)
                && header.Type == type && header.A == index.Value && header.Group == partitionId && header.Length == length;
            if (!isExpectedRecord)
            {
                throw new StorageException(
                    $"{file.File.Path} is damaged at position {location.Position}: entry {index} of partition {partitionId} cannot be read")
                {
                    IsDamage = true,
                };
            }

            BufferSlice payload = BufferSlice.Empty;
            if (length > 0) payload = buffer.Slice(WalFormat.HeaderBytes, length);
            else buffer.Release();
            return new LogEntry(index, new Term(header.B), header.Kind, new KafkaOffset(header.C), payload);
        }
        catch
        {
            buffer.Release();
            throw;
        }
    }
}
