using System.Collections.Immutable;
using Chronik.Model;

namespace Chronik.Metadata;

/// <summary>Decides on the commands that create and delete topics, or add partitions.</summary>
internal static class TopicCommands
{
    public const string DeletionDisabled = "Deletion is disabled: delete.topic.enable=false.";

    public static bool IsDeletionEnabled(Draft draft) =>
        BrokerConfigs.BooleanValue(draft.Image, draft.Context.Self, draft.Context.Settings, "delete.topic.enable");

    public static IEnumerable<TopicResult> Create(Draft draft, CreateTopics create)
    {
        HashSet<string> duplicates = Duplicates.Of(create.Topics.Select(topic => topic.Name));
        foreach (NewTopic topic in create.Topics)
        {
            yield return duplicates.Contains(topic.Name)
                ? Refused(topic.Name, KafkaError.InvalidRequest, $"Duplicate topic name: '{topic.Name}' appears more than once.")
                : CreateOne(draft, TopicChangeKind.Create, topic, draft.Context.NewTopicId);
        }
    }

    public static IEnumerable<TopicResult> Delete(Draft draft, DeleteTopics delete)
    {
        HashSet<string> namedTwice = Duplicates.Of(delete.Topics.Where(topic => topic.Name is not null).Select(topic => topic.Name!));
        HashSet<TopicId> idTwice = Duplicates.Of(delete.Topics.Where(topic => topic.Id != TopicId.None).Select(topic => topic.Id));
        bool enabled = IsDeletionEnabled(draft);
        foreach (TopicReference topic in delete.Topics)
        {
            string? name = topic.Name;
            bool hasId = topic.Id != TopicId.None;
            if (name is not null && hasId)
                yield return Refused(name, KafkaError.InvalidRequest, "You may not specify both topic name and topic id.", topic.Id);
            else if (name is null && !hasId)
                yield return Refused(name, KafkaError.InvalidRequest, "Neither topic name nor id were specified.");
            else if (name is not null && namedTwice.Contains(name))
                yield return Refused(name, KafkaError.InvalidRequest, $"Duplicate topic name: '{name}' appears more than once.");
            else if (hasId && idTwice.Contains(topic.Id))
                yield return Refused(name, KafkaError.InvalidRequest, $"Duplicate topic id: {topic.Id} appears more than once.", topic.Id);
            else if (!enabled)
                yield return Refused(name, KafkaError.TopicDeletionDisabled, DeletionDisabled, topic.Id);
            else
                yield return DeleteOne(draft, topic);
        }
    }

    public static IEnumerable<TopicResult> AddPartitions(Draft draft, CreatePartitions extend)
    {
        HashSet<string> duplicates = Duplicates.Of(extend.Topics.Select(topic => topic.Name));
        foreach (MorePartitions topic in extend.Topics)
        {
            yield return duplicates.Contains(topic.Name)
                ? Refused(topic.Name, KafkaError.InvalidRequest, $"Duplicate topic name: '{topic.Name}' appears more than once.")
                : AddPartitionsTo(draft, topic);
        }
    }

    public static TopicResult CreateOne(Draft draft, TopicChangeKind kind, NewTopic topic, Func<TopicId> newId)
    {
        Refusal? refusal = RefuseName(draft.Image, topic.Name);
        if (refusal is not null) return Refused(topic.Name, refusal.Error, refusal.Message);

        ImmutableSortedDictionary<string, string>.Builder configs = MetadataImage.NoConfigs.ToBuilder();
        foreach ((string key, string? value) in topic.Configs)
        {
            string? reason = RefuseConfig(draft, topic.Name, key, value);
            if (reason is null && configs.ContainsKey(key)) reason = $"Config {key} appears more than once.";
            if (reason is not null) return Refused(topic.Name, KafkaError.InvalidConfig, reason);
            configs[key] = ConfigValues.Canonical(TopicConfigs.Find(key)!, value!);
        }

        // A topic with key.index=versions gets its own cleanup policy, so that a later change of the brokers' default cannot compact it.
        if (KeyIndexConfigs.ModeOf(configs) == KeyIndexMode.Versions)
            configs.TryAdd(TopicConfigs.CleanupPolicy, ConfigCommands.DefaultOf(draft, TopicConfigs.CleanupPolicy));
        if (ScheduleConfigs.TargetOf(configs) is not null)
            foreach ((string key, string value) in ScheduleConfigs.Implied) configs.TryAdd(key, value);
        if (kind == TopicChangeKind.Create && SchemasTopic.IsOfRegistry(topic.Name, draft.Context.Settings))
        {
            foreach ((string key, string value) in SchemasTopic.Implied) configs.TryAdd(key, value);
            if (topic is { PartitionCount: -1, Assignments.Count: 0 }) topic = topic with { PartitionCount = 1 };
        }

        int partitionCount = Math.Max(topic.PartitionCount, topic.Assignments.Count);
        refusal = TopicRules.FindRefusal(
            new TopicChange(draft, kind, topic.Name, configs.ToImmutable()) { AddedPartitions = partitionCount });
        if (refusal is not null) return Refused(topic.Name, refusal.Error, refusal.Message);

        ImmutableArray<PartitionImage> partitions = [];
        refusal = topic.Assignments.Count > 0
            ? NewPartitions.FromAssignments(draft, topic, out partitions)
            : NewPartitions.Choose(draft, topic, configs.ToImmutable(), out partitions);
        if (refusal is null) refusal = NewPartitions.RefuseLoad(draft, partitions);
        if (refusal is not null) return Refused(topic.Name, refusal.Error, refusal.Message);

        TopicId id = newId();
        draft.Add(new TopicCreated(topic.Name, id, partitions, configs.ToImmutable()));
        AddIsr(draft, id, firstPartition: 0);
        TopicImage created = draft.Image.TopicsById[id];
        ReplicationFactors.NoteChoice(draft, kind, topic, created);
        return new TopicResult(KafkaError.None, null, topic.Name, id)
        {
            PartitionCount = created.Partitions.Length,
            ReplicationFactor = created.ReplicationFactor,
            Configs = TopicConfigs.Describe(draft.Image, created, draft.Context.Self, draft.Context.Settings),
        };
    }

    private static string? RefuseConfig(Draft draft, string topic, string key, string? value)
    {
        if (value is null) return $"Null value not supported for topic configs: {key}";
        return TopicConfigs.Refusal(key, value) ?? ConfigCommands.RefuseDataCenter(draft, key, value);
    }

    private static Refusal? RefuseName(MetadataImage image, string name)
    {
        if (TopicNames.Refusal(name) is { } reason) return new(KafkaError.InvalidTopicException, reason);
        if (name == TopicNames.ClusterMetadata) return new(KafkaError.InvalidRequest, $"Creation of internal topic {name} is prohibited.");
        if (image.Topics.ContainsKey(name)) return new(KafkaError.TopicAlreadyExists, $"Topic '{name}' already exists.");
        if (MetadataImage.CollisionKeyOf(name) is { } shape && image.NamesByShape.TryGetValue(shape, out string? other))
        {
            string message = $"Topic '{name}' collides with existing topic '{other}': '.' and '_' count as the same character.";
            return new(KafkaError.InvalidTopicException, message);
        }

        return null;
    }

    private static TopicResult DeleteOne(Draft draft, TopicReference reference)
    {
        TopicImage? topic = reference.Name is not null
            ? draft.Image.Topics.GetValueOrDefault(reference.Name)
            : draft.Image.TopicsById.GetValueOrDefault(reference.Id);
        if (topic is null)
        {
            return reference.Name is not null
                ? Refused(reference.Name, KafkaError.UnknownTopicOrPartition, $"Topic '{reference.Name}' does not exist.")
                : Refused(null, KafkaError.UnknownTopicId, $"No topic has the id {reference.Id}.", reference.Id);
        }

        if (SchemasTopic.IsGuarded(draft, topic))
            return Refused(topic.Name, KafkaError.PolicyViolation, SchemasTopic.DeletionRefusal, topic.Id);
        // Deleting a schemas topic that has lost its majority counts as a recovery, after which old schema ids must not be reused. The
        // registry learns of a recovery from the jump in producer ids, and then lets its schema ids jump too.
        if (SchemasTopic.HasLostMajority(draft.Image, topic))
            draft.Add(new ProducerIdsAllocated(draft.Image.NextProducerId + RecoveryGaps.ProducerIds));
        draft.Add(new TopicDeleted(topic.Id));
        return new TopicResult(KafkaError.None, null, topic.Name, topic.Id);
    }

    private static TopicResult AddPartitionsTo(Draft draft, MorePartitions more)
    {
        if (!draft.Image.Topics.TryGetValue(more.Name, out TopicImage? topic))
            return Refused(more.Name, KafkaError.UnknownTopicOrPartition, $"Topic '{more.Name}' does not exist.");
        if (TopicNames.IsInternal(topic.Name))
        {
            string message = $"The number of partitions of {topic.Name} is fixed, because it decides which partition holds which group.";
            return Refused(topic.Name, KafkaError.InvalidRequest, message, topic.Id);
        }

        int current = topic.Partitions.Length;
        if (more.TotalCount <= current)
        {
            string message = more.TotalCount == current
                ? $"Topic already has {current} partition(s)."
                : $"The topic {topic.Name} currently has {current} partition(s); {more.TotalCount} would not be an increase.";
            return Refused(topic.Name, KafkaError.InvalidPartitions, message, topic.Id);
        }

        int count = more.TotalCount - current;
        TopicChange change = new(draft, TopicChangeKind.AddPartitions, topic.Name, topic.Configs) { AddedPartitions = count };
        if (TopicRules.FindRefusal(change) is { } broken) return Refused(topic.Name, broken.Error, broken.Message, topic.Id);
        ImmutableArray<PartitionImage> partitions = [];
        Refusal? refusal = more.Assignments is null
            ? NewPartitions.Choose(draft, count, topic.ReplicationFactor, topic.Configs, out partitions)
            : NewPartitions.FromAssignments(draft, topic, count, more.Assignments, out partitions);
        if (refusal is null) refusal = NewPartitions.RefuseLoad(draft, partitions);
        if (refusal is not null) return Refused(topic.Name, refusal.Error, refusal.Message, topic.Id);
        draft.Add(new PartitionsAdded(topic.Id, current, partitions));
        AddIsr(draft, topic.Id, current);
        return new TopicResult(KafkaError.None, null, topic.Name, topic.Id)
        {
            PartitionCount = more.TotalCount,
            ReplicationFactor = topic.ReplicationFactor,
        };
    }

    /// <summary>
    /// Leaves unreachable brokers out of a new partition's in-sync replicas, so that they do not count for min.insync.replicas.
    /// </summary>
    public static void AddIsr(Draft draft, TopicId id, int firstPartition)
    {
        ImmutableArray<PartitionImage> partitions = draft.Image.TopicsById[id].Partitions;
        for (int i = firstPartition; i < partitions.Length; i++)
        {
            ImmutableArray<NodeId> replicas = partitions[i].Replicas;
            ImmutableArray<NodeId> reachable = [.. replicas.Where(replica => !draft.IsAway(draft.Image.Brokers[replica]))];
            if (reachable.Length > 0 && reachable.Length < replicas.Length)
                draft.Add(new IsrChanged(id, i, LeaderEpoch.BeforeFirst, reachable));
        }
    }

    private static TopicResult Refused(string? name, KafkaError error, string? message, TopicId id = default) =>
        new(error, message, name, id);
}
