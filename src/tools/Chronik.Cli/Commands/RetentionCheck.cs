using System.Globalization;
using Chronik.Client;
using Chronik.Metadata;
using Chronik.Model;

namespace Chronik.Cli;

/// <summary>Refuses a record that the topic's retention would delete at once. The broker would acknowledge it, as Kafka does.</summary>
internal sealed class RetentionCheck(KafkaCluster cluster, string topic)
{
    private long? _retentionMs; // Read for the first record with a timestamp, because that needs a permission. Negative for no limit.

    /// <exception cref="ClientException">The record has expired, or the topic's settings cannot be read.</exception>
    public async ValueTask RequireUnexpiredAsync(NewRecord record)
    {
        if (record.Timestamp is not (>= 0 and long timestamp)) return;
        _retentionMs ??= RetentionOf(await cluster.RetryAsync(topic, ReadSettingsAsync));
        if (_retentionMs < 0 || DateTimeOffset.UtcNow.ToUnixTimeMilliseconds() - timestamp <= _retentionMs) return;
        string command = ShellCommand.LineWithName(["topic", "config"], topic, [$"{TopicConfigs.RetentionMs}=-1"]);
        throw new ClientException(
            $"its timestamp is older than {TopicConfigs.RetentionMs}={_retentionMs} of {topic}, so retention would delete it at once. "
            + $"Run `{command}`, or leave the timestamps out.");
    }

    private static long RetentionOf(IReadOnlyList<SettingRow> settings)
    {
        bool expiresByOwnTime = ValueOf(TopicConfigs.CleanupPolicy).Contains("delete", StringComparison.Ordinal)
            && ValueOf(TopicConfigs.MessageTimestampType) != nameof(TimestampType.LogAppendTime);
        return expiresByOwnTime && long.TryParse(ValueOf(TopicConfigs.RetentionMs), CultureInfo.InvariantCulture, out long ms) ? ms : -1;

        string ValueOf(string name) => settings.FirstOrDefault(row => row.Name == name)?.Value ?? "";
    }

    private async Task<(IReadOnlyList<SettingRow>, KafkaError)> ReadSettingsAsync()
    {
        try
        {
            return (await TopicSettings.ReadAsync(cluster, topic), KafkaError.None);
        }
        catch (ClientException e) when (e.Error == KafkaError.UnknownTopicOrPartition)
        {
            return ([], KafkaError.LeaderNotAvailable); // The broker that answers may not know a new topic yet.
        }
        catch (ClientException e) when (e.Error == KafkaError.TopicAuthorizationFailed)
        {
            throw new ClientException(
                $"comparing its timestamp with the retention of {topic} needs the permission DescribeConfigs. "
                + "Ask for that, or leave the timestamps out.");
        }
    }
}
