using Chronik.ObjectStore;

namespace Chronik.Broker.Backup;

/// <summary>A topic that appears in a description: an object in the store in which a cluster lists its topics at one time.</summary>
/// <param name="Versions">Its settings, each with the time of the first description that has them. The oldest comes first.</param>
internal sealed record KeptTopic(List<(DateTimeOffset Since, StoredTopic Topic)> Versions)
{
    public StoredTopic Latest => Versions[^1].Topic;

    /// <summary>When the first description without the topic was written; null if the newest description has the topic.</summary>
    public DateTimeOffset? DeletedAt { get; set; }

    /// <summary>False if only a cluster that owned the store earlier knew the topic. Then no broker deletes its objects.</summary>
    public bool IsOwn { get; set; }

    /// <summary>The settings at that time, or else the oldest known settings. The partition count is always the latest.</summary>
    public StoredTopic AsOf(DateTimeOffset time) =>
        Versions.LastOrDefault(version => version.Since <= time, Versions[0]).Topic with { Partitions = Latest.Partitions };
}

/// <summary>Finds the living and the deleted topics in the store's descriptions.</summary>
internal static class KeptTopics
{
    public static List<KeptTopic> Read(IObjectStore store, int owner, Func<string, bool> isWanted, CancellationToken cancellation)
    {
        Dictionary<Guid, KeptTopic> topics = [];
        HashSet<Guid> previousIds = [];
        foreach (StoredObject found in store.List(StoreKeys.Clusters, cancellation))
        {
            if (StoredCluster.Read(store, found.Key, cancellation) is not { } cluster) continue;
            HashSet<Guid> currentIds = [];
            foreach (StoredTopic topic in cluster.Topics.Where(topic => isWanted(topic.Name)))
            {
                if (!topics.TryGetValue(topic.Id, out KeptTopic? kept))
                {
                    kept = new KeptTopic([(found.Written, topic)]);
                    topics[topic.Id] = kept;
                }

                if (!IsSame(kept.Latest, topic)) kept.Versions.Add((found.Written, topic));
                kept.DeletedAt = null;
                kept.IsOwn = found.Key.StartsWith(StoreKeys.ClustersOf(owner), StringComparison.Ordinal);
                currentIds.Add(topic.Id);
            }

            foreach (Guid gone in previousIds.Except(currentIds)) topics[gone].DeletedAt = found.Written;
            previousIds = currentIds;
        }

        return [.. topics.Values];
    }

    /// <summary>
    /// The store keeps deleted records for a while. Returns the time of the earliest deletion whose records are still kept; null if none
    /// are.
    /// </summary>
    public static DateTimeOffset? FirstDeletion(RestoredTopic kept, PartitionObjects[] objects)
    {
        DateTimeOffset? first = null;
        foreach ((int number, RestoredPartition partition) in kept.Partitions.Index())
        {
            if (partition.Chosen().Count == 0) continue;
            foreach (DeletionNote note in DeletionNote.Among(objects[number].Notes, objects[number].Id))
            {
                // A note is an object that records a deletion. It has either a new log start, or a list of unused ranges.
                bool deletesKeptRecords = note.LogStart is { } start ? start > partition.Begin : kept.Topic.IsCopyDeleted;
                if (!deletesKeptRecords) continue;
                if (first is null || note.Object.Written < first) first = note.Object.Written;
            }
        }

        return first;
    }

    /// <summary>A record's equality would compare the configs by reference, so they are compared apart.</summary>
    private static bool IsSame(StoredTopic first, StoredTopic second) =>
        (first with { Configs = second.Configs }) == second && first.Configs.SequenceEqual(second.Configs);
}
