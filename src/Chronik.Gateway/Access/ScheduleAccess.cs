using Chronik.Metadata;

namespace Chronik.Gateway.Access;

/// <summary>Who creates, changes or fills a schedule makes the broker write to its target, and so needs Write there.</summary>
internal static class ScheduleAccess
{
    /// <summary>Null for a topic without a schedule.</summary>
    public static AclResource? TargetOf(TopicImage? topic) =>
        topic is not null && ScheduleConfigs.TargetOf(topic.Configs) is { } target ? AclResource.Topic(target) : null;
}
