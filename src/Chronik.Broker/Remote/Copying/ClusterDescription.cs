using Chronik.Broker.Partitions;
using Chronik.Metadata;
using Chronik.Model;
using Chronik.ObjectStore;

namespace Chronik.Broker.Remote;

/// <summary>
/// Describes the cluster's topics and settings in the object store. The controller writes a new description after each change. The
/// object's name contains the metadata's offset. When a description is old enough, the topics that it lacks are deleted from the store,
/// and then the descriptions before it.
/// </summary>
internal sealed class ClusterDescription(NodeContext node, IObjectStore store, DeletionDelay delay, TimeSpan cleaningDelay)
{
    private const long ProducerIdsApart = 1_000_000; // Rounds the next producer id up, so that new ids rarely need a new description.

    private byte[]? _written;
    private MetadataImage? _describedImage;
    private (long Since, TimeSpan Wait)? _cleaning;

    /// <summary>True when the metadata has changed since the last description.</summary>
    public bool IsDue => !ReferenceEquals(_describedImage, node.Metadata.Image);

    /// <summary>True when the store may contain deleted topics.</summary>
    public bool IsCleaningDue => _cleaning is { } next && node.Time.GetElapsedTime(next.Since) >= next.Wait;

    /// <summary>Makes the next <see cref="Write"/> write, because the store may have lost the description, or have another one.</summary>
    public void Invalidate() => (_written, _describedImage) = (null, null);

    /// <summary>Writes the description if it has changed.</summary>
    /// <param name="owner">This cluster's number among the store's owners.</param>
    /// <param name="plan">The plan of a cluster that is being restored, or null.</param>
    /// <param name="cancellation">Cancels the call.</param>
    /// <exception cref="ObjectStoreException">The store refused the object.</exception>
    public void Write(int owner, RestorePlan? plan, CancellationToken cancellation)
    {
        (MetadataImage image, KafkaOffset end) = node.Metadata.Latest;
        // The restored topics are not in the metadata yet.
        bool isEmptyYet = image.ClusterId.Length == 0 || (plan is { IsTakeOver: false } && image.NextProducerId < plan.NextProducerId);
        if (isEmptyYet) return;
        byte[] description = StoredJson.ToBytes(Describe(image));
        if (_written is null || !_written.AsSpan().SequenceEqual(description))
        {
            // The name may be taken by a description with the defaults of another file. Then the next offset gets this one.
            _written = store.TryCreate(StoreKeys.Cluster(owner, end), description, cancellation) ? description : null;
            _cleaning = (node.Time.GetTimestamp(), cleaningDelay);
        }

        _describedImage = image;
    }

    /// <summary>
    /// Deletes older descriptions, and the objects of topics that only these contain. Such topics are deleted, unless a later restore has
    /// brought them back with their ids.
    /// </summary>
    /// <exception cref="ObjectStoreException">The store refused a request.</exception>
    public void Clean(int owner, CancellationToken cancellation)
    {
        StoredObject[] all = [.. store.List(StoreKeys.ClustersOf(owner), cancellation).OrderBy(found => found.Key, StringComparer.Ordinal)];
        // A description is no longer needed from the moment when the next one is written.
        TimeSpan[] left = [.. all.Skip(1).Select(found => delay.LeftAfter(found, cancellation))];
        int replaced = left.TakeWhile(time => time == TimeSpan.Zero).Count();
        string[] keys = [.. all.Take(replaced + 1).Select(found => found.Key)];
        if (keys.Length > 1 && Read(keys[^1]) is { } settled)
        {
            HashSet<Guid> there =
                [.. settled.Topics.Select(topic => topic.Id), .. node.Metadata.Image.TopicsById.Keys.Select(id => id.Value)];
            IEnumerable<Guid> gone = keys.SkipLast(1).Select(Read).OfType<StoredCluster>()
                .SelectMany(older => older.Topics).Select(topic => topic.Id).Where(id => !there.Contains(id)).Distinct();
            foreach (Guid id in gone)
            {
                if (delay.IsBeingRestored(new TopicId(id), cancellation))
                {
                    _cleaning = (node.Time.GetTimestamp(), cleaningDelay);
                    return;
                }

                string[] prefixes = [StoreKeys.Topic(new TopicId(id)), StoredPositions.Prefix(owner, new TopicId(id))];
                List<string> objects = [.. prefixes.SelectMany(prefix => store.List(prefix, cancellation)).Select(found => found.Key)];
                if (objects.Count > 0) store.Delete(objects, cancellation);
            }

            store.Delete(keys[..^1], cancellation);
        }

        _cleaning = replaced < left.Length ? (node.Time.GetTimestamp(), left[replaced]) : null;

        StoredCluster? Read(string key) => StoredCluster.Read(store, key, cancellation);
    }

    private StoredCluster Describe(MetadataImage image)
    {
        StoredSettings? settings = image.Level < FeatureLevel.Recoverable ? null : new()
        {
            Records = [.. MetadataBackup.RecordsOf(image)],
            TopicDefaults = MetadataBackup.TopicDefaultsOf(image, node.Settings),
        };
        return new StoredCluster
        {
            Format = StoredJson.FormatAt(image.Level),
            ClusterId = image.ClusterId,
            NextProducerId = ((image.NextProducerId / ProducerIdsApart) + 2) * ProducerIdsApart,
            Topics =
            [
                .. image.Topics.Values.OrderBy(topic => topic.Name, StringComparer.Ordinal).Select(topic => new StoredTopic
                {
                    Name = topic.Name,
                    Id = topic.Id.Value,
                    Partitions = topic.Partitions.Length,
                    ReplicationFactor = topic.FullFactor,
                    Configs = new SortedDictionary<string, string>(topic.Configs, StringComparer.Ordinal),
                    IsCopyDeleted = settings is not null && RemoteConfigs.IsCopyDeleted(image, topic, node.Self, node.Settings),
                }),
            ],
            Settings = settings,
        };
    }
}
