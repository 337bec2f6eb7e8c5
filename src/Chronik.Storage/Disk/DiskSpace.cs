namespace Chronik.Storage;

/// <summary>Measures free disk space, and decides whether it is enough. Thread-safe.</summary>
/// <param name="ballastWanted">Called when the ballast should be created.</param>
internal sealed class DiskSpace(StorageOptions options, IDisk disk, TimeProvider time, Ballast ballast, Action ballastWanted)
{
    private const int NearlyFull = 16; // Times the reserve.

    // A fast disk can fill the whole reserve within a second.
    private static readonly TimeSpan DefaultAge = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan NearlyFullAge = TimeSpan.FromMilliseconds(50);

    private long _freeBytes;
    private long _freeBytesAt;
    private bool _isFull;

    /// <summary>See <see cref="NodeStorage.RoomChanged"/>.</summary>
    public event Action<bool>? RoomChanged;

    /// <summary>At most 1 s old; at most 50 ms when the disk is nearly full.</summary>
    public long FreeBytes
    {
        get
        {
            long now = time.GetTimestamp();
            long at = Volatile.Read(ref _freeBytesAt);
            long free = Volatile.Read(ref _freeBytes);
            TimeSpan age = free < NearlyFull * options.ReserveBytes ? NearlyFullAge : DefaultAge;
            if (at != 0 && time.GetElapsedTime(at, now) < age) return free;
            free = disk.FreeBytes(options.DataDirectory);
            Volatile.Write(ref _freeBytes, free);
            Volatile.Write(ref _freeBytesAt, now); // Last, so that no thread uses the initial value of _freeBytes.
            if (WantsBallast(free)) ballastWanted();
            return free;
        }
    }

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

    /// <summary>See <see cref="NodeStorage.RoomToFollow"/>.</summary>
    public long RoomToFollow => Math.Max(0, FreeBytes - (options.ReserveBytes / 2));

    /// <summary>Creates the ballast if it is missing and the disk is filling up.</summary>
    public void MakeBallast()
    {
        if (WantsBallast(FreeBytes)) ballast.Make();
    }

    private bool WantsBallast(long free) => free < NearlyFull * options.ReserveBytes
        && free > options.ReserveBytes + (2L * options.BallastBytes) && ballast.IsMissing;
}
