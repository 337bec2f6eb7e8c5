using Chronik.Model;

namespace Chronik.Storage;

/// <summary>
/// Frees the WAL's old files from entries that no checkpoint can cover, as when their partition has no leader to commit them: it carries
/// them to the end of the WAL (docs/decisions/checkpoints.md). Only the maintenance thread uses this, except for the completions.
/// </summary>
/// <remarks>A partition that is left out comes back by itself, because each new file of the WAL asks it for another checkpoint.</remarks>
/// <param name="wake">Makes the maintenance thread run.</param>
internal sealed class StuckEntries(StorageOptions options, Wal wal, DiskSpace space, Action wake) : IWalCompletion
{
    // Copies make other entries old. So each new file pays only for copies of a quarter of its size, and copies alone soon end.
    private readonly long _budgetPerFile = options.WalFileBytes / 4;
    private readonly long _budgetMax = Math.Max(options.WalMaxBytes, options.WalFileBytes) / 2;
    private readonly Queue<(PartitionId Id, long Generation)> _waiting = new();
    private readonly HashSet<PartitionId> _waitingIds = [];
    private long _budget; // May become negative, so that a large partition gets its turn, too.
    private long _paidGeneration;
    private int _writing;

    /// <summary>True once any entries were carried.</summary>
    public bool HasCarried { get; private set; }

    public void OnCheckpointed(StoredCheckpoint stored)
    {
        // Entries in later files may only have been too new for this checkpoint.
        long generation = stored.WalEnd.Generation - 1;
        if (wal.StuckBytesOf(stored.Group, generation) > 0 && _waitingIds.Add(stored.Group)) _waiting.Enqueue((stored.Group, generation));
    }

    /// <summary>Starts about one write's worth of copies, because they wait in memory. Returns false if it did nothing.</summary>
    public bool CarryNext()
    {
        if (_waiting.Count == 0 || Volatile.Read(ref _writing) > 0) return false;
        long generation = wal.End.Generation;
        _budget = Math.Min(_budgetMax, _budget + ((generation - _paidGeneration) * _budgetPerFile));
        _paidGeneration = generation;
        long started = 0;
        while (_budget > 0 && started < options.WalWriteBytes && _waiting.TryDequeue(out (PartitionId Id, long Generation) next))
        {
            _waitingIds.Remove(next.Id);
            long bytes = wal.StuckBytesOf(next.Id, next.Generation);
            if (bytes == 0 || space.FreeBytes - started - bytes <= options.ReserveBytes || !TryCarry(next.Id)) continue;
            started += bytes;
            _budget -= WalFormat.AlignToBlock(bytes);
        }

        return started > 0;
    }

    public void Completed(WalWrite write, Exception? failure)
    {
        HasCarried |= failure is null;
        Interlocked.Decrement(ref _writing);
        wake();
    }

    private bool TryCarry(PartitionId id)
    {
        try
        {
            wal.CarryOver(id, this);
            Interlocked.Increment(ref _writing);
            return true;
        }
        catch (StorageException)
        {
            return false; // The entries are changing, too large or unreadable. Their replica reports damage when it reads them.
        }
    }
}
