using Chronik.Model;
using Chronik.ObjectStore;
using Chronik.Replication;

namespace Chronik.Broker.Backup;

/// <summary>
/// Makes sure that only one cluster uses a store. Each owner has a number and an object with its cluster id, which is written once. The
/// highest number is the current owner. A cluster that finds a higher number has been replaced: it stops writing and deleting.
/// Thread-safe.
/// </summary>
internal sealed class StoreOwnership(IObjectStore store, Func<string> clusterId, Func<int> level)
{
    private readonly Lock _lock = new();
    private volatile NumberedOwner? _latest;
    private volatile NumberedOwner? _own; // It outlasts a replacement, so that a job that still runs acts for this cluster only.

    /// <summary>This cluster's number among the owners; 0 if it has never owned the store.</summary>
    public int Number => _own?.Number ?? 0;

    /// <summary>As of the last request.</summary>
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

    /// <summary>The objects of former clusters have at most this epoch.</summary>
    public int FormerEpochOf(PartitionId id, PartitionView view) => Math.Max(view.Config.RestoredEpoch, Plan?.FormerEpochOf(id) ?? 0);

    /// <summary>True when the store belongs to this cluster. An empty store gets this cluster as its first owner.</summary>
    public bool Confirm(CancellationToken cancellation)
    {
        if (_latest is null) FindLatest(cancellation);
        while (_latest is { } latest && TryRead(latest.Number + 1, cancellation) is { } next) Note(next, isAfresh: false);
        return IsOwner;
    }

    /// <summary>Writes this cluster's object again if it is gone, unless another cluster has found the store empty meanwhile.</summary>
    public void Check(CancellationToken cancellation)
    {
        if (_latest is not (int number, StoredOwner owner)) return;
        // A cluster that finds the store empty takes the first number. The later objects have plans, which can be large.
        if (number == 1 && TryRead(1, cancellation) is { } first)
        {
            Note(first, isAfresh: false);
            return;
        }

        if (number > 1 && store.Exists(StoreKeys.Owner(number), cancellation)) return;
        bool isFree = StoreKeys.LatestOwner(store, cancellation) == 0 || store.List(StoreKeys.ClustersOf(number), cancellation).Any();
        bool isWrittenAgain = IsOwner && isFree && owner.TryWrite(store, number, cancellation);
        if (!isWrittenAgain) FindLatest(cancellation);
    }

    /// <summary>Makes all nodes of this cluster leave the store as it is. A restore or a take-over can still take it.</summary>
    public void Close(string cause, CancellationToken cancellation)
    {
        new StoredOwner { Format = StoredJson.FormatAt(level()), ClusterId = "", Closed = cause }
            .TryWrite(store, Number + 1, cancellation);
        Confirm(cancellation);
    }

    private void FindLatest(CancellationToken cancellation)
    {
        int latest = StoreKeys.LatestOwner(store, cancellation);
        int format = level() >= FeatureLevel.Verifiable ? StoredJson.FormatWithChecksum : StoredJson.Format;
        if (latest == 0) new StoredOwner { Format = format, ClusterId = clusterId() }.TryWrite(store, 1, cancellation);
        Note(TryRead(Math.Max(1, latest), cancellation), isAfresh: true);
    }

    private NumberedOwner? TryRead(int number, CancellationToken cancellation) =>
        StoredOwner.Read(store, number, cancellation) is { } owner ? new(number, owner) : null;

    /// <param name="isAfresh">True if the store may be another one. Otherwise a late answer must not bring an earlier owner back.</param>
    private void Note(NumberedOwner? found, bool isAfresh)
    {
        lock (_lock)
        {
            if (!isAfresh && found?.Number < _latest?.Number) return;
            if (found?.Owner.ClusterId == clusterId()) _own = found;
            _latest = found;
        }
    }

    private sealed record NumberedOwner(int Number, StoredOwner Owner);
}
