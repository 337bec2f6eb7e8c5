using Chronik.Metadata;

namespace Chronik.Clients;

/// <summary>Looks up the targets of schedules.</summary>
internal static class ScheduleTargets
{
    /// <summary>Null if the topic is no schedule, or if the caller may not see its settings.</summary>
    public static async Task<string?> FindAsync(KafkaCluster cluster, string topic) =>
        (await MoveLinks.ReadAsync(cluster, [new(ConfigResourceKind.Topic, topic)], created: [])).Targets.Values.FirstOrDefault();
}
