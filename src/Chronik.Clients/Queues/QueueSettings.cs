using Chronik.Metadata;

namespace Chronik.Clients;

/// <summary>Tells from a topic's settings whether it holds waiting records or dead letters.</summary>
internal static class QueueSettings
{
    public static string? ScheduleTargetOf(TopicImage topic) => ScheduleConfigs.TargetOf(topic.Configs);

    public static bool TakesDeadLetters(TopicImage topic) =>
        bool.TryParse(topic.Configs.GetValueOrDefault(DeadLetterConfigs.Consent), out bool takes) && takes;
}
