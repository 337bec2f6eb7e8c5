using Chronik.Model;

namespace Chronik.Storage;

/// <summary>
/// Frees the WAL's old files from entries that no checkpoint can cover, because their partition has no leader to commit them, or their
/// replica has stopped. It carries them to the end of the WAL (docs/decisions/checkpoints.md). Only the maintenance thread uses this,
/// except for the completions.
/// </summary>
/// <remarks>A partition that is left out comes back by itself, because each new file of the WAL asks it for another checkpoint.</remarks>
/// <param name="wake">Makes the maintenance thread run.</param>
internal sealed class StuckEntries(StorageOptions options, Wal wal, DiskSpace space, Action wake)
{
    private readonly LogLimiter _warnings = new(TimeProvider.System, TimeSpan.FromMinutes(1));

    // Copies make other entries old. So each new file pays only for copies of a quarter of its size, and copies alone soon end.
    private readonly long _budgetPerFile = options.WalFileBytes / 4;
    private readonly long _budgetMax = Math.Max(options.WalMaxBytes, options.WalFileBytes) / 2;
    private readonly Queue<(PartitionId Id, long Generation)> _waiting = new();
    private readonly HashSet<PartitionId> _waitingIds = [];
    private readonly Dictionary<PartitionId, Action<Exception?>?> _requested = []; // The waiting partitions whose replica has stopped.
    private long _budget; // May become negative, so that a large partition gets its turn, too.
    private long _paidGeneration;
    private int _writing;
    private bool _wasFull;

    /// <summary>Raised with the reason if entries stay in their old files and no caller hears of it, at most once a minute.</summary>
    public event Action<string>? Skipped;

    /// <summary>True once any entries were carried.</summary>
    public bool HasCarried { get; private set; }

    public void OnCheckpointed(StoredCheckpoint stored)
    {
        // Entries in later files may only have been too new for this checkpoint.
        long generation = stored.WalEnd.Generation - 1;
        if (wal.StuckBytesOf(stored.Group, generation) > 0 && _waitingIds.Add(stored.Group)) _waiting.Enqueue((stored.Group, generation));
    }

    /// <summary>See <see cref="NodeStorage.CarryOver"/>.</summary>
    public void Request(PartitionId id, Action<Exception?>? done)
    {
        if (wal.IsPurging)
        {
            Carry(id, done); // An erasure has a deadline, and an idle WAL earns no budget.
            return;
        }

        _requested[id] = _requested.GetValueOrDefault(id) + done;
        if (_waitingIds.Add(id)) _waiting.Enqueue((id, wal.End.Generation));
    }

    /// <summary>Refuses the waiting requests, because the storage is stopping.</summary>
    public void Stop()
    {
        foreach (Action<Exception?>? done in _requested.Values) done?.Invoke(new ObjectDisposedException(nameof(NodeStorage)));
        _requested.Clear();
    }

    /// <summary>Starts about one write's worth of copies, because they wait in memory. Returns false if it did nothing.</summary>
    public bool CarryNext()
    {
        if (_waiting.Count == 0 || Volatile.Read(ref _writing) > 0) return false;
        long generation = wal.End.Generation;
        _budget = Math.Min(_budgetMax, _budget + ((generation - _paidGeneration) * _budgetPerFile));
        _paidGeneration = generation;
        long started = 0;
        if (_requested.Count > 0) RefillOnFullDisk();
        while (_budget > 0 && started < options.WalWriteBytes && _waiting.TryDequeue(out (PartitionId Id, long Generation) next))
        {
            _waitingIds.Remove(next.Id);
            if (!_requested.Remove(next.Id, out Action<Exception?>? done) && !ShouldCarry(next.Id, next.Generation, started)) continue;
            long bytes = Carry(next.Id, done);
            started += bytes;
            _budget -= WalFormat.AlignToBlock(bytes);
        }

        return started > 0;
    }

    /// <summary>A full disk gets no new files, while a stopped replica may keep the old ones. So a shortage brings a budget.</summary>
    private void RefillOnFullDisk()
    {
        bool isFull = space.FreeBytes <= options.ReserveBytes;
        if (isFull && !_wasFull) _budget = _budgetMax;
        _wasFull = isFull;
    }

    /// <summary>Uncommitted entries leave the disk's reserve alone: their next leader frees them without a copy.</summary>
    private bool ShouldCarry(PartitionId id, long generation, long startedBytes)
    {
        long bytes = wal.StuckBytesOf(id, generation);
        if (bytes == 0) return false;
        if (space.FreeBytes - startedBytes - bytes > options.ReserveBytes) return true;
        Warn($"a copy of {bytes} bytes of partition {id} would use the disk's reserve "
            + $"(chronik.storage.reserve-bytes = {options.ReserveBytes})");
        return false;
    }

    /// <summary>Returns the bytes that are being copied; 0 if the entries are changing, too large or unreadable.</summary>
    private long Carry(PartitionId id, Action<Exception?>? done)
    {
        try
        {
            long bytes = wal.CarryOver(id, new Completion(this, done));
            Interlocked.Increment(ref _writing);
            return Math.Max(1, bytes); // A vote without entries takes a block, too.
        }
        catch (StorageException refusal)
        {
            if (done is null) Warn(refusal.Message);
            else done(refusal);
            return 0;
        }
    }

    private void Warn(string reason)
    {
        if (_warnings.Allows()) Skipped?.Invoke(reason);
    }

    private void OnWritten(Exception? failure)
    {
        HasCarried |= failure is null;
        Interlocked.Decrement(ref _writing);
        wake();
    }

    private sealed class Completion(StuckEntries owner, Action<Exception?>? done) : IWalCompletion
    {
        public void Completed(WalWrite write, Exception? failure)
        {
            done?.Invoke(failure);
            owner.OnWritten(failure);
        }
    }
}
