using Chronik.Model;
using Chronik.ObjectStore;

namespace Chronik.Broker.Backup;

/// <summary>
/// Deletes older descriptions, and the objects of topics that only these contain. Such topics are deleted, unless a later restore has
/// brought them back with their ids. The calls block.
/// </summary>
internal sealed class DescriptionCleaner(BackupContext context, DeletionDelay delay)
{
    private readonly IObjectStore _store = context.Store;

    /// <summary>Returns the time until more can be deleted; null if only the newest description is left.</summary>
    /// <exception cref="ObjectStoreException">The store refused a request.</exception>
    public TimeSpan? Clean(CancellationToken cancellation)
    {
        string prefix = StoreKeys.ClustersOf(context.Ownership.Number);
        StoredObject[] all = [.. _store.List(prefix, cancellation).OrderBy(found => found.Key, StringComparer.Ordinal)];
        // A description is no longer needed from the moment when the next one is written. So left[i], the time for which all[i]
        // must still stay, is measured from all[i + 1].
        TimeSpan[] left = [.. all.Skip(1).Select(found => delay.TimeLeftAfter(found, cancellation))];
        int expiredCount = left.TakeWhile(time => time == TimeSpan.Zero).Count();
        // The keys of the expired descriptions, followed by the key of the oldest description that stays.
        string[] keys = [.. all.Take(expiredCount + 1).Select(found => found.Key)];
        if (keys.Length > 1 && Read(keys[^1]) is { } oldestKept)
        {
            HashSet<Guid> needed =
                [.. oldestKept.Topics.Select(topic => topic.Id), .. context.Node.Metadata.Image.TopicsById.Keys.Select(id => id.Value)];
            IEnumerable<StoredCluster> expired = keys.SkipLast(1).Select(Read).OfType<StoredCluster>();
            IEnumerable<Guid> formerTopics = expired.SelectMany(cluster => cluster.Topics).Select(topic => topic.Id);
            foreach (TopicId topic in formerTopics.Except(needed).Select(id => new TopicId(id)))
            {
                if (delay.IsBeingRestored(topic, cancellation)) return context.Options.CleaningDelay;
                DeleteTopic(topic, cancellation);
            }

            _store.Delete(keys[..^1], cancellation);
        }

        return expiredCount < left.Length ? left[expiredCount] : null;

        StoredCluster? Read(string key) => StoredCluster.Read(_store, key, cancellation);
    }

    private void DeleteTopic(TopicId topic, CancellationToken cancellation)
    {
        string[] prefixes = [StoreKeys.Topic(topic), StoredPositions.Prefix(context.Ownership.Number, topic)];
        List<string> objects = [.. prefixes.SelectMany(prefix => _store.List(prefix, cancellation)).Select(found => found.Key)];
        if (objects.Count > 0) _store.Delete(objects, cancellation);
        _store.DeleteUnfinished(StoreKeys.Topic(topic), cancellation);
    }
}
