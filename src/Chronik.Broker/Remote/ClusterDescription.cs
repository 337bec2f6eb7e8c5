using Chronik.Broker.Partitions;
using Chronik.Metadata;
using Chronik.Model;
using Chronik.ObjectStore;

namespace Chronik.Broker.Remote;

/// <summary>
/// Describes the cluster's topics in the object store. The controller writes a new description after each change. The object's name
/// contains the metadata's offset, so two controllers that write the same name write the same content. Later, topics that the newest
/// description lacks are deleted from the store, and then the older descriptions.
/// </summary>
internal sealed class ClusterDescription(NodeContext node, IObjectStore store, TimeSpan cleaningDelay)
{
    private const long ProducerIdsApart = 1_000_000; // Rounds the next producer id up, so that new ids rarely need a new description.

    private byte[]? _written;
    private MetadataImage? _describedImage;
    private long? _cleansSince;

    /// <summary>True when the metadata has changed since the last description.</summary>
    public bool IsDue => !ReferenceEquals(_describedImage, node.Metadata.Image);

    /// <summary>True when the store may contain deleted topics.</summary>
    public bool IsCleaningDue => _cleansSince is { } since && node.Time.GetElapsedTime(since) >= cleaningDelay;

    /// <summary>Writes the description if it has changed.</summary>
    /// <param name="owner">This cluster's number among the store's owners.</param>
    /// <param name="plan">The plan of a cluster that is being restored, or null.</param>
    /// <param name="cancellation">Cancels the call.</param>
    /// <exception cref="ObjectStoreException">The store refused the object.</exception>
    public void Write(int owner, RestorePlan? plan, CancellationToken cancellation)
    {
        (MetadataImage image, KafkaOffset end) = node.Metadata.Latest;
        // The restored topics are not in the metadata yet.
        bool isEmptyYet = image.ClusterId.Length == 0 || image.NextProducerId < plan?.NextProducerId;
        if (isEmptyYet) return;
        byte[] description = StoredJson.ToBytes(Describe(image));
        if (_written is null || !_written.AsSpan().SequenceEqual(description))
        {
            store.TryCreate(StoreKeys.Cluster(owner, end), description, cancellation);
            _written = description;
            _cleansSince = node.Time.GetTimestamp();
        }

        _describedImage = image;
    }

    /// <summary>
    /// Deletes older descriptions, and the objects of topics that only these contain. Such topics are deleted, because topic ids are never
    /// reused.
    /// </summary>
    /// <exception cref="ObjectStoreException">The store refused a request.</exception>
    public void Clean(int owner, CancellationToken cancellation)
    {
        string[] keys = [.. store.List(StoreKeys.ClustersOf(owner), cancellation).Select(found => found.Key).Order(StringComparer.Ordinal)];
        if (keys.Length > 1 && Read(keys[^1]) is { } newest)
        {
            HashSet<Guid> there = [.. newest.Topics.Select(topic => topic.Id)];
            IEnumerable<Guid> gone = keys.SkipLast(1).Select(Read).OfType<StoredCluster>()
                .SelectMany(older => older.Topics).Select(topic => topic.Id).Where(id => !there.Contains(id)).Distinct();
            foreach (Guid id in gone)
            {
                List<string> objects = [.. store.List(StoreKeys.Topic(new TopicId(id)), cancellation).Select(found => found.Key)];
                if (objects.Count > 0) store.Delete(objects, cancellation);
            }

            store.Delete(keys[..^1], cancellation);
        }

        _cleansSince = null;

        StoredCluster? Read(string key) => store.Read(key, cancellation) is { } bytes ? StoredJson.ReadCluster(key, bytes) : null;
    }

    private static StoredCluster Describe(MetadataImage image) => new()
    {
        ClusterId = image.ClusterId,
        NextProducerId = ((image.NextProducerId / ProducerIdsApart) + 2) * ProducerIdsApart,
        Topics =
        [
            .. image.Topics.Values.OrderBy(topic => topic.Name, StringComparer.Ordinal).Select(topic => new StoredTopic
            {
                Name = topic.Name,
                Id = topic.Id.Value,
                Partitions = topic.Partitions.Length,
                ReplicationFactor = topic.ReplicationFactor,
                Configs = new SortedDictionary<string, string>(topic.Configs, StringComparer.Ordinal),
            }),
        ],
    };
}
