using System.Collections.Immutable;
using Chronik.Model;

namespace Chronik.Metadata;

/// <summary>The cluster's metadata at one offset of the metadata log. Immutable, so readers always see a consistent state.</summary>
/// <remarks>
/// The persistent dictionaries share most of their nodes between images. So a change to one of thousands of topics is cheap, and readers
/// may keep old images. Each topic is in both dictionaries, by name and by id.
/// </remarks>
internal sealed class MetadataImage : ITopicCatalogue
{
    internal static readonly ImmutableSortedDictionary<string, string> NoConfigs =
        ImmutableSortedDictionary.Create<string, string>(StringComparer.Ordinal);

    public static readonly MetadataImage Empty = new();

    /// <summary>Number of records that were applied.</summary>
    public long Version { get; private init; }

    /// <summary>The cluster's id for clients; empty until the cluster is created.</summary>
    public string ClusterId { get; private init; } = "";

    /// <summary>The cluster's level (<see cref="FeatureLevel"/>), which limits the types of new records. It never decreases.</summary>
    public int Level { get; private init; } = FeatureLevel.None;

    public ImmutableDictionary<string, TopicImage> Topics { get; private init; } =
        ImmutableDictionary.Create<string, TopicImage>(StringComparer.Ordinal);

    public ImmutableDictionary<TopicId, TopicImage> TopicsById { get; private init; } = ImmutableDictionary<TopicId, TopicImage>.Empty;

    public ImmutableDictionary<NodeId, BrokerImage> Brokers { get; private init; } = ImmutableDictionary<NodeId, BrokerImage>.Empty;

    /// <summary>Brokers that were removed and have not registered again.</summary>
    public ImmutableHashSet<NodeId> Unregistered { get; private init; } = [];

    public ImmutableArray<NodeId> Standbys { get; private init; } = [];

    /// <summary>Configs of brokers that were changed at run time. The key is a broker's id, or the empty string for all brokers.</summary>
    public ImmutableDictionary<string, ImmutableSortedDictionary<string, string>> BrokerConfigs { get; private init; } =
        ImmutableDictionary.Create<string, ImmutableSortedDictionary<string, string>>(StringComparer.Ordinal);

    /// <summary>Configs that groups have of their own, by the group's id.</summary>
    public ImmutableDictionary<string, ImmutableSortedDictionary<string, string>> GroupConfigs { get; private init; } =
        ImmutableDictionary.Create<string, ImmutableSortedDictionary<string, string>>(StringComparer.Ordinal);

    /// <summary>Subscriptions to metrics of clients, by name.</summary>
    public ImmutableDictionary<string, ImmutableSortedDictionary<string, string>> ClientMetrics { get; private init; } =
        ImmutableDictionary.Create<string, ImmutableSortedDictionary<string, string>>(StringComparer.Ordinal);

    /// <summary>Access control, users, quotas and tokens.</summary>
    public SecurityImage Security { get; private init; } = SecurityImage.Empty;

    /// <summary>All lower producer ids are allocated.</summary>
    public long NextProducerId { get; private init; }

    public ImmutableDictionary<NodeId, int> ReplicaCounts { get; private init; } = ImmutableDictionary<NodeId, int>.Empty;

    /// <summary>Number of partitions per preferred leader.</summary>
    public ImmutableDictionary<NodeId, int> PreferredCounts { get; private init; } = ImmutableDictionary<NodeId, int>.Empty;

    public PartitionImage? Find(PartitionId group) =>
        TopicsById.TryGetValue(group.Topic, out TopicImage? topic) && (uint)group.Partition < (uint)topic.Partitions.Length
            ? topic.Partitions[group.Partition]
            : null;

    /// <summary>The configs that a resource has of its own. A topic must exist.</summary>
    public ImmutableSortedDictionary<string, string> ConfigsOf(ConfigResource resource) => resource.Kind switch
    {
        ConfigResourceKind.Topic => Topics[resource.Name].Configs,
        ConfigResourceKind.Group => GroupConfigs.GetValueOrDefault(resource.Name, NoConfigs),
        ConfigResourceKind.ClientMetrics => ClientMetrics.GetValueOrDefault(resource.Name, NoConfigs),
        _ => BrokerConfigs.GetValueOrDefault(resource.Name, NoConfigs),
    };

    IEnumerable<string> ITopicCatalogue.TopicNames => Topics.Keys;

    CataloguedTopic? ITopicCatalogue.FindTopic(string name) => Catalogued(Topics.GetValueOrDefault(name));

    CataloguedTopic? ITopicCatalogue.FindTopic(TopicId id) => Catalogued(TopicsById.GetValueOrDefault(id));

    private static CataloguedTopic? Catalogued(TopicImage? topic) =>
        topic is null ? null : new CataloguedTopic(topic.Name, topic.Id, topic.Partitions.Length);

    public int LiveCount => Brokers.Values.Count(broker => broker.IsLive);

    /// <summary>
    /// The topic names that contain '.' or '_', by their "shape": the name with '_' in place of '.'. Two topics with the same shape would
    /// share a metric name.
    /// </summary>
    internal ImmutableDictionary<string, string> NamesByShape { get; private init; } =
        ImmutableDictionary.Create<string, string>(StringComparer.Ordinal);

    /// <summary>True once a topic comes from the store of another cluster, so that nodes need not search for one.</summary>
    internal bool HasRestoreSources { get; private init; }

    /// <summary>
    /// Grows with each change of configs, and is comparable between nodes. The offset alone could go back, because a standby's take-over
    /// may lose the end of the metadata log. A take-over also makes the next producer id jump far ahead, so the sum still grows.
    /// </summary>
    internal long ConfigVersion => ConfigOffset + NextProducerId;

    /// <summary>The offset of the last record that created a topic or changed a config.</summary>
    private long ConfigOffset { get; init; }

    /// <summary>Applies a record that is not in the log yet.</summary>
    public MetadataImage Apply(MetadataRecord record) => Apply(record, KafkaOffset.Unknown);

    /// <summary>
    /// Applies a record of the metadata log. Records were checked before they were written, so a record that does not fit means a damaged
    /// log, and throws <see cref="InvariantViolationException"/>.
    /// </summary>
    /// <param name="at">The record's offset, which identifies a move that it starts (<see cref="PartitionImage.Move"/>).</param>
    public MetadataImage Apply(MetadataRecord record, KafkaOffset at) => record switch
    {
        ClusterFormed formed => new MetadataImage(this) { ClusterId = formed.ClusterId },
        LevelChanged changed => ChangeLevel(changed),
        TopicCreated created => Create(created).ConfiguredAt(at),
        TopicRestored restored => Restore(restored),
        TopicDeleted deleted => Delete(deleted),
        PartitionsAdded added => AddPartitions(added),
        IsrChanged changed => ChangeIsr(changed),
        ConfigChanged changed => ChangeConfig(changed).ConfiguredAt(at),
        ProducerIdsAllocated allocated => AllocateProducerIds(allocated),
        BrokerRegistered registered => new MetadataImage(this)
        {
            Brokers = Brokers.SetItem(registered.Id, new BrokerImage(registered.Id, registered.Endpoints, registered.Rack)
            {
                Directory = registered.Directory,
                Incarnation = registered.Incarnation,
                Protocol = registered.Protocol,
                DataCenter = registered.DataCenter,
                IsDraining = Brokers.GetValueOrDefault(registered.Id)?.IsDraining ?? false,
                IsLeaving = Brokers.GetValueOrDefault(registered.Id)?.IsLeaving ?? false,
                IsStandby = Brokers.GetValueOrDefault(registered.Id)?.IsStandby ?? false,
                IsDemoted = Brokers.GetValueOrDefault(registered.Id)?.IsDemoted ?? false,
            }),
            Unregistered = Unregistered.Remove(registered.Id),
        },
        BrokerUnregistered unregistered => new MetadataImage(this)
        {
            Brokers = Brokers.Remove(unregistered.Id),
            Unregistered = Unregistered.Add(unregistered.Id),
            Standbys = Standbys.Remove(unregistered.Id),
        },
        ReassignmentChanged changed => ChangeReplicas(changed, at),
        FactorWanted wanted => With(TopicOf(wanted.Id) with { WantedFactor = wanted.Factor }),
        BrokerLivenessChanged changed => ChangeLiveness(changed),
        BrokerDrainingChanged changed => ChangeDraining(changed),
        BrokerDemotionChanged changed => ChangeDemotion(changed),
        SecurityRecord security => new MetadataImage(this) { Security = Security.Apply(security) },
        MetadataRestated => new MetadataImage { Version = Version + 1 },
        _ => throw new ArgumentException($"no rule for {record.GetType().Name}", nameof(record)),
    };

    /// <summary>The topic's name with '_' in place of '.'; null if it contains neither.</summary>
    internal static string? CollisionKeyOf(string name) => name.AsSpan().ContainsAny('.', '_') ? name.Replace('.', '_') : null;

    private MetadataImage()
    {
    }

    /// <summary>
    /// Copies an image, and raises <c>Version</c> by 1. Code that makes several copies for one record sets <c>Version</c> itself, so that
    /// the record counts once.
    /// </summary>
    private MetadataImage(MetadataImage from)
    {
        Version = from.Version + 1;
        ClusterId = from.ClusterId;
        Level = from.Level;
        ConfigOffset = from.ConfigOffset;
        Topics = from.Topics;
        TopicsById = from.TopicsById;
        Brokers = from.Brokers;
        Unregistered = from.Unregistered;
        Standbys = from.Standbys;
        BrokerConfigs = from.BrokerConfigs;
        GroupConfigs = from.GroupConfigs;
        ClientMetrics = from.ClientMetrics;
        Security = from.Security;
        NextProducerId = from.NextProducerId;
        ReplicaCounts = from.ReplicaCounts;
        PreferredCounts = from.PreferredCounts;
        NamesByShape = from.NamesByShape;
        HasRestoreSources = from.HasRestoreSources;
    }

    /// <summary>True if offsets that were committed with this id belong to the topic that has the name now.</summary>
    /// <param name="id">None if the commit has named only the topic.</param>
    internal bool TakesOffsetsOf(string name, TopicId id) =>
        Topics.TryGetValue(name, out TopicImage? topic) && (id == TopicId.None || topic.Id.SharesOffsetsWith(id));

    private MetadataImage ChangeLevel(LevelChanged changed)
    {
        Invariant.Require(changed.Level > Level);
        return new MetadataImage(this) { Level = changed.Level };
    }

    private MetadataImage Create(TopicCreated created)
    {
        Invariant.Require(!Topics.ContainsKey(created.Name) && !TopicsById.ContainsKey(created.Id));
        TopicImage topic = new()
        {
            Name = created.Name,
            Id = created.Id,
            Partitions = created.Partitions,
            Configs = created.Configs,
        };
        return new MetadataImage(this)
        {
            Topics = Topics.Add(topic.Name, topic),
            TopicsById = TopicsById.Add(topic.Id, topic),
            ReplicaCounts = ReplicaCountsWith(topic.Partitions, by: 1),
            PreferredCounts = PreferredCountsWith(topic.Partitions, by: 1),
            NamesByShape = CollisionKeyOf(topic.Name) is { } shape ? NamesByShape.Add(shape, topic.Name) : NamesByShape,
        };
    }

    private MetadataImage Restore(TopicRestored restored)
    {
        TopicImage topic = TopicOf(restored.Id) with
        {
            RestoredEpoch = restored.Epoch,
            RestoredPartitions = restored.Partitions,
            RestoreSource = restored.Source,
        };
        return new MetadataImage(With(topic))
        {
            Version = Version + 1,
            HasRestoreSources = HasRestoreSources || restored.Source?.Store is not null,
        };
    }

    private MetadataImage Delete(TopicDeleted deleted)
    {
        TopicImage topic = TopicOf(deleted.Id);
        return new MetadataImage(this)
        {
            Topics = Topics.Remove(topic.Name),
            TopicsById = TopicsById.Remove(topic.Id),
            ReplicaCounts = ReplicaCountsWith(topic.Partitions, by: -1),
            PreferredCounts = PreferredCountsWith(topic.Partitions, by: -1),
            NamesByShape = CollisionKeyOf(topic.Name) is { } shape ? NamesByShape.Remove(shape) : NamesByShape,
        };
    }

    private MetadataImage AddPartitions(PartitionsAdded added)
    {
        TopicImage topic = TopicOf(added.Id);
        Invariant.Require(added.First == topic.Partitions.Length);
        topic = topic with { Partitions = topic.Partitions.AddRange(added.Partitions) };
        return new MetadataImage(this)
        {
            Topics = Topics.SetItem(topic.Name, topic),
            TopicsById = TopicsById.SetItem(topic.Id, topic),
            ReplicaCounts = ReplicaCountsWith(added.Partitions, by: 1),
            PreferredCounts = PreferredCountsWith(added.Partitions, by: 1),
        };
    }

    private MetadataImage ChangeIsr(IsrChanged changed)
    {
        TopicImage topic = TopicOf(changed.Id);
        Invariant.Require((uint)changed.Partition < (uint)topic.Partitions.Length);
        PartitionImage partition = topic.Partitions[changed.Partition] with { Isr = changed.Isr, IsrEpoch = changed.Epoch };
        return With(topic with { Partitions = topic.Partitions.SetItem(changed.Partition, partition) });
    }

    private MetadataImage ChangeReplicas(ReassignmentChanged changed, KafkaOffset at)
    {
        TopicImage topic = TopicOf(changed.Id);
        Invariant.Require((uint)changed.Partition < (uint)topic.Partitions.Length && changed.Replicas.Length > 0);
        PartitionImage before = topic.Partitions[changed.Partition];
        ImmutableArray<NodeId> inSync = [.. changed.Replicas.Where(before.Isr.Contains)]; // Added replicas are not in sync yet.
        PartitionImage after = before with
        {
            Replicas = changed.Replicas,
            Directories = changed.Directories,
            Adding = changed.Adding,
            Removing = changed.Removing,
            Isr = inSync.IsEmpty ? changed.Replicas : inSync,
            Move = changed.Adding.IsEmpty && changed.Removing.IsEmpty ? KafkaOffset.Unknown : at,
        };
        MetadataImage withoutPartition =
            new(this) { ReplicaCounts = ReplicaCountsWith([before], by: -1), PreferredCounts = PreferredCountsWith([before], by: -1) };
        return new MetadataImage(With(topic with { Partitions = topic.Partitions.SetItem(changed.Partition, after) }))
        {
            Version = Version + 1,
            ReplicaCounts = withoutPartition.ReplicaCountsWith([after], by: 1),
            PreferredCounts = withoutPartition.PreferredCountsWith([after], by: 1),
        };
    }

    private MetadataImage ChangeConfig(ConfigChanged changed)
    {
        string name = changed.Resource.Name;
        Invariant.Require(changed.Resource.Kind != ConfigResourceKind.Topic || Topics.ContainsKey(name));
        ImmutableSortedDictionary<string, string> before = ConfigsOf(changed.Resource);
        ImmutableSortedDictionary<string, string> configs =
            changed.Value is null ? before.Remove(changed.Key) : before.SetItem(changed.Key, changed.Value);
        return changed.Resource.Kind switch
        {
            ConfigResourceKind.Topic => With(Topics[name] with { Configs = configs }),
            ConfigResourceKind.Broker => new MetadataImage(this) { BrokerConfigs = Set(BrokerConfigs) },
            ConfigResourceKind.Group => new MetadataImage(this) { GroupConfigs = Set(GroupConfigs) },
            ConfigResourceKind.ClientMetrics => new MetadataImage(this) { ClientMetrics = Set(ClientMetrics) },
            _ => throw new InvariantViolationException($"no rule for configs of {changed.Resource}"),
        };

        ImmutableDictionary<string, ImmutableSortedDictionary<string, string>> Set(
            ImmutableDictionary<string, ImmutableSortedDictionary<string, string>> all) =>
            configs.IsEmpty ? all.Remove(name) : all.SetItem(name, configs);
    }

    private MetadataImage AllocateProducerIds(ProducerIdsAllocated allocated)
    {
        Invariant.Require(allocated.NextProducerId >= NextProducerId);
        return new MetadataImage(this) { NextProducerId = allocated.NextProducerId };
    }

    private MetadataImage ChangeLiveness(BrokerLivenessChanged changed)
    {
        Invariant.Require(Brokers.TryGetValue(changed.Id, out BrokerImage? broker));
        return new MetadataImage(this) { Brokers = Brokers.SetItem(changed.Id, broker with { IsLive = changed.IsLive }) };
    }

    private MetadataImage ChangeDraining(BrokerDrainingChanged changed)
    {
        Invariant.Require(Brokers.TryGetValue(changed.Id, out BrokerImage? broker));
        return new MetadataImage(this)
        {
            Brokers = Brokers.SetItem(changed.Id, broker with
            {
                IsDraining = changed.IsDraining,
                IsLeaving = changed.IsLeaving,
                IsStandby = changed.IsStandby,
            }),
            Standbys = changed.IsStandby ? [.. Standbys.Union([changed.Id])] : Standbys.Remove(changed.Id),
        };
    }

    private MetadataImage ChangeDemotion(BrokerDemotionChanged changed)
    {
        Invariant.Require(Brokers.TryGetValue(changed.Id, out BrokerImage? broker));
        return new MetadataImage(this) { Brokers = Brokers.SetItem(changed.Id, broker with { IsDemoted = changed.IsDemoted }) };
    }

    private MetadataImage With(TopicImage topic) => new(this)
    {
        Topics = Topics.SetItem(topic.Name, topic),
        TopicsById = TopicsById.SetItem(topic.Id, topic),
    };

    private TopicImage TopicOf(TopicId id)
    {
        Invariant.Require(TopicsById.TryGetValue(id, out TopicImage? topic));
        return topic;
    }

    /// <summary>Returns the counts after these partitions are added (by 1) or removed (by -1).</summary>
    private ImmutableDictionary<NodeId, int> ReplicaCountsWith(ImmutableArray<PartitionImage> partitions, int by)
    {
        ImmutableDictionary<NodeId, int>.Builder counts = ReplicaCounts.ToBuilder();
        foreach (PartitionImage partition in partitions)
            foreach (NodeId replica in partition.Replicas)
                counts[replica] = counts.GetValueOrDefault(replica) + by;
        return counts.ToImmutable();
    }

    private ImmutableDictionary<NodeId, int> PreferredCountsWith(ImmutableArray<PartitionImage> partitions, int by)
    {
        ImmutableDictionary<NodeId, int>.Builder counts = PreferredCounts.ToBuilder();
        foreach (PartitionImage partition in partitions)
            counts[partition.Replicas[0]] = counts.GetValueOrDefault(partition.Replicas[0]) + by;
        return counts.ToImmutable();
    }

    private MetadataImage ConfiguredAt(KafkaOffset at) => new(this) { Version = Version, ConfigOffset = at.Value };
}
