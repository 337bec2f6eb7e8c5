namespace Chronik.Storage;

/// <summary>Measures free disk space, and decides whether it is enough. Thread-safe.</summary>
/// <param name="ballastWanted">Called when the ballast should be created.</param>
/// <remarks>
/// The reserve is the free space that clients may not fill. The ballast is a file that the node creates when the disk is nearly full, and
/// deletes to gain space when the disk is full.
/// </remarks>
internal sealed class DiskSpace(
    StorageOptions options, IDisk disk, TimeProvider time, Ballast ballast, FailureLatch latch, Action ballastWanted)
{
    private const int NearlyFullFactor = 16; // The disk is nearly full when less than this many times the reserve is free.

    // A fast disk can fill the whole reserve within a second.
    private static readonly TimeSpan DefaultAge = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan NearlyFullAge = TimeSpan.FromMilliseconds(50);

    private long _freeBytes;
    private long _freeBytesAt;
    private long _totalBytes = -1;
    private bool _isMeasuring;
    private bool _isFull;

    /// <summary>See <see cref="NodeStorage.RoomChanged"/>.</summary>
    public event Action<bool>? RoomChanged;

    /// <summary>At most 1 s old; at most 50 ms when the disk is nearly full. A new measurement may ask for the ballast.</summary>
    public long FreeBytes
    {
        get
        {
            long now = time.GetTimestamp();
            long at = Volatile.Read(ref _freeBytesAt);
            long free = Volatile.Read(ref _freeBytes);
            TimeSpan maxAge = free < NearlyFullFactor * options.ReserveBytes ? NearlyFullAge : DefaultAge;
            if (at != 0 && time.GetElapsedTime(at, now) < maxAge) return free;
            if (Interlocked.Exchange(ref _isMeasuring, true) && at != 0) return free; // A file system that hangs keeps only one thread.
            free = Measure(disk.FreeBytes) ?? free;
            Volatile.Write(ref _freeBytes, free);
            Volatile.Write(ref _freeBytesAt, now); // Last, so that no thread uses the initial value of _freeBytes.
            Volatile.Write(ref _isMeasuring, false);
            if (WantsBallast(free)) ballastWanted();
            return free;
        }
    }

    /// <summary>The last measurement, without asking the disk. Before the first one, the disk counts as empty.</summary>
    public long LastFreeBytes => Volatile.Read(ref _freeBytesAt) == 0 ? long.MaxValue : Volatile.Read(ref _freeBytes);

    /// <summary>The size of the disk as of the last <see cref="InspectFolder"/>; -1 if it cannot be measured.</summary>
    public long TotalBytes => Volatile.Read(ref _totalBytes) is >= 0 and var known ? known : MeasureTotalBytes();

    /// <summary>True if more than the reserve is free. Raises <see cref="RoomChanged"/> when the answer changes.</summary>
    public bool HasRoom
    {
        get
        {
            bool isFull = FreeBytes <= options.ReserveBytes;

            // The read avoids an interlocked operation in the usual case. The exchange lets only one thread report a change.
            bool hasChanged = Volatile.Read(ref _isFull) != isFull && Interlocked.Exchange(ref _isFull, isFull) != isFull;
            if (hasChanged) RoomChanged?.Invoke(!isFull);
            return !isFull;
        }
    }

    /// <summary>The bytes that followers on this node may still write. They may use half of the reserve; deletions need the rest.</summary>
    public long RoomToFollow => Math.Max(0, FreeBytes - (options.ReserveBytes / 2));

    /// <summary>Measures the disk again, also on an idle node, and fails the storage if its folder is gone.</summary>
    public void InspectFolder()
    {
        FailIfFolderIsGone();
        MeasureTotalBytes();
        _ = HasRoom;
    }

    /// <summary>Creates the ballast if it is missing and the disk is filling up.</summary>
    public void MakeBallast()
    {
        if (WantsBallast(FreeBytes)) ballast.Make();
    }

    private long MeasureTotalBytes()
    {
        if (Measure(disk.TotalBytes) is { } total) Volatile.Write(ref _totalBytes, total);
        return Volatile.Read(ref _totalBytes);
    }

    private long? Measure(Func<string, long> bytesOf)
    {
        try
        {
            return bytesOf(options.DataDirectory);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            FailIfFolderIsGone();
            return null;
        }
    }

    /// <summary>Open files would still take writes, but no start would find them. A mount point may have lost only its content.</summary>
    private void FailIfFolderIsGone()
    {
        string wal = Path.Combine(options.DataDirectory, DataDirectory.WalName);
        if (disk.DirectoryExists(wal)) return;
        try
        {
            // DirectoryExists is false after any error, such as one of a file server. Only an exception tells the cause.
            disk.Open(Path.Combine(wal, "absent"), DiskOpen.Read).Dispose();
        }
        catch (DirectoryNotFoundException)
        {
            latch.Fail(new StorageException($"the data folder {options.DataDirectory} is gone: {wal} does not exist"));
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            // The folder may be there. The next inspection looks again.
        }
    }

    // Twice the ballast: after the file is written, as much again must be free above the reserve.
    private bool WantsBallast(long free) => free < NearlyFullFactor * options.ReserveBytes
        && free > options.ReserveBytes + (2L * options.BallastBytes) && ballast.IsMissing;
}
