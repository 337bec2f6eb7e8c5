using System.Globalization;
using Akka.Event;
using Chronik.Client;
using Chronik.Metadata;
using Chronik.Model;
using Chronik.Protocol.Messages;

namespace Chronik.Journal;

/// <summary>One of the journal's topics, and the settings that it must have.</summary>
internal sealed record TopicSetup(string Name, (string Name, string Value)[] Settings, long? EraseMs, ILoggingAdapter Log)
{
    private const string MaxBytesKey = "max.message.bytes";
    private const string EraseMsKey = "key.erase.ms";
    private const string DefaultMaxBytes = "1048588";
    private const int LargeBytes = 16 << 20;

    private static readonly (string, string) Versions = ("key.index", "versions");

    private bool HasLargeRecords { get; init; }

    /// <summary>Settings without which the journal works too. An operator's own values stay.</summary>
    private (string Name, string Value)[] Advised { get; init; } = [];

    private (string Name, string Value)[] Erasure => EraseMs is null ? [] : [(EraseMsKey, $"{EraseMs}")];

    public static TopicSetup ForEvents(JournalSettings journal, ILoggingAdapter log)
    {
        (string, string)[] settings = [Versions, ("cleanup.policy", "delete"), ("retention.ms", "-1"), ("retention.bytes", "-1")];
        // Each record needs a version, and either a serializer or the header of a rejected event.
        const string RequiredHeaders = $"{JournalHeaders.Version},{JournalHeaders.Serializer}|{JournalHeaders.Rejected}";
        return new($"{journal.Name}-events", settings, journal.EraseMs, log)
        {
            Advised = [("key.index.header", JournalHeaders.Tag), ("key.required.headers", RequiredHeaders)],
        };
    }

    public static TopicSetup ForSnapshots(JournalSettings journal, ILoggingAdapter log) =>
        new($"{journal.Name}-snapshots", [Versions, ("cleanup.policy", "compact")], journal.EraseMs, log) { HasLargeRecords = true };

    public async Task<TopicInfo> CreateOrCheckAsync(KafkaCluster cluster, short? replicas)
    {
        await ClusterLevel.RequireChronikAsync(await cluster.AnyBrokerAsync(), "The journal");
        (string, string)[] ofNewTopic = [.. Settings, .. Advised, .. Erasure];
        MetadataResponse metadata = await cluster.MetadataAsync([Name]);
        if ((KafkaError)metadata.Topics[0].ErrorCode == KafkaError.UnknownTopicOrPartition)
            await CreateAsync(cluster, replicas ?? TopicChanges.Default, ofNewTopic);

        // The broker that answers may not know a new topic yet.
        (int partitions, Guid id) = await cluster.RetryAsync(Name, async () =>
        {
            MetadataResponse.MetadataResponseTopic topic = (await cluster.MetadataAsync([Name], withIds: true)).Topics[0];
            return ((topic.Partitions.Count, topic.TopicId), Refusal.OfLeader(topic.ErrorCode));
        });
        if (partitions != 1) throw Unsuitable($"{partitions} partitions", "1");

        SettingsOwner owner = new(ConfigResourceKind.Topic, Name);
        Dictionary<string, SettingRow> actual = (await owner.ReadAsync(cluster)).ToDictionary(row => row.Name);
        foreach ((string key, string needed) in Settings)
        {
            string? value = actual.GetValueOrDefault(key)?.Value;
            if (value != needed) throw Unsuitable(value is null ? $"no {key}" : $"{key}={value}", $"{key}={needed}");
        }

        await UpgradeAsync(cluster, owner, actual);
        int maxBytes = int.Parse(actual[MaxBytesKey].Value!, CultureInfo.InvariantCulture);
        return new TopicInfo(Name, partitions) { Id = new(id), MaxMessageBytes = maxBytes };
    }

    /// <summary>
    /// Adds the settings that an older topic lacks. If the cluster refuses, this throws only when the erasure setting is needed, because
    /// the application relies on erasure. For the advised settings, it logs a warning.
    /// </summary>
    private async Task UpgradeAsync(KafkaCluster cluster, SettingsOwner owner, Dictionary<string, SettingRow> actual)
    {
        long eraseMs = long.Parse(actual[EraseMsKey].Value!, CultureInfo.InvariantCulture);
        bool lacksErasure = EraseMs is not null && (eraseMs < 0 || eraseMs > EraseMs);
        (string Name, string Value)[] missing =
            [.. Advised.Where(setting => actual[setting.Name].Source != owner.OwnSource), .. lacksErasure ? Erasure : []];
        try
        {
            if (missing.Length > 0) await owner.AlterAsync(cluster, missing.Select(setting => (setting.Name, (string?)setting.Value)));
        }
        catch (ClientException e) when (!e.IsRetriable())
        {
            string arguments = string.Join(' ', missing.Select(setting => $"\"{setting.Name}={setting.Value}\""));
            string command = $"chronik topic config {Name} {arguments}";
            string problem = $"The journal cannot change the settings of {e.Message}. Let an operator run `{command}`.";
            if (lacksErasure) throw new ChronikJournalException(problem);
            Log.Warning("{0} Until then, queries by tag read all events, and the broker accepts stray records.", problem);
        }
    }

    private async Task CreateAsync(KafkaCluster cluster, short replicas, (string, string)[] settings)
    {
        if (HasLargeRecords && await WouldHaveDefaultLimitAsync(cluster, replicas))
            settings = [.. settings, (MaxBytesKey, $"{LargeBytes}")];
        CreateTopicsResponse.CreatableTopicResult result =
            (await TopicChanges.CreateAsync(cluster, [Name], partitions: 1, replicas, settings))[0];
        KafkaError error = (KafkaError)result.ErrorCode;
        if (error is KafkaError.None or KafkaError.TopicAlreadyExists) return; // Another node may have created it.
        throw new ClientException($"The journal cannot create the topic {Refusal.Of(Name, error, result.ErrorMessage).Message}")
        {
            // More brokers may be starting.
            IsTemporary = error.IsRetriable() || error == KafkaError.InvalidReplicationFactor,
        };
    }

    /// <summary>False if an operator has chosen another max.message.bytes for the brokers. A dry run of the creation shows it.</summary>
    private async Task<bool> WouldHaveDefaultLimitAsync(KafkaCluster cluster, short replicas)
    {
        CreateTopicsResponse.CreatableTopicResult dryRun =
            (await TopicChanges.CreateAsync(cluster, [Name], partitions: 1, replicas, Settings, isDry: true))[0];
        string? limit = dryRun.Configs?.Find(config => config.Name == MaxBytesKey)?.Value;
        return limit is DefaultMaxBytes or null;
    }

    private ChronikJournalException Unsuitable(string actual, string needed) =>
        new($"The topic {Name} has {actual}, but the journal needs {needed}. Use another journal name, or a topic with that.");
}
