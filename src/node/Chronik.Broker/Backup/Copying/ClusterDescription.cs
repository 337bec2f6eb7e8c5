using Chronik.Broker.Partitions;
using Chronik.Metadata;
using Chronik.Model;
using Chronik.ObjectStore;

namespace Chronik.Broker.Backup;

/// <summary>A description that the store has.</summary>
internal sealed record WrittenDescription(string Key, byte[] Bytes, IReadOnlyList<StoredTopic> Topics);

/// <summary>
/// Describes the cluster's topics and settings in the object store. The controller writes a new description after each change. The
/// object's name begins with the metadata's offset. The calls block.
/// </summary>
/// <param name="epoch">The controller's epoch.</param>
internal sealed class ClusterDescription(BackupContext context, LeaderEpoch epoch)
{
    private const long ProducerIdStep = 1_000_000; // Rounds the next producer id up, so that new ids rarely need a new description.

    private readonly IObjectStore _store = context.Store;
    private WrittenDescription? _last;
    private long _writeCount;

    /// <summary>False while the restored topics are not in the metadata yet.</summary>
    public bool CanDescribe(MetadataImage image)
    {
        if (image.ClusterId.Length == 0) return false;

        // The command that creates the restored topics also raises the next producer id.
        bool awaitsRestore = context.Ownership.Plan is { IsTakeOver: false } plan && image.NextProducerId < plan.NextProducerId;
        return !awaitsRestore;
    }

    /// <summary>Makes the store have the description of an image. It keeps deleted topics until they are released.</summary>
    /// <param name="end">The end of the log from which the image was built.</param>
    /// <param name="released">The deleted topics that the <see cref="DeletionGate"/> has let through.</param>
    /// <param name="isCheck">True to test that the last object is still there, and intact.</param>
    /// <returns>Null if the store has another description under the same name. A later call then writes under a new name.</returns>
    public WrittenDescription? Write(
        MetadataImage image, KafkaOffset end, IReadOnlySet<Guid> released, bool isCheck, CancellationToken cancellation)
    {
        StoredCluster cluster = WithDeleted(Describe(image), _last?.Topics ?? ReadLatestTopics(cancellation), released);
        byte[] bytes = StoredJson.ToBytes(cluster);
        bool isUnchanged = _last is not null && _last.Bytes.AsSpan().SequenceEqual(bytes);
        if (isUnchanged && (!isCheck || IsIntact(_last!, cancellation))) return _last;
        _writeCount++;
        string key = $"{StoreKeys.Cluster(context.Ownership.Number, end)}-{StoreKeys.Format(epoch.Value)}-{StoreKeys.Format(_writeCount)}";
        // The store may get the object although the call fails. So its topics are remembered first, but with empty bytes:
        // the next call then sees a change, and writes again.
        _last = new WrittenDescription(key, [], cluster.Topics);
        if (!_store.TryCreate(key, bytes, cancellation)) return null;
        _last = _last with { Bytes = bytes };
        return _last;
    }

    /// <summary>
    /// Adds the deleted topics of the previous description that are not released yet. A deleted topic is left out if a new topic has its
    /// name, because a restore cannot make two topics of one name.
    /// </summary>
    private static StoredCluster WithDeleted(StoredCluster cluster, IReadOnlyList<StoredTopic> before, IReadOnlySet<Guid> released)
    {
        HashSet<string> names = [.. cluster.Topics.Select(topic => topic.Name)];
        IEnumerable<StoredTopic> kept = before.Where(topic => !names.Contains(topic.Name) && !released.Contains(topic.Id));
        return cluster with { Topics = [.. cluster.Topics.Concat(kept).OrderBy(topic => topic.Name, StringComparer.Ordinal)] };
    }

    private bool IsIntact(WrittenDescription written, CancellationToken cancellation) =>
        _store.Read(written.Key, cancellation) is { } bytes && bytes.AsSpan().SequenceEqual(written.Bytes);

    /// <summary>A damaged description must not keep the controller from writing a good one.</summary>
    private IReadOnlyList<StoredTopic> ReadLatestTopics(CancellationToken cancellation)
    {
        string? key = _store.List(StoreKeys.ClustersOf(context.Ownership.Number), cancellation).LastOrDefault().Key;
        // Until the first description, a restore brings the topics with which this cluster began. The plan of a take-over also has
        // topics that the surviving node never knew. They must not count as deleted, because the store has their only copy.
        if (key is null) return context.Ownership.Plan is { IsTakeOver: false } plan ? [.. plan.Topics.Select(topic => topic.Topic)] : [];
        if (_store.Read(key, cancellation) is not { } bytes) return [];
        try
        {
            return StoredJson.ReadCluster(key, bytes).Topics;
        }
        catch (ObjectStoreException)
        {
            return [];
        }
    }

    private StoredCluster Describe(MetadataImage image)
    {
        NodeContext node = context.Node;
        StoredSettings settings = new()
        {
            Records = [.. MetadataBackup.RecordsOf(image)],
            TopicDefaults = MetadataBackup.TopicDefaultsOf(image, node.Settings),
        };
        return new StoredCluster
        {
            Format = StoredJson.FormatWithJoins,
            ClusterId = image.ClusterId,
            // Rounding down and adding two steps leaves a margin of more than one step above the ids in use.
            NextProducerId = ((image.NextProducerId / ProducerIdStep) + 2) * ProducerIdStep,
            Topics =
            [
                .. image.Topics.Values.OrderBy(topic => topic.Name, StringComparer.Ordinal).Select(topic => new StoredTopic
                {
                    Name = topic.Name,
                    Id = topic.Id.Value,
                    Partitions = topic.Partitions.Length,
                    ReplicationFactor = topic.FullFactor,
                    IsFactorChosen = image.Level >= FeatureLevel.Newest && ReplicationFactors.IsChosen(image, topic),
                    Configs = new SortedDictionary<string, string>(topic.Configs, StringComparer.Ordinal),
                    IsCopyDeleted = settings is not null && RemoteConfigs.IsCopyDeleted(image, topic, node.Self, node.Settings),
                }),
            ],
            Settings = settings,
        };
    }
}
