using Akka.Actor;
using Akka.Event;
using Chronik.Broker.Partitions;
using Chronik.Metadata;
using Chronik.Model;

namespace Chronik.Broker.Controller;

/// <summary>Derives this node's replicas and their settings from the metadata, and tells /partitions.</summary>
internal sealed class LocalReplicas(ControllerSetup setup, IActorRef partitions, IActorRef groups, ILoggingAdapter logger)
{
    private bool _isStandby; // A standby has a replica of every partition.

    /// <summary>Tells /partitions the changes of some records.</summary>
    /// <param name="before">The metadata without the records.</param>
    /// <param name="image">The metadata with the records.</param>
    /// <param name="records">The records.</param>
    /// <param name="leads">True on the controller, which logs new and deleted topics.</param>
    public void Follow(MetadataImage before, MetadataImage image, List<(KafkaOffset Offset, MetadataRecord Record)> records, bool leads)
    {
        List<ReplicaAssigned> assign = [];
        Dictionary<PartitionId, PartitionImage> moved = [];
        List<TopicImage> gone = [];
        HashSet<TopicId> configure = [];
        // Every group gains or loses a member, and this node may gain or lose replicas.
        if (!before.Standbys.SequenceEqual(image.Standbys)) partitions.Tell(AllReplicas(image));
        foreach ((_, MetadataRecord record) in records)
        {
            switch (record)
            {
                case TopicCreated created when image.TopicsById.TryGetValue(created.Id, out TopicImage? topic):
                    if (leads) logger.Info("topic {0} was created with {1} partitions", topic.Name, created.Partitions.Length);
                    configure.Add(topic.Id);
                    assign.AddRange(ReplicasOf(topic, 0, created.Partitions.Length));
                    AddStandbys(topic, 0);
                    break;
                case PartitionsAdded added when image.TopicsById.TryGetValue(added.Id, out TopicImage? topic):
                    assign.AddRange(ReplicasOf(topic, added.First, added.Partitions.Length));
                    AddStandbys(topic, added.First);
                    break;
                case TopicDeleted deleted when before.TopicsById.TryGetValue(deleted.Id, out TopicImage? topic):
                    if (leads) logger.Info("topic {0} was deleted", topic.Name);
                    gone.Add(topic);
                    break;
                case ReassignmentChanged changed when image.TopicsById.TryGetValue(changed.Id, out TopicImage? topic):
                    assign.AddRange(ReplicasOf(topic, changed.Partition, 1));
                    moved[new PartitionId(changed.Id, changed.Partition)] = topic.Partitions[changed.Partition];
                    break;
                case ConfigChanged { Resource.Kind: ConfigResourceKind.Topic } changed
                    when image.Topics.TryGetValue(changed.Resource.Name, out TopicImage? topic):
                    configure.Add(topic.Id);
                    break;
                case ConfigChanged { Resource.Kind: ConfigResourceKind.Broker } or LevelChanged:
                    // A broker's default applies to every topic that does not override it. The level decides which topics are copied.
                    configure.UnionWith(image.TopicsById.Keys);
                    break;
            }
        }

        foreach (TopicId id in configure) partitions.Tell(new ConfigureTopic(id, ConfigOf(image, image.TopicsById[id])));
        if (gone.Count > 0) partitions.Tell(new UnassignReplicas([.. gone.SelectMany(AllReplicasOf).Select(replica => replica.Group)]));
        bool haveTopicsChanged = records.Exists(entry => entry.Record is TopicCreated or TopicDeleted or PartitionsAdded);
        if (haveTopicsChanged) groups.Tell(new TopicsChanged(image, gone));
        if (assign.Count > 0) partitions.Tell(new AssignReplicas(assign));
        if (moved.Count == 0) return;
        List<PartitionId> left = [.. moved.Where(entry => !IsHere(entry.Value)).Select(entry => entry.Key)];
        if (left.Count > 0) partitions.Tell(new UnassignReplicas(left, AreElsewhere: true));
        partitions.Tell(new PartitionsMoved([.. moved.Where(entry => IsHere(entry.Value))]));

        // A new group starts with its voters; its leader adds the standbys.
        void AddStandbys(TopicImage topic, int first)
        {
            if (image.Standbys.IsEmpty) return;
            for (int i = first; i < topic.Partitions.Length; i++) moved[new PartitionId(topic.Id, i)] = topic.Partitions[i];
        }
    }

    private bool IsHere(PartitionImage partition) => _isStandby || partition.Replicas.Contains(setup.Node.Self);

    /// <summary>Sends everything to /partitions, because after a restatement of the log, changes may have been skipped.</summary>
    public void FollowAll(MetadataImage before, MetadataImage image)
    {
        List<TopicImage> gone = [.. before.TopicsById.Values.Where(topic => !image.TopicsById.ContainsKey(topic.Id))];
        groups.Tell(new TopicsChanged(image, gone));
        partitions.Tell(AllReplicas(image));
    }

    public void ConfigureAll(MetadataImage image)
    {
        foreach (TopicImage topic in image.TopicsById.Values) partitions.Tell(new ConfigureTopic(topic.Id, ConfigOf(image, topic)));
    }

    private ReconcileReplicas AllReplicas(MetadataImage image)
    {
        _isStandby = image.Standbys.Contains(setup.Node.Self);
        setup.Node.Storage.Owner.StandBy(_isStandby);
        return new ReconcileReplicas(
            [.. image.Topics.Values.SelectMany(AllReplicasOf)],
            [.. image.Topics.Values.Select(topic => KeyValuePair.Create(topic.Id, ConfigOf(image, topic)))],
            [
                .. image.Topics.Values.SelectMany(topic => topic.Partitions
                    .Select((partition, i) => KeyValuePair.Create(new PartitionId(topic.Id, i), partition))
                    .Where(entry => IsHere(entry.Value))),
            ])
        {
            Standbys = image.Standbys,
        };
    }

    private IEnumerable<ReplicaAssigned> AllReplicasOf(TopicImage topic) => ReplicasOf(topic, 0, topic.Partitions.Length);

    private IEnumerable<ReplicaAssigned> ReplicasOf(TopicImage topic, int first, int count)
    {
        for (int i = first; i < first + count; i++)
        {
            PartitionImage partition = topic.Partitions[i];
            int at = partition.Replicas.IndexOf(setup.Node.Self);
            PartitionId partitionId = new(topic.Id, i);
            TopicPartition name = new(topic.Name, i);
            if (at < 0)
            {
                if (_isStandby) yield return ReplicaAssigned.Newcomer(partitionId, name);
                continue;
            }

            // Partitions from before directories had ids have an empty one; no directory can have been lost there.
            bool isLost = partition.Directories[at] != Guid.Empty && partition.Directories[at] != setup.Node.Peers.Directory;
            if (partition.Adding.Contains(setup.Node.Self) || (partition.IsMoving && isLost))
                yield return ReplicaAssigned.Newcomer(partitionId, name);
            else if (partition.IsMoving)
                // The replica exists already, and reads its current members from its log.
                yield return new ReplicaAssigned(partitionId, name, []);
            else
                yield return new ReplicaAssigned(partitionId, name, partition.Replicas)
                {
                    Directories = partition.Directories[at] == Guid.Empty ? [] : partition.Directories,
                };
        }
    }

    private TopicConfig ConfigOf(MetadataImage image, TopicImage topic) =>
        TopicConfigs.Parse(image, topic, setup.Node.Self, setup.Settings);
}
