using System.Globalization;
using Chronik.Clients;
using Chronik.Metadata;
using Chronik.Model;
using Chronik.Protocol.Messages;

namespace Chronik.Journal;

/// <summary>One of the journal's topics, and the settings that it must have.</summary>
internal sealed record TopicSetup(string Name, (string Name, string Value)[] Settings, bool HasLargeRecords = false)
{
    private const int Replicas = 3;
    private const string MaxBytes = "max.message.bytes";
    private const string DefaultBytes = "1048588";
    private const int LargeBytes = 16 << 20;

    private static readonly (string, string) Versions = ("key.index", "versions");

    public static TopicSetup ForEvents(string journal) =>
        new($"{journal}-events", [Versions, ("cleanup.policy", "delete"), ("retention.ms", "-1"), ("retention.bytes", "-1")]);

    public static TopicSetup ForSnapshots(string journal) =>
        new($"{journal}-snapshots", [Versions, ("cleanup.policy", "compact")], HasLargeRecords: true);

    public async Task<TopicInfo> CreateOrCheckAsync(KafkaCluster cluster, short? replicas)
    {
        MetadataResponse metadata = await cluster.MetadataAsync([Name]);
        if ((KafkaError)metadata.Topics[0].ErrorCode == KafkaError.UnknownTopicOrPartition)
            await CreateAsync(cluster, replicas ?? (short)Math.Min(Replicas, metadata.Brokers.Count));

        // The broker that answers may not know a new topic yet.
        int partitions = await cluster.RetryAsync(Name, async () =>
        {
            MetadataResponse.MetadataResponseTopic topic = (await cluster.MetadataAsync([Name])).Topics[0];
            return (topic.Partitions.Count, Refusal.OfLeader(topic.ErrorCode));
        });
        if (partitions != 1) throw Unsuitable($"{partitions} partitions", "1");

        Dictionary<string, string?> actual =
            (await new SettingsOwner(ConfigResourceKind.Topic, Name).ReadAsync(cluster)).ToDictionary(row => row.Name, row => row.Value);
        foreach ((string key, string needed) in Settings)
        {
            string? value = actual.GetValueOrDefault(key);
            if (value != needed) throw Unsuitable(value is null ? $"no {key}" : $"{key}={value}", $"{key}={needed}");
        }

        return new TopicInfo(Name, partitions) { MaxMessageBytes = int.Parse(actual[MaxBytes]!, CultureInfo.InvariantCulture) };
    }

    private async Task CreateAsync(KafkaCluster cluster, short replicas)
    {
        bool raisesLimit = HasLargeRecords && await WouldHaveDefaultLimitAsync(cluster, replicas);
        (string, string)[] settings = raisesLimit ? [.. Settings, (MaxBytes, $"{LargeBytes}")] : Settings;
        CreateTopicsResponse.CreatableTopicResult result = (await TopicChanges.CreateAsync(cluster, [Name], 1, replicas, settings))[0];
        KafkaError error = (KafkaError)result.ErrorCode;
        if (error is KafkaError.None or KafkaError.TopicAlreadyExists) return; // Another node may have created it.
        string advice = error == KafkaError.InvalidConfig ? " The journal needs a Chronik cluster that knows key.index." : "";
        throw new ClientException($"The journal cannot create the topic {Refusal.Of(Name, error, result.ErrorMessage).Message}{advice}")
        {
            // More brokers may be starting.
            IsTemporary = error.IsRetriable() || error == KafkaError.InvalidReplicationFactor,
        };
    }

    /// <summary>A limit that an operator has chosen for the brokers stays.</summary>
    private async Task<bool> WouldHaveDefaultLimitAsync(KafkaCluster cluster, short replicas) =>
        (await TopicChanges.CreateAsync(cluster, [Name], 1, replicas, Settings, true))[0].Configs?
            .Find(config => config.Name == MaxBytes)?.Value is DefaultBytes or null;

    private ChronikJournalException Unsuitable(string actual, string needed) =>
        new($"The topic {Name} has {actual}, but the journal needs {needed}. Use another journal name, or a topic with that.");
}
