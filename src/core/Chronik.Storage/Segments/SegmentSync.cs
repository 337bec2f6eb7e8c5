namespace Chronik.Storage;

/// <summary>Syncs a segment's file for checkpoints and direct writes, and knows which placed batches are durable. Thread-safe.</summary>
/// <remarks>
/// A placed batch was written to the segment before its commit. In a direct write, the WAL only refers to such a batch, so the batch must
/// be durable first. Linux reports lost bytes to only one sync of a handle. So syncs run one at a time, and each sync after a failure
/// fails, too. Each <see cref="StorageFault"/> here is a planted fault.
/// </remarks>
internal sealed class SegmentSync(Segment segment)
{
    private readonly Lock _lock = new();
    private IOException? _failure;
    private long _syncedTo;
    private volatile bool _isNameDurable;

    public bool IsDurableTo(long position) => _isNameDurable && position <= Volatile.Read(ref _syncedTo);

    public void SyncContent(StorageFault fault = StorageFault.None)
    {
        IDiskFile file = segment.Log;
        lock (_lock)
        {
            if (_failure is not null) throw new IOException(_failure.Message, _failure);
            long placedTo = segment.PlacedTo; // Batches that are placed from now on need the next sync.
            if (fault != StorageFault.SyncWithoutTail) segment.Tail?.Flush();
            try
            {
                if (fault != StorageFault.ReferBeforeSync) file.Sync();
            }
            catch (IOException) when (fault == StorageFault.IgnoreFailedSync)
            {
                file.Sync();
            }
            catch (IOException failure)
            {
                _failure = failure;
                throw;
            }

            Volatile.Write(ref _syncedTo, fault == StorageFault.ReadSyncEndLate ? segment.PlacedTo : placedTo);
        }
    }

    /// <summary>Makes the file's name durable, and that of its folder.</summary>
    public void SyncName(IDisk disk, StorageFault fault)
    {
        if (!_isNameDurable && fault != StorageFault.ReferBeforeName)
        {
            string folder = Path.GetDirectoryName(segment.LogPath)!;
            disk.SyncDirectory(folder);
            disk.SyncDirectory(Path.GetDirectoryName(folder)!);
        }

        _isNameDurable = true;
    }
}
