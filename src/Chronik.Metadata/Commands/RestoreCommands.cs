using Chronik.Model;

namespace Chronik.Metadata;

/// <summary>Creates the topics of a lost cluster again, with their ids.</summary>
internal static class RestoreCommands
{
    /// <summary>After a refusal, the caller must drop the records of the draft.</summary>
    public static ItemResult Restore(Draft draft, RestoreTopics restore)
    {
        if (draft.Requires(FeatureLevel.Compacting, "To restore topics") is { } refusal)
            return new ItemResult(refusal.Error, refusal.Message);
        // All topics were restored together. Topics that were deleted since stay deleted.
        if (draft.Image.Topics.Values.Any(topic => topic.RestoredEpoch == restore.Epoch)) return new ItemResult(KafkaError.None, null);
        if (draft.Image.Topics.Keys.Order(StringComparer.Ordinal).FirstOrDefault() is { } other)
        {
            string message = $"This cluster has the topic {other}. Topics can be restored only to a new cluster without topics. Keep "
                + "clients away until then, because they create topics.";
            return new ItemResult(KafkaError.InvalidRequest, message);
        }

        if (draft.Image.NextProducerId < restore.NextProducerId) draft.Add(new ProducerIdsAllocated(restore.NextProducerId));
        int brokers = draft.Image.Brokers.Values.Count(broker => !broker.IsDraining);
        foreach (TopicToRestore wanted in restore.Topics)
        {
            NewTopic topic = wanted.Topic with { ReplicationFactor = Math.Min(wanted.Topic.ReplicationFactor, Math.Max(1, brokers)) };
            if (TopicCommands.CreateOne(draft, TopicChangeKind.Restore, topic, () => wanted.Id) is { Error: not KafkaError.None } refused)
                return new ItemResult(refused.Error, $"The topic {topic.Name} cannot be restored: {refused.Message}");
            draft.Add(new TopicRestored(wanted.Id, restore.Epoch, topic.PartitionCount));
        }

        return new ItemResult(KafkaError.None, null);
    }
}
