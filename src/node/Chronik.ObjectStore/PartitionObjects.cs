using Chronik.Model;

namespace Chronik.ObjectStore;

/// <summary>The result of listing a partition. It is read in pages, and keeps only about 12 bytes for each range.</summary>
/// <param name="Ranges">In any order.</param>
/// <param name="Notes">All objects that hold no records, such as deletion notes and lists.</param>
internal sealed record PartitionObjects(PartitionId Id, RangeSequence Ranges, IReadOnlyList<StoredObject> Notes)
{
    /// <summary>The ranges among <see cref="Ranges"/> that are in an archive tier.</summary>
    public RangeSequence Archived { get; init; } = RangeSequence.Empty;

    /// <summary>When a range was last written, by the store's clock; null without ranges.</summary>
    public DateTimeOffset? LatestUpload { get; init; }

    /// <exception cref="ObjectStoreException">The store failed.</exception>
    public static PartitionObjects List(IObjectStore store, PartitionId id, CancellationToken cancellation)
    {
        Builder builder = new(id);
        foreach (StoredObject found in store.Scan(StoreKeys.Partition(id), cancellation)) builder.Add(found);
        return builder.Build();
    }

    /// <summary>Lists each topic's partitions: a small topic as a whole, and the partitions of a large one side by side.</summary>
    /// <param name="requests">How many requests may run at once.</param>
    /// <exception cref="ObjectStoreException">The store failed.</exception>
    public static PartitionObjects[][] List(
        IObjectStore store, IReadOnlyList<StoredTopic> topics, int requests, CancellationToken cancellation)
    {
        PartitionObjects[]?[] small =
            ConcurrentRequests.Select(topics, requests, topic => TryListAtOnce(store, topic, requests, cancellation));
        List<PartitionId> ofLarge = [.. topics.Where((_, i) => small[i] is null).SelectMany(PartitionsOf)];
        Dictionary<PartitionId, PartitionObjects> large =
            ConcurrentRequests.Select(ofLarge, requests, id => List(store, id, cancellation)).ToDictionary(objects => objects.Id);
        return [.. topics.Select((topic, i) => small[i] ?? [.. PartitionsOf(topic).Select(id => large[id])])];
    }

    /// <summary>A topic without any object.</summary>
    public static PartitionObjects[] None(StoredTopic topic) => [.. PartitionsOf(topic).Select(id => new Builder(id).Build())];

    private static IEnumerable<PartitionId> PartitionsOf(StoredTopic topic) =>
        Enumerable.Range(0, topic.Partitions).Select(number => new PartitionId(new TopicId(topic.Id), number));

    /// <summary>Null once the pages have taken as long as one request for each partition would.</summary>
    private static PartitionObjects[]? TryListAtOnce(IObjectStore store, StoredTopic topic, int requests, CancellationToken cancellation)
    {
        bool gainsNothing = requests == 1 || topic.Partitions == 1;
        long left = gainsNothing ? long.MaxValue : (long)StoreScans.PageLength * (1 + (topic.Partitions / requests));
        Builder[] builders = [.. PartitionsOf(topic).Select(id => new Builder(id))];
        Dictionary<string, Builder> byFolder = builders.ToDictionary(builder => builder.Folder);
        foreach (StoredObject found in store.Scan(StoreKeys.Topic(new TopicId(topic.Id)), cancellation))
        {
            if (--left == 0) return null;
            byFolder.GetValueOrDefault(StoreKeys.FolderOf(found.Key))?.Add(found);
        }

        return Array.ConvertAll(builders, builder => builder.Build());
    }

    private sealed class Builder(PartitionId id)
    {
        private readonly RangeSequence.Builder _ranges = new();
        private readonly RangeSequence.Builder _archived = new();
        private readonly List<StoredObject> _notes = [];
        private DateTimeOffset? _latestUpload;

        public string Folder { get; } = StoreKeys.Partition(id);

        public void Add(StoredObject found)
        {
            if (StoreKeys.ParseName(found.Key.AsSpan(Folder.Length)) is not { } range)
            {
                _notes.Add(found);
                return;
            }

            _ranges.Add(range);
            if (found.IsArchived) _archived.Add(range);
            if (_latestUpload is null || found.Written > _latestUpload) _latestUpload = found.Written;
        }

        public PartitionObjects Build() =>
            new(id, _ranges.Build(), _notes) { Archived = _archived.Build(), LatestUpload = _latestUpload };
    }
}
