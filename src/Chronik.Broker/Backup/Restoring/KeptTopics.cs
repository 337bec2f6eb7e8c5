using Chronik.Model;
using Chronik.ObjectStore;

namespace Chronik.Broker.Backup;

/// <summary>A topic that a description in the store names.</summary>
/// <param name="Versions">Its settings, each with the time of the first description that has them. The oldest comes first.</param>
internal sealed record KeptTopic(List<(DateTimeOffset Since, StoredTopic Topic)> Versions)
{
    public StoredTopic Latest => Versions[^1].Topic;

    /// <summary>When the first description without it was written; null if the newest one has it.</summary>
    public DateTimeOffset? DeletedAt { get; set; }

    /// <summary>False if only a former owner of the store knew it. Then no broker deletes its objects.</summary>
    public bool IsOwn { get; set; }

    public StoredTopic AsOf(DateTimeOffset time) =>
        Versions.LastOrDefault(version => version.Since <= time, Versions[0]).Topic with { Partitions = Latest.Partitions };
}

/// <summary>Finds the living and the deleted topics in the store's descriptions.</summary>
internal static class KeptTopics
{
    public static List<KeptTopic> Read(IObjectStore store, int owner, Func<string, bool> isWanted, CancellationToken cancellation)
    {
        Dictionary<Guid, KeptTopic> topics = [];
        HashSet<Guid> before = [];
        foreach (StoredObject found in store.List(StoreKeys.Clusters, cancellation))
        {
            if (StoredCluster.Read(store, found.Key, cancellation) is not { } cluster) continue;
            HashSet<Guid> now = [];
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
                now.Add(topic.Id);
            }

            foreach (Guid gone in before.Except(now)) topics[gone].DeletedAt = found.Written;
            before = now;
        }

        return [.. topics.Values];
    }

    /// <summary>When the oldest of the deleted records that the store still keeps became unneeded; null if it keeps none.</summary>
    public static DateTimeOffset? FirstDeletion(RestoredTopic kept, List<StoredObject> objects)
    {
        ILookup<string, StoredObject> folders = objects.ToLookup(found => StoreKeys.FolderOf(found.Key));
        DateTimeOffset? first = null;
        foreach ((int number, RestoredPartition partition) in kept.Partitions.Index())
        {
            if (partition.Chosen().Count == 0) continue;
            PartitionId id = new(new TopicId(kept.Topic.Id), number);
            foreach (DeletionNote note in DeletionNote.Among(folders[StoreKeys.Partition(id)], id))
            {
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
