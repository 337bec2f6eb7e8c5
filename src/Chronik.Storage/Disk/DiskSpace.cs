namespace Chronik.Storage;

/// <summary>Measures free disk space, and decides whether it is enough. Thread-safe.</summary>
/// <param name="ballastWanted">Called when the ballast should be created.</param>
/// <remarks>
/// The reserve is the free space that clients may not fill. The ballast is a file that the node creates when the disk is nearly full, and
/// deletes to gain space when the disk is full.
/// </remarks>
internal sealed class DiskSpace(StorageOptions options, IDisk disk, TimeProvider time, Ballast ballast, Action ballastWanted)
{
    private const int NearlyFullFactor = 16; // The disk is nearly full when less than this many times the reserve is free.

    // A fast disk can fill the whole reserve within a second.
    private static readonly TimeSpan DefaultAge = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan NearlyFullAge = TimeSpan.FromMilliseconds(50);

    private long _freeBytes;
    private long _freeBytesAt;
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
            free = disk.FreeBytes(options.DataDirectory);
            Volatile.Write(ref _freeBytes, free);
            Volatile.Write(ref _freeBytesAt, now); // Last, so that no thread uses the initial value of _freeBytes.
            if (WantsBallast(free)) ballastWanted();
            return free;
        }
    }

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

    /// <summary>Creates the ballast if it is missing and the disk is filling up.</summary>
    public void MakeBallast()
    {
        if (WantsBallast(FreeBytes)) ballast.Make();
    }

    // Twice the ballast: after the file is written, as much again must be free above the reserve.
    private bool WantsBallast(long free) => free < NearlyFullFactor * options.ReserveBytes
        && free > options.ReserveBytes + (2L * options.BallastBytes) && ballast.IsMissing;
}
