using Chronik.Model;

namespace Chronik.ObjectStore;

/// <summary>
/// The topics that a new cluster restores. The plan is made once, from one look at the store, and kept there under the new owner's name. So
/// an interrupted restore continues with the same plan.
/// </summary>
public sealed record RestorePlan
{
    /// <summary>Room above the highest epoch in the store: leaders of the old cluster may still run.</summary>
    private const int EpochsApart = 1_000;

    /// <summary>More producer ids than a cluster hands out before it describes itself in the store.</summary>
    private const long ProducerIdsApart = 1_000_000;

    /// <summary>The id of the previous cluster.</summary>
    public required string ClusterId { get; init; }

    /// <summary>Every leader of the new cluster has a higher epoch.</summary>
    public required int Epoch { get; init; }

    /// <summary>The first producer id that the new cluster may give out.</summary>
    public required long NextProducerId { get; init; }

    public required IReadOnlyList<RestoredTopic> Topics { get; init; }

    /// <summary>Null if the previous cluster was below level 6.</summary>
    public StoredSettings? Settings { get; init; }

    /// <summary>Makes the plan from the objects of an owner.</summary>
    /// <exception cref="ObjectStoreException">The store does not answer, or has nothing to restore.</exception>
    public static RestorePlan Make(IObjectStore store, int owner, CancellationToken cancellation)
    {
        string key = StoreKeys.Owner(owner);
        RestorePlan? before = store.Read(key, cancellation) is { } found ? StoredJson.ReadOwner(key, found).Restores : null;
        string? latest = store.List(StoreKeys.ClustersOf(owner), cancellation).Select(found => found.Key).Max(StringComparer.Ordinal);
        byte[]? bytes = latest is null ? null : store.Read(latest, cancellation);
        if (bytes is null)
        {
            // The owner may have been lost during its own restore. Partitions that were complete by then may have new records.
            if (before is null)
                throw new ObjectStoreException($"{store.Name} has nothing to restore: the previous cluster has listed no topics");
            return before with
            {
                Epoch = before.Epoch + EpochsApart,
                NextProducerId = before.NextProducerId + ProducerIdsApart,
                Topics = [.. before.Topics.Select(topic => Look(store, topic.Topic, before, cancellation))],
            };
        }

        StoredCluster cluster = StoredJson.ReadCluster(latest!, bytes);
        List<RestoredTopic> topics = [.. cluster.Topics.Select(topic => Look(store, topic, before, cancellation))];
        IEnumerable<int> epochs = topics.SelectMany(topic => topic.Partitions).SelectMany(partition => partition.Chosen())
            .Select(range => range.Epoch.Value);
        return new RestorePlan
        {
            ClusterId = cluster.ClusterId,
            Epoch = epochs.Append(before?.Epoch ?? 0).Max() + EpochsApart, // Later leaders may not have written anything.
            NextProducerId = cluster.NextProducerId,
            Topics = topics,
            Settings = cluster.Settings,
        };
    }

    /// <summary>The restored ranges of a partition; none if the plan does not list it.</summary>
    public RestoredPartition Find(PartitionId partition) =>
        Topics.FirstOrDefault(topic => topic.Topic.Id == partition.Topic.Value)?.Partitions.ElementAtOrDefault(partition.Partition)
        ?? RestoredPartition.Empty;

    /// <summary>Where a partition ends; null if the plan does not list it.</summary>
    public KafkaOffset? EndOf(TopicPartition partition) =>
        Topics.FirstOrDefault(topic => topic.Topic.Name == partition.Topic)?.Partitions.ElementAtOrDefault(partition.Partition)?.End;

    /// <param name="before">The plan from which the topic's cluster was restored itself; null if that cluster began empty.</param>
    private static RestoredTopic Look(IObjectStore store, StoredTopic topic, RestorePlan? before, CancellationToken cancellation)
    {
        TopicId id = new(topic.Id);
        List<StoredObject> objects = topic.IsCopyDeleted ? [] : [.. store.List(StoreKeys.Topic(id), cancellation)];
        IReadOnlyList<RestoredPartition> restored =
            before?.Topics.FirstOrDefault(other => other.Topic.Id == topic.Id)?.Partitions ?? [];
        ILookup<string, StoredObject> folders = objects.ToLookup(found => found.Key[..(found.Key.LastIndexOf('/') + 1)]);
        PartitionId[] partitions = [.. Enumerable.Range(0, topic.Partitions).Select(i => new PartitionId(id, i))];
        return new RestoredTopic
        {
            Topic = topic,
            LatestUpload = partitions.SelectMany(Uploads).Max(found => (DateTimeOffset?)found.Written),
            Partitions = [.. partitions.Select(Choose)],
        };

        IEnumerable<StoredObject> Uploads(PartitionId partition) =>
            folders[StoreKeys.Partition(partition)].Where(found => StoreKeys.RangeOf(partition, found.Key) is not null);

        RestoredPartition Choose(PartitionId partition)
        {
            IEnumerable<StoredObject> own = folders[StoreKeys.Partition(partition)];
            // An older cluster that went on may have deleted offsets which its successor has used for other records.
            long start = DeletionNote.Among(own, partition).Where(note => restored.Count == 0 || note.Epoch.Value > before!.Epoch)
                .Select(note => note.LogStart?.Value).Append(restored.ElementAtOrDefault(partition.Partition)?.LogStart).Max() ?? 0;
            IEnumerable<RemoteRange> ranges = StoreKeys.RangesAmong(own, partition);
            return RestoredPartition.Of(ranges.Select(range => Restorable(range, partition.Partition)).OfType<RemoteRange>(), start);
        }

        // An older cluster may have continued for a while after it was replaced. Its records count up to the point to which it was
        // restored.
        RemoteRange? Restorable(RemoteRange range, int partition)
        {
            if (partition >= restored.Count || range.Epoch.Value > before!.Epoch || range.Next <= restored[partition].End) return range;
            return range.First < restored[partition].End ? range with { Next = restored[partition].End } : null;
        }
    }
}

public sealed record RestoredTopic
{
    public required StoredTopic Topic { get; init; }

    /// <summary>When a part of the topic was last uploaded; null if none was.</summary>
    public DateTimeOffset? LatestUpload { get; init; }

    public required IReadOnlyList<RestoredPartition> Partitions { get; init; }
}

/// <summary>The parts of a partition that are restored.</summary>
public sealed record RestoredPartition
{
    public static readonly RestoredPartition Empty = new() { Ranges = [] };

    private IReadOnlyList<RemoteRange>? _chosen;

    /// <summary>The ranges as text, in order.</summary>
    public required IReadOnlyList<string> Ranges { get; init; }

    /// <summary>The records before it were deleted, although the store may still keep them. Null if no note says so.</summary>
    public long? LogStart { get; init; }

    [System.Text.Json.Serialization.JsonIgnore]
    public KafkaOffset Begin => new(Math.Max(LogStart ?? 0, Chosen().Count > 0 ? RemoteRanges.BeginOf(Chosen()).Value : 0));

    [System.Text.Json.Serialization.JsonIgnore]
    public KafkaOffset End => Chosen() is [.., var last] ? last.Next : Begin;

    /// <summary>The parsed <see cref="Ranges"/>.</summary>
    public IReadOnlyList<RemoteRange> Chosen() => _chosen ??= [.. Ranges.Select(text => StoreKeys.Parse(text)).OfType<RemoteRange>()];

    internal static RestoredPartition Of(IEnumerable<RemoteRange> stored, long logStart) => new()
    {
        Ranges = [.. RemoteRanges.Choose(stored).Where(range => range.Next.Value > logStart).Select(StoreKeys.Text)],
        LogStart = logStart > 0 ? logStart : null,
    };
}
