using Chronik.Model;
using Chronik.ObjectStore;
using Chronik.Replication;

namespace Chronik.Broker.Remote;

/// <summary>
/// Makes sure that only one cluster uses a store. Each owner has a number and an object with its cluster id, which is written once. The
/// highest number is the current owner. A cluster that finds a higher number has been replaced: it stops writing and deleting.
/// </summary>
internal sealed class StoreOwnership(IObjectStore store, Func<string> clusterId, Func<int> level)
{
    private StoredOwner? _owner;

    /// <summary>The number of the latest known owner; 0 before the first read.</summary>
    public int Number { get; private set; }

    /// <summary>As of the last request.</summary>
    public bool IsOwner => _owner?.ClusterId == clusterId();

    /// <summary>The restore plan of this cluster; null when it is not the owner, or was not restored.</summary>
    public RestorePlan? Plan => IsOwner ? _owner!.Restores : null;

    public string Refusal => RefusalOf(store, _owner);

    /// <summary>Why this cluster copies nothing, and what the operator can do.</summary>
    public static string RefusalOf(IObjectStore store, StoredOwner? owner) => owner?.Closed is { } cause
        ? $"{store.Name} is closed, because {cause}: a broker was started from an old copy of its folder. This cluster copies nothing "
            + "there. To get the newer records, run 'chronik cluster restore' in a new cluster. To go on without them, run 'chronik "
            + "take-over', or set chronik.remote.store to another store."
        : $"{store.Name} belongs to cluster {owner?.ClusterId}, so this cluster copies nothing there. If that "
            + "cluster is lost, run 'chronik cluster restore'. Otherwise set chronik.remote.store to another store.";

    /// <summary>The objects of former clusters have at most this epoch.</summary>
    public int FormerEpochOf(PartitionId id, PartitionView view) => Math.Max(view.Config.RestoredEpoch, Plan?.FormerEpochOf(id) ?? 0);

    /// <summary>True when the store belongs to this cluster. An empty store gets this cluster as its first owner.</summary>
    public bool Confirm(CancellationToken cancellation)
    {
        if (Number == 0)
        {
            int latest = StoreKeys.LatestOwner(store, cancellation);
            int format = level() >= FeatureLevel.Verifiable ? StoredJson.FormatWithChecksum : StoredJson.Format;
            if (latest == 0) new StoredOwner { Format = format, ClusterId = clusterId() }.TryWrite(store, 1, cancellation);
            TryReadOwner(Math.Max(1, latest), cancellation);
        }

        while (TryReadOwner(Number + 1, cancellation))
        {
        }

        return IsOwner;
    }

    /// <summary>Writes this cluster's object again if it is gone, unless another cluster has found the store empty meanwhile.</summary>
    public void Check(CancellationToken cancellation)
    {
        if (Number == 0) return;
        // A cluster that finds the store empty takes the first number. The later objects have plans, which can be large.
        if (Number == 1 ? TryReadOwner(1, cancellation) : store.Exists(StoreKeys.Owner(Number), cancellation)) return;
        bool isFree = StoreKeys.LatestOwner(store, cancellation) == 0 || store.List(StoreKeys.ClustersOf(Number), cancellation).Any();
        if (!IsOwner || !isFree || !_owner!.TryWrite(store, Number, cancellation)) (Number, _owner) = (0, null);
    }

    /// <summary>Makes all nodes of this cluster leave the store as it is. A restore or a take-over can still take it.</summary>
    public void Close(string cause, CancellationToken cancellation)
    {
        new StoredOwner { Format = StoredJson.FormatAt(level()), ClusterId = "", Closed = cause }
            .TryWrite(store, Number + 1, cancellation);
        Confirm(cancellation);
    }

    private bool TryReadOwner(int number, CancellationToken cancellation)
    {
        if (StoredOwner.Read(store, number, cancellation) is not { } owner) return false;
        (_owner, Number) = (owner, number);
        return true;
    }
}
