using Chronik.ObjectStore;

namespace Chronik.Broker.Remote;

/// <summary>
/// Makes sure that only one cluster uses a store. Each owner has a number and an object with its cluster id, which is written once. The
/// highest number is the current owner. A cluster that finds a higher number has been replaced: it stops writing and deleting.
/// </summary>
internal sealed class StoreOwnership(IObjectStore store, Func<string> clusterId)
{
    private StoredOwner? _owner;

    /// <summary>The number of the latest known owner; 0 before the first read.</summary>
    public int Number { get; private set; }

    /// <summary>The restore plan of this cluster; null when it is not the owner, or was not restored.</summary>
    public RestorePlan? Plan => _owner?.ClusterId == clusterId() ? _owner.Restores : null;

    public string OwnerId => _owner?.ClusterId ?? "";

    /// <summary>True when the store belongs to this cluster. An empty store gets this cluster as its first owner.</summary>
    public bool Confirm(CancellationToken cancellation)
    {
        if (Number == 0)
        {
            int latest = StoreKeys.LatestOwner(store, cancellation);
            StoredOwner first = new() { ClusterId = clusterId() };
            if (latest == 0) store.TryCreate(StoreKeys.Owner(1), StoredJson.ToBytes(first), cancellation);
            TryReadOwner(Math.Max(1, latest), cancellation);
        }

        while (TryReadOwner(Number + 1, cancellation))
        {
        }

        return _owner?.ClusterId == clusterId();
    }

    private bool TryReadOwner(int number, CancellationToken cancellation)
    {
        string key = StoreKeys.Owner(number);
        if (store.Read(key, cancellation) is not { } bytes) return false;
        _owner = StoredJson.ReadOwner(key, bytes);
        Number = number;
        return true;
    }
}
