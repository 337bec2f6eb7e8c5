using Chronik.ObjectStore;

namespace Chronik.Broker.Backup;

/// <summary>The cluster that has used a store last. A restore and a take-over both replace it here.</summary>
/// <param name="Next">The number of its successor: Number + 1, unless the object that has closed the store has that number.</param>
internal sealed record LastOwner(IObjectStore Store, int Number, StoredOwner Owner, int Next)
{
    /// <exception cref="ObjectStoreException">The store is empty, or does not answer.</exception>
    public static LastOwner Of(IObjectStore store, CancellationToken cancellation)
    {
        int latest = StoreKeys.LatestOwner(store, cancellation);
        for (int number = latest; number > 0; number--)
            if (StoredOwner.Read(store, number, cancellation) is { Closed: null } owner) return new(store, number, owner, latest + 1);
        throw new ObjectStoreException($"{store.Name} has no backup: there is nothing to restore. Is its path or prefix complete?");
    }

    /// <summary>The plan is in the store before any partition serves. So a later restore skips the numbers that this one uses.</summary>
    /// <exception cref="ObjectStoreException">Another cluster was faster.</exception>
    public void Replace(string clusterId, int level, RestorePlan? plan, CancellationToken cancellation)
    {
        int format = StoredJson.FormatAt(level);
        if (new StoredOwner { Format = format, ClusterId = clusterId, Restores = plan }.TryWrite(Store, Next, cancellation)) return;
        // After a take-over, a node and the operator may both do this.
        if (plan is { IsTakeOver: true } && StoredOwner.Read(Store, Next, cancellation)?.ClusterId == clusterId) return;
        throw new ObjectStoreException($"another cluster has just taken {Store.Name}; nothing was done");
    }

    public void ReplaceAfterTakeOver(string clusterId, int level, int requests, CancellationToken cancellation) =>
        Replace(clusterId, level, new RestorePlanner(Store, Number, requests, cancellation).PlanTakeOver(), cancellation);
}
