using Chronik.Broker.Partitions;
using Chronik.Model;
using Chronik.ObjectStore;

namespace Chronik.Broker.Remote;

/// <summary>Measures chronik.remote.keep-deleted with the store's own timestamps.</summary>
internal sealed class DeletionDelay(NodeContext node, SignsOfLife signs, ObjectStoreOptions options)
{
    /// <summary>False while older programs may restore from the store. They would bring the kept records back.</summary>
    public bool Applies => node.Level >= FeatureLevel.Recoverable;

    /// <summary>How long objects must still stay that became unneeded when this one was written; zero if they may go.</summary>
    public TimeSpan LeftAfter(StoredObject written, CancellationToken cancellation)
    {
        if (!Applies || options.KeepDeleted == TimeSpan.Zero) return TimeSpan.Zero;
        if (signs.ReadStoreTime(cancellation) is not { } now) return options.SignInterval;
        TimeSpan left = options.KeepDeleted - (now - written.Written);
        // The store's time advances only with the next sign.
        return left <= TimeSpan.Zero ? TimeSpan.Zero : left + options.SignInterval;
    }
}
