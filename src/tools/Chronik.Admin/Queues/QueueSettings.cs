using Chronik.Metadata;

namespace Chronik.Admin;

/// <summary>Tells from a topic's settings whether it holds waiting records.</summary>
internal static class QueueSettings
{
    public static string? ScheduleTargetOf(TopicImage topic) => ScheduleConfigs.TargetOf(topic.Configs);
}
