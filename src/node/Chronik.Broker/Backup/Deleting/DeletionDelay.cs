using System.Collections.Concurrent;
using Chronik.Broker.Partitions;
using Chronik.Metadata;
using Chronik.Model;
using Chronik.ObjectStore;

namespace Chronik.Broker.Backup;

/// <summary>
/// Decides how long unneeded objects stay in the store (chronik.remote.keep-deleted), by the store's own clock. Thread-safe.
/// </summary>
internal sealed class DeletionDelay(NodeContext node, IReplicaCalls replicas, StoreHeartbeat heartbeat, ObjectStoreOptions options)
{
    private readonly ConcurrentDictionary<TopicId, bool> _restored = [];
    private volatile TopicRestores? _restores;

    /// <summary>How long the store keeps a partition's unneeded objects. A topic with key.erase.ms may keep them for less time.</summary>
    public static TimeSpan KeepTimeOf(long? eraseMs, ObjectStoreOptions options)
    {
        // An object must go within a quarter of key.erase.ms. Two heartbeat intervals are subtracted: the store's time, which is read from
        // the last heartbeat, is late by up to one, and TimeLeftAfter adds another.
        TimeSpan most = PartitionErasure.QuarterOf(eraseMs) - (2 * options.HeartbeatInterval);
        return TimeSpan.FromTicks(Math.Clamp(most.Ticks, 0, options.KeepDeleted.Ticks));
    }

    /// <summary>True while 'topic restore' reads a topic's objects. They stay until all partitions of the new topic serve.</summary>
    public bool IsBeingRestored(TopicId source, CancellationToken cancellation)
    {
        MetadataImage image = node.Metadata.Image;
        TopicRestores? restores = _restores;
        if (restores?.Image != image)
            restores = new(image, image.Topics.Values.Where(IsFromOwnStore).ToLookup(topic => topic.RestoreSource!.Topic));
        _restores = restores;
        foreach (TopicImage topic in restores!.BySource[source].Where(topic => !_restored.ContainsKey(topic.Id)))
        {
            IReadOnlyList<CopyDescribed> served = replicas.DescribeCopies(new DescribeCopies([topic.Id.Value]), cancellation);
            if (served.DistinctBy(copy => copy.Partition).Count() < topic.Partitions.Length) return true;
            _restored[topic.Id] = true;
        }

        return false;

        static bool IsFromOwnStore(TopicImage topic) => topic.RestoreSource is { Store: null };
    }

    /// <summary>The rest of the delay that began when an object, such as a deletion note, was written; zero if it is over.</summary>
    public TimeSpan TimeLeftAfter(StoredObject written, CancellationToken cancellation) =>
        TimeLeftAfter(written, options.KeepDeleted, cancellation);

    /// <summary>The same for a partition's objects.</summary>
    public TimeSpan TimeLeftAfter(StoredObject written, TopicConfig config, CancellationToken cancellation) =>
        TimeLeftAfter(written, KeepTimeOf(config.EraseMs, options), cancellation);

    private TimeSpan TimeLeftAfter(StoredObject written, TimeSpan keep, CancellationToken cancellation)
    {
        if (keep <= TimeSpan.Zero) return TimeSpan.Zero;
        if (heartbeat.ReadStoreTime(cancellation) is not { } now) return options.HeartbeatInterval;
        TimeSpan left = keep - (now - written.Written);
        // The store's time advances only with the next heartbeat.
        return left <= TimeSpan.Zero ? TimeSpan.Zero : left + options.HeartbeatInterval;
    }

    /// <summary>The topics that 'topic restore' has created, by the topic whose objects they read. Cached for one image.</summary>
    private sealed record TopicRestores(MetadataImage Image, ILookup<TopicId, TopicImage> BySource);
}
