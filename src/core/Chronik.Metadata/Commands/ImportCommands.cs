using System.Collections.Immutable;
using Chronik.Model;

namespace Chronik.Metadata;

/// <summary>Decides on the command that lets a copy begin again.</summary>
/// <remarks>
/// A partition's offsets never go back, so the copy is deleted and created again. Both records are in one batch: no node sees the name
/// without a topic, and no client can create another one in between.
/// </remarks>
internal static class ImportCommands
{
    public static ItemResult Restart(Draft draft, RestartImport restart)
    {
        TopicImage? topic = draft.Image.Topics.GetValueOrDefault(restart.Name);
        if (topic is null || !topic.Id.SharesOffsetsWith(restart.Id))
            return new(KafkaError.UnknownTopicId, $"No topic '{restart.Name}' has the id {restart.Id}.");
        if (topic.Id != restart.Id) return new(KafkaError.None, null); // An earlier attempt has succeeded.
        if (FindRefusal(draft, topic) is { } refusal) return new(refusal.Error, refusal.Message);

        TopicId id = topic.Id.Restarted(draft.Context.NewTopicId());
        if (id == topic.Id) return new(KafkaError.RequestTimedOut, "The new id equals the old one by chance. Try again.");
        ImmutableArray<PartitionImage> partitions = [.. topic.Partitions.Select(one => Placement.PartitionOn(draft.Image, one.Target))];
        draft.Add(new TopicDeleted(topic.Id));
        draft.Add(new TopicCreated(topic.Name, id, partitions, topic.Configs.Remove(ImportConfigs.ExactAt)));
        TopicCommands.AddIsr(draft, id, firstPartition: 0);
        if (topic.WantedFactor != 0) draft.Add(new FactorWanted(id, topic.WantedFactor));
        return new(KafkaError.None, null);
    }

    private static Refusal? FindRefusal(Draft draft, TopicImage topic)
    {
        if (ImportConfigs.SourceOf(topic.Configs) is null)
            return new(KafkaError.PolicyViolation, $"Only an unfinished copy can begin again: the topic has no {ImportConfigs.Source}.");
        if (!TopicCommands.IsDeletionEnabled(draft)) return new(KafkaError.TopicDeletionDisabled, TopicCommands.DeletionDisabled);
        return SchemasTopic.IsGuarded(draft, topic) ? new(KafkaError.PolicyViolation, SchemasTopic.DeletionRefusal) : null;
    }
}
