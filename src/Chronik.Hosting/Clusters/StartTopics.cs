using Chronik.Client;
using Chronik.Model;
using Chronik.Protocol.Messages;
using Chronik.Server.Configuration;

namespace Chronik.Hosting;

/// <summary>The topics that an application creates at its start.</summary>
internal sealed class StartTopics(IDictionary<string, int> topics, IDictionary<string, Dictionary<string, string>> settings)
{
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(30);

    /// <summary>Completes when the topics exist. Connects only if there are any.</summary>
    /// <exception cref="ChronikStartException">A topic cannot be created.</exception>
    public async Task CreateAsync(IDialer dialer, Action<string> warn, CancellationToken stop = default)
    {
        if (settings.Keys.Except(topics.Keys).FirstOrDefault() is { } unknown)
            throw new ChronikStartException($"TopicSettings names {unknown}: add it to Topics, with its number of partitions.");
        using KafkaCluster cluster = new(dialer, Timeout, stop) { RetriesFromStart = true };

        // Topics with schedule.target come last (false sorts before true), because their target topic must exist first.
        foreach (string topic in topics.Keys.OrderBy(name => SettingsOf(name).ContainsKey(Scheduling.TargetConfigKey)))
        {
            try
            {
                // Looks first, because a user may be allowed to use a topic, but not to create it.
                if (await ExistsAsync(cluster, topic)) await WarnOfOtherSettingsAsync(cluster, topic, warn);
                else await cluster.RetryAsync(topic, () => CreateAsync(cluster, topic), messageOf: message => message);
            }
            catch (ClientException e)
            {
                throw new ChronikStartException($"The topic {topic} was not created: {e.Message}", e);
            }
        }
    }

    private static async Task<bool> ExistsAsync(KafkaCluster cluster, string topic) =>
        (await cluster.MetadataAsync([topic])).Topics[0].ErrorCode == 0;

    private Dictionary<string, string> SettingsOf(string topic) =>
        settings.TryGetValue(topic, out Dictionary<string, string>? own) ? own : [];

    private async Task<(string?, KafkaError)> CreateAsync(KafkaCluster cluster, string topic)
    {
        CreateTopicsResponse.CreatableTopicResult result = (await TopicChanges.CreateAsync(
            cluster, [topic], topics[topic], TopicChanges.Default, SettingsOf(topic).Select(setting => (setting.Key, setting.Value))))[0];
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
