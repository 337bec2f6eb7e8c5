using Chronik.Metadata;

namespace Chronik.Admin;

/// <summary>Tells from a topic's settings whether it holds waiting records or dead letters.</summary>
internal static class QueueSettings
{
    /// <summary>Null for a group whose failed records the broker does not keep.</summary>
    public static string? LetterTopicOf(MetadataImage image, string group) =>
        image.ConfigsOf(ConfigResource.OfGroup(group)).GetValueOrDefault(DeadLetterConfigs.Topic) is { Length: > 0 } topic ? topic : null;

    public static string? ScheduleTargetOf(TopicImage topic) => ScheduleConfigs.TargetOf(topic.Configs);
}
