using Chronik.ObjectStore;

namespace Chronik.Broker.Backup;

/// <summary>
/// The last cluster that has owned a store. Each owner has a numbered object in the store. A restore or a take-over replaces the owner by
/// writing the next object.
/// </summary>
/// <param name="Next">
/// The first free number. It is Number + 1, unless the owner has closed the store: the object that says so takes a number, too.
/// </param>
internal sealed record LastOwner(IObjectStore Store, int Number, StoredOwner Owner, int Next)
{
    /// <exception cref="ObjectStoreException">The store is empty, or does not answer.</exception>
    public static LastOwner ReadFrom(IObjectStore store, CancellationToken cancellation)
    {
        int latest = StoreKeys.LatestOwner(store, cancellation);
        for (int number = latest; number > 0; number--)
            if (StoredOwner.Read(store, number, cancellation) is { Closed: null } owner) return new(store, number, owner, latest + 1);
        throw new ObjectStoreException($"{store.Name} has no backup: there is nothing to restore. Is its path or prefix complete?");
    }

    /// <summary>
    /// Makes a cluster the owner. Its plan is stored before any partition serves clients, so that a later restore can skip the offsets,
    /// epochs and producer ids that this cluster uses.
    /// </summary>
    /// <exception cref="ObjectStoreException">Another cluster was faster.</exception>
    public void Replace(string clusterId, RestorePlan? plan, CancellationToken cancellation)
    {
        StoredOwner owner = new() { Format = StoredJson.FormatWithJoins, ClusterId = clusterId, Restores = plan };
        if (owner.TryWrite(Store, Next, cancellation)) return;
        // After a take-over, a node and the operator may both write the object for the same cluster.
        if (plan is { IsTakeOver: true } && StoredOwner.Read(Store, Next, cancellation)?.ClusterId == clusterId) return;
        throw new ObjectStoreException($"another cluster has just taken {Store.Name}; nothing was done");
    }

    public void ReplaceAfterTakeOver(string clusterId, SurvivorLogs logs, int requests, CancellationToken cancellation) =>
        Replace(clusterId, new RestorePlanner(Store, Number, requests, cancellation).PlanTakeOver(logs.RangesOf), cancellation);
}
