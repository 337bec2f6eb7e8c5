using Chronik.Model;
using Chronik.ObjectStore;

namespace Chronik.Broker.Remote;

/// <summary>
/// Empty objects that the controller writes at intervals. They keep a restore from taking the store of a running cluster. Their timestamps
/// also tell every node the store's time, so that no node's own clock decides about a deletion.
/// </summary>
internal sealed class StoreHeartbeat(IObjectStore store, StoreOwnership ownership, TimeProvider time, TimeSpan interval)
{
    public const int WatchedIntervals = 3; // An election or a slow request may delay a sign.
    private const int LooksInInterval = 5;
    private const int DeletedTogether = 30;

    private long? _writtenAt;
    private long _count;
    private long _cleanAt; // Old signs are deleted when the count passes it.
    private (long At, DateTimeOffset? Time)? _read;

    public bool IsDue => _writtenAt is not { } at || time.GetElapsedTime(at) >= interval;

    public bool IsCleaningDue => _count > _cleanAt;

    /// <summary>Watches the store for some intervals. False at once if the owner has never written a sign, as below level 6.</summary>
    public static async Task<bool> IsOwnerAliveAsync(
        IObjectStore store, int owner, TimeProvider time, TimeSpan interval, CancellationToken cancellation)
    {
        HashSet<string> known = [.. Keys()];
        for (int look = 0; known.Count > 0 && look < WatchedIntervals * LooksInInterval; look++)
        {
            await Task.Delay(interval / LooksInInterval, time, cancellation).ConfigureAwait(false);
            if (!known.IsSupersetOf(Keys())) return true;
        }

        return false;

        IEnumerable<string> Keys() => store.List(StoreKeys.HeartbeatsOf(owner), cancellation).Select(found => found.Key);
    }

    /// <param name="epoch">The controller's.</param>
    public void Write(LeaderEpoch epoch, CancellationToken cancellation)
    {
        store.TryCreate(StoreKeys.Heartbeat(ownership.Number, epoch, ++_count), ReadOnlyMemory<byte>.Empty, cancellation);
        _writtenAt = time.GetTimestamp();
    }

    /// <summary>Deletes all signs but the newest.</summary>
    public void Clean(CancellationToken cancellation)
    {
        List<string> older = [.. List(cancellation).Select(found => found.Key).SkipLast(1)];
        if (older.Count > 0) store.Delete(older, cancellation);
        _cleanAt = _count + DeletedTogether;
    }

    /// <summary>A time that the store's clock has reached; null before the first sign.</summary>
    public DateTimeOffset? ReadStoreTime(CancellationToken cancellation)
    {
        if (_read is not { } read || time.GetElapsedTime(read.At) >= interval)
            _read = read = (time.GetTimestamp(), List(cancellation).Max(found => (DateTimeOffset?)found.Written));
        return read.Time;
    }

    private IEnumerable<StoredObject> List(CancellationToken cancellation) => store.List(StoreKeys.HeartbeatsOf(ownership.Number), cancellation);
}
