using Chronik.Model;
using Chronik.ObjectStore;
using Chronik.Replication;

namespace Chronik.Broker.Backup;

/// <summary>
/// Makes sure that only one cluster uses a store. Each owner has a number and an object with its cluster id, which is written once. The
/// highest number is the current owner. A cluster that finds a higher number has been replaced: it stops writing and deleting.
/// Thread-safe.
/// </summary>
internal sealed class StoreOwnership(IObjectStore store, Func<string> clusterId)
{
    private readonly Lock _lock = new();
    private volatile NumberedOwner? _latest;
    private volatile NumberedOwner? _own; // Kept when this cluster is replaced, so that running jobs never use the new owner's number.

    /// <summary>This cluster's number among the owners; 0 if it has never owned the store.</summary>
    public int Number => _own?.Number ?? 0;

    /// <summary>True if this cluster was the owner when the store was last read.</summary>
    public bool IsOwner => _latest?.Owner.ClusterId == clusterId();

    /// <summary>The restore plan of this cluster; null if it was not restored, or has never owned the store.</summary>
    public RestorePlan? Plan => _own?.Owner.Restores;

    public string Refusal => RefusalOf(store, _latest?.Owner);

    /// <summary>Why this cluster copies nothing, and what the operator can do.</summary>
    public static string RefusalOf(IObjectStore store, StoredOwner? owner) => owner?.Closed is { } cause
        ? $"{store.Name} is closed, because {cause}: a broker was started from an old copy of its folder. This cluster copies nothing "
            + "there. To get the newer records, run 'chronik cluster restore' in a new cluster. To go on without them, run 'chronik "
            + "take-over', or set chronik.remote.store to another store."
        : $"{store.Name} belongs to cluster {owner?.ClusterId}, so this cluster copies nothing there. If that "
            + "cluster is lost, run 'chronik cluster restore'. Otherwise set chronik.remote.store to another store.";

    /// <summary>The highest leader epoch that the partition's objects from earlier owners of the store can have.</summary>
    public int FormerEpochOf(PartitionId id, PartitionView view) => Math.Max(view.Config.RestoredEpoch, Plan?.FormerEpochOf(id) ?? 0);

    /// <summary>True when the store belongs to this cluster. An empty store gets this cluster as its first owner.</summary>
    public bool Confirm(CancellationToken cancellation)
    {
        if (_latest is null) ReadLatestOrClaimEmpty(cancellation);
        while (_latest is { } latest && TryRead(latest.Number + 1, cancellation) is { } next)
            SetLatest(next, mayGoBack: false);
        return IsOwner;
    }

    /// <summary>Writes this cluster's object again if it is gone, unless another cluster has found the store empty meanwhile.</summary>
    public void RepairOwnerObject(CancellationToken cancellation)
    {
        if (_latest is not (int number, StoredOwner owner)) return;
        // Object 1 is read, because another cluster that found the store empty may have written it. For a later object it is enough that it
        // exists; it holds a restore plan, which can be large.
        if (number == 1 && TryRead(1, cancellation) is { } first)
        {
            SetLatest(first, mayGoBack: false);
            return;
        }

        if (number > 1 && store.Exists(StoreKeys.Owner(number), cancellation)) return;
        bool isEmptyOrHasOwnersData =
            StoreKeys.LatestOwner(store, cancellation) == 0 || store.List(StoreKeys.ClustersOf(number), cancellation).Any();
        bool isWrittenAgain = IsOwner && isEmptyOrHasOwnersData && owner.TryWrite(store, number, cancellation);
        if (!isWrittenAgain) ReadLatestOrClaimEmpty(cancellation);
    }

    /// <summary>
    /// Writes a next owner without a cluster id, so that all nodes of this cluster stop writing and deleting. A restore or a take-over can
    /// still take the store.
    /// </summary>
    public void CloseStore(string cause, CancellationToken cancellation)
    {
        new StoredOwner { Format = StoredJson.FormatWithJoins, ClusterId = "", Closed = cause }
            .TryWrite(store, Number + 1, cancellation);
        Confirm(cancellation);
    }

    private void ReadLatestOrClaimEmpty(CancellationToken cancellation)
    {
        int latest = StoreKeys.LatestOwner(store, cancellation);
        if (latest == 0)
            new StoredOwner { Format = StoredJson.FormatWithChecksum, ClusterId = clusterId() }.TryWrite(store, 1, cancellation);
        SetLatest(TryRead(Math.Max(1, latest), cancellation), mayGoBack: true);
    }

    private NumberedOwner? TryRead(int number, CancellationToken cancellation) =>
        StoredOwner.Read(store, number, cancellation) is { } owner ? new(number, owner) : null;

    /// <param name="mayGoBack">
    /// True to accept a lower number than the known one, because the store may have been emptied or exchanged. Otherwise a lower number
    /// is a late answer, and is ignored.
    /// </param>
    private void SetLatest(NumberedOwner? found, bool mayGoBack)
    {
        lock (_lock)
        {
            if (!mayGoBack && found?.Number < _latest?.Number) return;
            if (found?.Owner.ClusterId == clusterId()) _own = found;
            _latest = found;
        }
    }

    private sealed record NumberedOwner(int Number, StoredOwner Owner);
}
