using System.Collections.Immutable;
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
    private ImmutableHashSet<TopicId> _deleted = []; // The deletions that this node has read since the last ApplyImage.

    /// <summary>Call this for each deletion in the log, also while the node starts. Only such a record lets a topic's files go.</summary>
    public void NoteDeletion(TopicId topic) => _deleted = _deleted.Add(topic);

    /// <summary>Tells /partitions and the group coordinators what these metadata records have changed.</summary>
    /// <param name="before">The metadata without the records.</param>
    /// <param name="image">The metadata with the records.</param>
    /// <param name="records">The records.</param>
    /// <param name="leads">True on the controller, which logs new and deleted topics.</param>
    public void ApplyChanges(
        MetadataImage before, MetadataImage image, List<(KafkaOffset Offset, MetadataRecord Record)> records, bool leads)
    {
        List<ReplicaAssigned> assign = [];
        Dictionary<PartitionId, PartitionImage> moved = [];
        List<TopicImage> deletedTopics = [];
        HashSet<TopicId> configure = [];
        // When the standbys change, every Raft group gains or loses a member, and this node may gain or lose replicas.
        if (!before.Standbys.SequenceEqual(image.Standbys)) partitions.Tell(UpdateStandbyRoleAndListReplicas(image));
        foreach ((_, MetadataRecord record) in records)
        {
            switch (record)
            {
                case TopicCreated created when image.TopicsById.TryGetValue(created.Id, out TopicImage? topic):
                    if (leads) logger.Info("topic {0} was created with {1} partitions", topic.Name, created.Partitions.Length);
                    configure.Add(topic.Id);
                    assign.AddRange(ReplicasOf(topic, first: 0, created.Partitions.Length));
                    AddStandbys(topic, first: 0);
                    break;
                case PartitionsAdded added when image.TopicsById.TryGetValue(added.Id, out TopicImage? topic):
                    assign.AddRange(ReplicasOf(topic, added.First, added.Partitions.Length));
                    AddStandbys(topic, added.First);
                    break;
                case TopicDeleted deleted when before.TopicsById.TryGetValue(deleted.Id, out TopicImage? topic):
                    if (leads) logger.Info("topic {0} was deleted", topic.Name);
                    deletedTopics.Add(topic);
                    break;
                case ReassignmentChanged changed when image.TopicsById.TryGetValue(changed.Id, out TopicImage? topic):
                    assign.AddRange(ReplicasOf(topic, changed.Partition, count: 1));
                    moved[new PartitionId(changed.Id, changed.Partition)] = topic.Partitions[changed.Partition];
                    break;
                case ConfigChanged { Resource.Kind: ConfigResourceKind.Topic } changed
                    when image.Topics.TryGetValue(changed.Resource.Name, out TopicImage? topic):
                    configure.Add(topic.Id);
                    break;
                case ConfigChanged { Resource.Kind: ConfigResourceKind.Broker }:
                    // A broker's default applies to every topic that does not override it.
                    configure.UnionWith(image.TopicsById.Keys);
                    break;
            }
        }

        bool mayChangeFollowers = configure.Count > 0 || deletedTopics.Count > 0;
        if (mayChangeFollowers && setup.Settings.HasObjectStore) configure.UnionWith(ChangedFollowers(before, image));
        foreach (TopicId id in configure) partitions.Tell(new ConfigureTopic(id, ConfigOf(image, image.TopicsById[id])));
        if (deletedTopics.Count > 0)
            partitions.Tell(new UnassignReplicas([.. deletedTopics.SelectMany(AllReplicasOf).Select(replica => replica.Group)]));
        bool haveTopicsChanged =
            records.Exists(entry => entry.Record is TopicCreated or TopicRestored or TopicDeleted or PartitionsAdded);
        bool hasRestore = records.Exists(entry => entry.Record is TopicRestored);
        if (haveTopicsChanged) groups.Tell(new TopicsChanged(image, deletedTopics) { MayHaveUndo = hasRestore });
        if (assign.Count > 0) partitions.Tell(new AssignReplicas(assign));
        if (moved.Count == 0) return;
        List<PartitionId> movedAway = [.. moved.Where(entry => !IsHere(entry.Value)).Select(entry => entry.Key)];
        if (movedAway.Count > 0) partitions.Tell(new UnassignReplicas(movedAway, AreElsewhere: true));
        partitions.Tell(new PartitionsMoved([.. moved.Where(entry => IsHere(entry.Value))]));

        // A new Raft group starts with its voters only. Reporting the partition as moved makes its leader add the standbys.
        void AddStandbys(TopicImage topic, int first)
        {
            if (image.Standbys.IsEmpty) return;
            for (int i = first; i < topic.Partitions.Length; i++) moved[new PartitionId(topic.Id, i)] = topic.Partitions[i];
        }
    }

    /// <summary>The topics whose backup begins or ends because of a change to another topic.</summary>
    private IEnumerable<TopicId> ChangedFollowers(MetadataImage before, MetadataImage image)
    {
        if (RemoteConfigs.CopiesByDefault(image, setup.Node.Self, setup.Settings)) return [];
        HashSet<string> changed = [.. CopyFollowers.Of(before)];
        changed.SymmetricExceptWith(CopyFollowers.Of(image));
        return changed.Where(image.Topics.ContainsKey).Select(name => image.Topics[name].Id);
    }

    private bool IsHere(PartitionImage partition) => _isStandby || partition.Replicas.Contains(setup.Node.Self);

    /// <summary>
    /// Sends the whole state to /partitions. That is needed at the start, and after the metadata log was replaced by a copy of the current
    /// state, because this node may then have missed single changes.
    /// </summary>
    public void ApplyImage(MetadataImage before, MetadataImage image)
    {
        List<TopicImage> deletedTopics = [.. before.TopicsById.Values.Where(topic => !image.TopicsById.ContainsKey(topic.Id))];
        groups.Tell(new TopicsChanged(image, deletedTopics) { MayHaveUndo = true });
        partitions.Tell(UpdateStandbyRoleAndListReplicas(image));
        _deleted = [];
    }

    /// <summary>Gives the replicas the settings from before this node's start. An operator may have raised a retention since.</summary>
    public void ConfigureOutdated(MetadataImage image)
    {
        foreach (TopicImage topic in image.TopicsById.Values)
            partitions.Tell(new ConfigureTopic(topic.Id, ConfigOf(image, topic) with { MayBeOutdated = true, IsCopyDeleted = false }));
    }

    private ReconcileReplicas UpdateStandbyRoleAndListReplicas(MetadataImage image)
    {
        _isStandby = image.Standbys.Contains(setup.Node.Self);
        setup.Node.Storage.Owner.StandBy(_isStandby);
        ImmutableHashSet<TopicId> deleted = _deleted; // Another actor calls IsForgotten.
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
            IsForgotten = partitionId => image.Find(partitionId) is null && !deleted.Contains(partitionId.Topic),
        };
    }

    private IEnumerable<ReplicaAssigned> AllReplicasOf(TopicImage topic) => ReplicasOf(topic, first: 0, topic.Partitions.Length);

    /// <summary>This node's replicas among these partitions. A newcomer learns the Raft group's members from its leader.</summary>
    private IEnumerable<ReplicaAssigned> ReplicasOf(TopicImage topic, int first, int count)
    {
        for (int i = first; i < first + count; i++)
        {
            PartitionImage partition = topic.Partitions[i];
            int ownIndex = partition.Replicas.IndexOf(setup.Node.Self);
            PartitionId partitionId = new(topic.Id, i);
            TopicPartition name = new(topic.Name, i);
            if (ownIndex < 0)
            {
                if (_isStandby) yield return ReplicaAssigned.Newcomer(partitionId, name);
                continue;
            }

            // Partitions from before directories had ids have an empty one; no directory can have been lost there.
            bool hasLostDirectory =
                partition.Directories[ownIndex] != Guid.Empty && partition.Directories[ownIndex] != setup.Node.Peers.Directory;
            if (partition.Adding.Contains(setup.Node.Self) || (partition.IsMoving && hasLostDirectory))
                yield return ReplicaAssigned.Newcomer(partitionId, name);
            else if (partition.IsMoving)
                // The replica exists already, and reads its current members from its log.
                yield return new ReplicaAssigned(partitionId, name, []);
            else
                yield return new ReplicaAssigned(partitionId, name, partition.Replicas)
                {
                    Directories = partition.Directories[ownIndex] == Guid.Empty ? [] : partition.Directories,
                };
        }
    }

    private TopicConfig ConfigOf(MetadataImage image, TopicImage topic) =>
        TopicConfigs.Parse(image, topic, setup.Node.Self, setup.Settings);
}
