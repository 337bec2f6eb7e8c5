using Chronik.Model;
using Chronik.ObjectStore;

namespace Chronik.Broker.Backup;

/// <summary>
/// Empty objects that the controller writes at intervals. They keep a restore from taking the store of a running cluster. Their timestamps
/// also tell every node the store's time, so that no node's own clock decides about a deletion. Thread-safe.
/// </summary>
internal sealed class StoreHeartbeat(IObjectStore store, StoreOwnership ownership, TimeProvider time, TimeSpan interval)
{
    public const int WatchedIntervals = 3; // An election or a slow request may delay a heartbeat.
    private const int PollsInInterval = 5;
    private const int HeartbeatsPerCleaning = 30;
    private const long Never = long.MinValue;

    private long _writtenAt = Never;
    private long _heartbeatCount;
    private long _cleanAfterCount;
    private volatile StoreTime? _lastStoreTime;

    public bool IsDue
    {
        get
        {
            long writtenAt = Volatile.Read(ref _writtenAt);
            return writtenAt == Never || time.GetElapsedTime(writtenAt) >= interval;
        }
    }

    /// <summary>True if the store has just taken a heartbeat of this node.</summary>
    /// <param name="delay">How long it may take until a heartbeat that is due is begun.</param>
    public bool IsRecent(TimeSpan delay) => Volatile.Read(ref _writtenAt) is var writtenAt and not Never
        && time.GetElapsedTime(writtenAt) < WatchedIntervals * (interval + delay);

    public bool IsCleaningDue => Volatile.Read(ref _heartbeatCount) > Volatile.Read(ref _cleanAfterCount);

    /// <summary>
    /// True if the cluster that owns the store writes a new heartbeat within <see cref="WatchedIntervals"/> intervals. False at once if it
    /// has never written a heartbeat, as below level 6.
    /// </summary>
    public static async Task<bool> IsOwnerAliveAsync(
        IObjectStore store, int owner, TimeProvider time, TimeSpan interval, CancellationToken cancellation)
    {
        HashSet<string> known = [.. Keys()];
        for (int poll = 0; known.Count > 0 && poll < WatchedIntervals * PollsInInterval; poll++)
        {
            await Task.Delay(interval / PollsInInterval, time, cancellation).ConfigureAwait(false);
            if (!known.IsSupersetOf(Keys())) return true;
        }

        return false;

        IEnumerable<string> Keys() => store.List(StoreKeys.HeartbeatsOf(owner), cancellation).Select(found => found.Key);
    }

    /// <param name="epoch">The controller's.</param>
    public void Write(LeaderEpoch epoch, CancellationToken cancellation)
    {
        string key = StoreKeys.Heartbeat(ownership.Number, epoch, Interlocked.Increment(ref _heartbeatCount));
        store.TryCreate(key, ReadOnlyMemory<byte>.Empty, cancellation);
        Volatile.Write(ref _writtenAt, time.GetTimestamp());
    }

    /// <summary>Deletes all heartbeats but the newest.</summary>
    public void Clean(CancellationToken cancellation)
    {
        List<string> older =
            [.. store.List(StoreKeys.HeartbeatsOf(ownership.Number), cancellation).Select(found => found.Key).SkipLast(1)];
        if (older.Count > 0) store.Delete(older, cancellation);
        Volatile.Write(ref _cleanAfterCount, Volatile.Read(ref _heartbeatCount) + HeartbeatsPerCleaning);
    }

    /// <summary>A time that the store's clock has reached; null before the first heartbeat.</summary>
    public static DateTimeOffset? ReadStoreTime(IObjectStore store, int owner, CancellationToken cancellation) =>
        store.List(StoreKeys.HeartbeatsOf(owner), cancellation).Max(found => (DateTimeOffset?)found.Written);

    /// <summary>The same, with at most about one request in each interval.</summary>
    public DateTimeOffset? ReadStoreTime(CancellationToken cancellation)
    {
        if (_lastStoreTime is { } known && time.GetElapsedTime(known.ReadAt) < interval) return known.Time;
        StoreTime read = new(time.GetTimestamp(), ReadStoreTime(store, ownership.Number, cancellation));
        _lastStoreTime = read;
        return read.Time;
    }

    private sealed record StoreTime(long ReadAt, DateTimeOffset? Time);
}
