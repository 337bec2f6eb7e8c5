using Chronik.Metadata;

namespace Chronik.Gateway.Access;

/// <summary>Finds a schedule's target. A client needs Write on it to create or change the schedule, or to produce to it.</summary>
internal static class ScheduleAccess
{
    /// <summary>Null for a topic without a schedule.</summary>
    public static AclResource? TargetOf(TopicImage? topic) =>
        topic is not null && ScheduleConfigs.TargetOf(topic.Configs) is { } target ? AclResource.Topic(target) : null;
}
