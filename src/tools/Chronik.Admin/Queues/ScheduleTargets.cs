using Chronik.Client;
using Chronik.Metadata;
using Chronik.Model;
using Chronik.Protocol.Messages;

namespace Chronik.Admin;

/// <summary>Looks up the targets of schedules.</summary>
internal static class ScheduleTargets
{
    /// <summary>Null if the topic is no schedule, or if the caller may not see its settings.</summary>
    public static async Task<string?> FindAsync(KafkaCluster cluster, string topic) =>
        (await DeliveryLinks.ReadAsync(cluster, [new(ConfigResourceKind.Topic, topic)], created: [])).Targets.FirstOrDefault().Value;

    /// <summary>A new schedule gets as many partitions as its target, so that each delivery can take many records.</summary>
    /// <returns>That number, or a note that the target is missing. Neither for other topics, and for a hidden target.</returns>
    public static async Task<(int? Partitions, string? Note)> ForNewTopicAsync(
        KafkaCluster cluster, IEnumerable<(string Name, string Value)> settings)
    {
        string? target = settings.LastOrDefault(setting => setting.Name == ScheduleConfigs.Target).Value?.Trim();
        if (string.IsNullOrEmpty(target)) return default;
        MetadataResponse.MetadataResponseTopic found = (await cluster.MetadataAsync([target])).Topics[0];
        if (found.Partitions.Count > 0) return (found.Partitions.Count, null);
        return (KafkaError)found.ErrorCode == KafkaError.UnknownTopicOrPartition
            ? (null, $"The target {target} does not exist yet. Records wait until you create it. Give it the same number of partitions.")
            : default;
    }
}
