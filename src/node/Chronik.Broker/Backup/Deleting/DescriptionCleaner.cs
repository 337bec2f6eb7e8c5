using Chronik.Model;
using Chronik.ObjectStore;

namespace Chronik.Broker.Backup;

/// <summary>
/// Deletes older descriptions, and the objects of topics that only these contain. Such topics are deleted, unless a later restore has
/// brought them back with their ids. Only the scheduler's thread calls it.
/// </summary>
/// <remarks>
/// Leaders may still write to a topic that has just left the description. So a description replaces the older ones only when it has
/// "settled": after <see cref="Partitions.ObjectStoreOptions.CleaningDelay"/>. Later descriptions do not postpone that.
/// </remarks>
internal sealed class DescriptionCleaner(BackupContext context, StoreDeletions deletions, DeletionDelay delay)
{
    private readonly IObjectStore _store = context.Store;
    private readonly TimeProvider _time = context.Node.Time;
    private readonly Queue<(string Key, long WrittenAt)> _unsettled = [];
    private string? _settledKey;
    private Cleaning? _last;

    public void NoteWritten(string key) => _unsettled.Enqueue((key, _time.GetTimestamp()));

    public Job? NextJob()
    {
        TimeSpan settling = context.Options.CleaningDelay;
        while (_unsettled.TryPeek(out (string Key, long WrittenAt) oldest) && _time.GetElapsedTime(oldest.WrittenAt) >= settling)
            _settledKey = _unsettled.Dequeue().Key;
        if (_settledKey is not { } key || !deletions.MayTry(this)) return null;
        TimeSpan? wait = _last?.Key == key ? _last.Wait : settling / 2; // Metadata that change all the time cause few listings.
        bool isDue = _last is null || _time.GetElapsedTime(_last.At) >= wait;
        return isDue ? new Job(Run) : null;

        JobResult Run(CancellationToken cancellation)
        {
            TimeSpan? left = null;
            bool isClean = context.Ownership.Confirm(cancellation) && deletions.TryDelete(this, () => left = Clean(key, cancellation));
            if (left < context.Options.CheckInterval) left = context.Options.CheckInterval;
            return isClean ? JobResult.Done(() => _last = new Cleaning(key, _time.GetTimestamp(), left)) : JobResult.Waits;
        }
    }

    /// <summary>Returns the time until more can be deleted; null if no description before the settled one is left.</summary>
    /// <exception cref="ObjectStoreException">The store refused a request.</exception>
    private TimeSpan? Clean(string settledKey, CancellationToken cancellation)
    {
        string prefix = StoreKeys.ClustersOf(context.Ownership.Number);
        StoredObject[] all = [.. _store.List(prefix, cancellation).Where(found => string.CompareOrdinal(found.Key, settledKey) <= 0)];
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
            ILookup<bool, TopicId> isBeingRestored =
                formerTopics.Except(needed).Select(id => new TopicId(id)).ToLookup(topic => delay.IsBeingRestored(topic, cancellation));
            DeletionFailures.DeleteEach(isBeingRestored[false], topic => DeleteTopic(topic, cancellation));
            if (isBeingRestored.Contains(true)) return context.Options.CleaningDelay;
            _store.Delete(keys[..^1], cancellation);
        }

        return expiredCount < left.Length ? left[expiredCount] : null;

        StoredCluster? Read(string key) => StoredCluster.Read(_store, key, cancellation);
    }

    private void DeleteTopic(TopicId topic, CancellationToken cancellation)
    {
        string[] prefixes = [StoreKeys.Topic(topic), StoredPositions.Prefix(context.Ownership.Number, topic)];
        IEnumerable<string> keys = prefixes.SelectMany(prefix => _store.Scan(prefix, cancellation)).Select(found => found.Key);
        DeletionFailures.DeleteEach(keys.Chunk(StoreScans.PageLength), page => _store.Delete(page, cancellation));
        _store.DeleteUnfinished(StoreKeys.Topic(topic), cancellation);
    }

    /// <param name="Key">The description that had settled.</param>
    /// <param name="Wait">From the timestamp <paramref name="At"/> until more can be deleted; null if nothing waits.</param>
    private sealed record Cleaning(string Key, long At, TimeSpan? Wait);
}
