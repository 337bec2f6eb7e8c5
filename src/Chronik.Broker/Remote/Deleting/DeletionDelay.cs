using Chronik.Broker.Partitions;
using Chronik.Metadata;
using Chronik.Model;
using Chronik.ObjectStore;

namespace Chronik.Broker.Remote;

/// <summary>Measures chronik.remote.keep-deleted with the store's own timestamps.</summary>
internal sealed class DeletionDelay(NodeContext node, IReplicaCalls replicas, StoreHeartbeat signs, ObjectStoreOptions options)
{
    private readonly HashSet<TopicId> _restored = [];
    private (MetadataImage Image, ILookup<TopicId, TopicImage> BySource)? _restores;

    /// <summary>False while older programs may restore from the store. They would bring the kept records back.</summary>
    public bool Applies => node.Level >= FeatureLevel.Recoverable;

    /// <summary>True while 'topic restore' reads a topic's objects. They stay until all partitions of the new topic serve.</summary>
    public bool IsBeingRestored(TopicId source, CancellationToken cancellation)
    {
        MetadataImage image = node.Metadata.Image;
        if (_restores?.Image != image)
            _restores = (image, image.Topics.Values.Where(IsUndo).ToLookup(topic => topic.RestoreSource!.Topic));
        foreach (TopicImage topic in _restores!.Value.BySource[source].Where(topic => !_restored.Contains(topic.Id)))
        {
            IReadOnlyList<CopyDescribed> served = replicas.DescribeCopies(new DescribeCopies([topic.Id.Value]), cancellation);
            if (served.DistinctBy(copy => copy.Partition).Count() < topic.Partitions.Length) return true;
            _restored.Add(topic.Id);
        }

        return false;

        static bool IsUndo(TopicImage topic) => topic.RestoreSource is { Store: null };
    }

    /// <summary>How long objects must still stay that became unneeded when this one was written; zero if they may go.</summary>
    public TimeSpan LeftAfter(StoredObject written, CancellationToken cancellation) =>
        LeftAfter(written, options.KeepDeleted, cancellation);

    /// <summary>The same for a partition's objects. A topic with key.erase.ms may keep them for a shorter time.</summary>
    public TimeSpan LeftAfter(StoredObject written, TopicConfig config, CancellationToken cancellation)
    {
        // The store's time is late by up to one sign, and the wait adds another.
        TimeSpan most = PartitionErasure.QuarterOf(config) - (2 * options.HeartbeatInterval);
        return LeftAfter(written, most < options.KeepDeleted ? most : options.KeepDeleted, cancellation);
    }

    private TimeSpan LeftAfter(StoredObject written, TimeSpan keep, CancellationToken cancellation)
    {
        if (!Applies || keep <= TimeSpan.Zero) return TimeSpan.Zero;
        if (signs.ReadStoreTime(cancellation) is not { } now) return options.HeartbeatInterval;
        TimeSpan left = keep - (now - written.Written);
        // The store's time advances only with the next sign.
        return left <= TimeSpan.Zero ? TimeSpan.Zero : left + options.HeartbeatInterval;
    }
}
