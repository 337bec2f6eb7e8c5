using Chronik.Model;

namespace Chronik.Client;

/// <summary>
/// Gives a topic the setting without which the default retention would delete what an application needs. A value that was chosen stays.
/// </summary>
internal static class TopicKeeping
{
    private const string Retention = "retention.ms";
    private const string DefaultRetention = "604800000";

    /// <summary>A broker's log.retention.hours has the source "default", too, so only the value shows that it was chosen.</summary>
    public static bool IsDefaultRetention(SettingRow row) => row is { Name: Retention, Source: "default", Value: DefaultRetention };

    /// <summary>A broadcast reads its whole topic at each start, so the records are state.</summary>
    /// <exception cref="ClientException">A temporary failure.</exception>
    public static Task KeepStateAsync(KafkaCluster cluster, string topic, Action<string> warn) =>
        SetAsync(cluster, topic, Retention, "-1", "the broadcast's records", warn, isNeeded: rows =>
            rows.Any(IsDefaultRetention) && rows.Any(row => row is { Name: "cleanup.policy", Value: "delete" }));

    /// <summary>The brokers keep the open letters of a topic that has this setting. Brokers without it are left alone.</summary>
    /// <exception cref="ClientException">A temporary failure.</exception>
    public static Task KeepLettersAsync(KafkaCluster cluster, string topic, Action<string> warn) =>
        SetAsync(cluster, topic, QueueKeys.TakesLetters, "true", "open dead letters", warn, isNeeded: rows =>
            rows.Any(row => row is { Name: QueueKeys.TakesLetters, Source: "default" }));

    private static async Task SetAsync(
        KafkaCluster cluster, string topic, string name, string value, string subject, Action<string> warn,
        Func<IReadOnlyList<SettingRow>, bool> isNeeded)
    {
        try
        {
            if (isNeeded(await TopicSettings.ReadAsync(cluster, topic))) await TopicSettings.AlterAsync(cluster, topic, [(name, value)]);
        }
        catch (ClientException e) when (e.Error != KafkaError.None && !e.IsRetriable())
        {
            string command = ShellCommand.LineWithName(["topic", "config"], topic, $"{name}={value}");
            warn($"This user cannot make sure that {topic} keeps {subject} ({e.Error}). If it does not, run: {command}");
        }
    }
}
