using Chronik.Model;
using Chronik.Protocol.Messages;
using Chronik.Server.Configuration;

namespace Chronik.Client;

/// <summary>The topics that an application creates at its start.</summary>
internal sealed class StartTopics(IDictionary<string, int> topics, IDictionary<string, Dictionary<string, string>> settings)
{
    /// <summary>How long failures are retried.</summary>
    public TimeSpan Timeout { get; init; } = TimeSpan.FromSeconds(30);

    /// <summary>Completes when the topics exist. Connects only if there are any.</summary>
    /// <exception cref="ChronikStartException">A topic cannot be created.</exception>
    public async Task CreateAsync(IDialer dialer, Action<string> warn, CancellationToken stop = default)
    {
        if (settings.Keys.Except(topics.Keys).FirstOrDefault() is { } unknown)
            throw new ChronikStartException($"TopicSettings names {unknown}: add it to Topics, with its number of partitions.");
        using KafkaCluster cluster = new(dialer, Timeout, stop) { RetriesFromStart = true };

        // Topics with schedule.target come last (false sorts before true), because their target topic must exist first.
        foreach (string topic in topics.Keys.OrderBy(name => SettingsOf(name).ContainsKey(TopicSettings.ScheduleTarget)))
            await CreateIfMissingAsync(cluster, topic, warn);
    }

    /// <param name="warn">Is told if an existing topic has other settings; null to compare none.</param>
    /// <exception cref="ChronikStartException">The topic cannot be created.</exception>
    public async Task CreateIfMissingAsync(KafkaCluster cluster, string topic, Action<string>? warn = null)
    {
        try
        {
            // Looks first, because a user may be allowed to use a topic, but not to create it.
            if (!await ExistsAsync(cluster, topic)) await CreateAsync(cluster, topic, topics[topic], SettingsOf(topic));
            else if (warn is not null) await WarnOfOtherSettingsAsync(cluster, topic, warn);
        }
        catch (ClientException e)
        {
            string cure = e.Error == KafkaError.TopicAuthorizationFailed
                ? $" An administrator can create the topic: {CommandFor(topic, topics[topic], SettingsOf(topic))}"
                : "";
            throw new ChronikStartException($"The topic {topic} was not created: {e.Message}{cure}", e);
        }
    }

    /// <summary>Completes when the topic exists, even if another client has created it.</summary>
    public static Task CreateAsync(KafkaCluster cluster, string topic, int partitions, Dictionary<string, string> settings) =>
        cluster.RetryAsync(topic, () => AttemptAsync(cluster, topic, partitions, settings), messageOf: message => message);

    public static string CommandFor(string topic, int partitions, Dictionary<string, string> settings) => ShellCommand.LineWithName(
        ["topic", "create"], topic,
        ["--if-not-exists", "--partitions", $"{partitions}", .. settings.SelectMany(one => (string[])["-c", $"{one.Key}={one.Value}"])]);

    public static async Task<bool> ExistsAsync(KafkaCluster cluster, string topic) =>
        (await cluster.MetadataAsync([topic])).Topics[0].ErrorCode == 0;

    private Dictionary<string, string> SettingsOf(string topic) =>
        settings.TryGetValue(topic, out Dictionary<string, string>? own) ? own : [];

    private static async Task<(string?, KafkaError)> AttemptAsync(
        KafkaCluster cluster, string topic, int partitions, Dictionary<string, string> settings)
    {
        CreateTopicsResponse.CreatableTopicResult result = (await TopicChanges.CreateAsync(
            cluster, [topic], partitions, TopicChanges.Default, settings.Select(setting => (setting.Key, setting.Value))))[0];
        KafkaError error = (KafkaError)result.ErrorCode;
        if (error is not (KafkaError.None or KafkaError.TopicAlreadyExists)) return (result.ErrorMessage, error);

        // The broker that answers may not know the new topic yet. The caller retries until it does.
        MetadataResponse metadata = await cluster.MetadataAsync([topic]);
        return (null, Refusal.OfLeader(metadata.Topics[0].ErrorCode));
    }

    // An operator may have changed a setting on purpose, so it stays.
    private async Task WarnOfOtherSettingsAsync(KafkaCluster cluster, string topic, Action<string> warn)
    {
        if (SettingsOf(topic).Count == 0) return;
        try
        {
            IReadOnlyList<SettingRow> actual = await TopicSettings.ReadAsync(cluster, topic);
            foreach ((string name, string value) in SettingsOf(topic))
            {
                if (actual.Any(row => row.Name == name && SettingSpelling.AreSame(name, value, row.Value))) continue;
                warn($"{topic} exists without {name}={value}. TopicSettings only apply to new topics: use `chronik topic config`");
            }
        }
        catch (ClientException e) when (e.Error == KafkaError.TopicAuthorizationFailed)
        {
            warn($"{topic} exists, and may lack its TopicSettings: comparing them needs the permission DescribeConfigs");
        }
    }
}
