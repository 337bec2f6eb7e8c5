using Chronik.Client;
using Chronik.Metadata;
using Chronik.Model;
using Chronik.Protocol.Messages;

namespace Chronik.Admin;

/// <summary>The user's choices for the topics that an import creates.</summary>
/// <param name="Replicas">Null to follow the source.</param>
/// <param name="Settings">They replace the source's.</param>
internal sealed record CopyOptions(short? Replicas, IReadOnlyList<(string Name, string Value)> Settings, bool CopiesAcls);

/// <summary>The topic that an import creates for one of the source.</summary>
/// <param name="Notes">A message for each setting that is not copied.</param>
internal sealed record NewCopy(ImportTopic Topic, short Replicas, Dictionary<string, string> Settings, IReadOnlyList<string> Notes)
{
    /// <summary>These settings decide which records stay and are accepted, so no default of this cluster may replace them.</summary>
    private static readonly string[] AlwaysCopied =
        [.. DescribedTopic.RetentionKeys, TopicConfigs.MessageTimestampType, TopicConfigs.MaxMessageBytes];

    /// <summary>These settings refer to the source's brokers or to its object store.</summary>
    private static readonly string[] NeverCopied =
    [
        TopicConfigs.LeaderThrottledReplicas, TopicConfigs.FollowerThrottledReplicas, TopicConfigs.LeaderDataCenter,
        TopicConfigs.RemoteStorageEnable, TopicConfigs.RemoteCopyDisable, TopicConfigs.RemoteDeleteOnDisable,
        TopicConfigs.LocalRetentionMs, TopicConfigs.LocalRetentionBytes, .. ImportConfigs.Names,
    ];

    /// <summary>For the topics that have no copy yet.</summary>
    public static async Task<IReadOnlyList<NewCopy>> PlanAsync(
        ImportClusters clusters, IEnumerable<ImportTopic> topics, CopyOptions options)
    {
        ImportTopic[] missing = [.. topics.Where(topic => topic.Copy is null)];
        int brokers = (await clusters.Target.BrokerIdsAsync()).Count;
        Dictionary<string, IReadOnlyList<SettingRow>> settings =
            await SettingsOwner.ReadTopicsAsync(clusters.Source, missing.Select(topic => topic.Name));
        return [.. missing.Where(one => settings.ContainsKey(one.Name)).Select(one => Of(one, settings[one.Name], options, brokers))];
    }

    public static NewCopy Of(ImportTopic topic, IEnumerable<SettingRow> effective, CopyOptions options, int brokers)
    {
        if (topic.Name == TopicNames.Schemas) options = options with { Settings = [] }; // The registry needs its own settings.
        Dictionary<string, string> settings = [];
        List<string> notes = [];
        foreach (SettingRow row in effective.Where(IsChosen).ExceptBy(options.Settings.Select(one => one.Name), row => row.Name))
        {
            if (WhyNotCopied(row) is { } why) notes.Add($"{row.Name}={row.Value} is not copied: {why}");
            else settings[row.Name] = row.Value!;
        }

        foreach ((string name, string value) in options.Settings) settings[name] = value;
        settings[ImportConfigs.Source] = topic.SourceId;

        // A majority of two replicas is both, so they would not survive the loss of one, as they do in Kafka.
        int replicas = topic.Original!.Replicas == 2 ? 3 : topic.Original.Replicas;
        return new NewCopy(topic, options.Replicas ?? (replicas <= brokers ? (short)replicas : TopicChanges.Default), settings, notes);
    }

    /// <summary>Returns <see cref="Notes"/>, and one about another number of replicas. It is no error if the copy exists by now.</summary>
    /// <exception cref="ClientException">The cluster refuses the topic.</exception>
    public async Task<IReadOnlyList<string>> CreateAsync(KafkaCluster target, bool isDry)
    {
        CreateTopicsResponse.CreatableTopicResult created = await target.RetryAsync(Topic.Name, async () =>
        {
            CreateTopicsResponse.CreatableTopicResult result = (await TopicChanges.CreateAsync(
                target, [Topic.Name], Topic.Original!.Partitions, Replicas, Settings.Select(one => (one.Key, one.Value)), isDry))[0];
            return (result, result.ErrorCode == (short)KafkaError.TopicAlreadyExists ? KafkaError.None : (KafkaError)result.ErrorCode);
        }, result => result.ErrorMessage);
        int before = Topic.Original!.Replicas;
        if (created.ErrorCode != 0 || created.ReplicationFactor == before) return Notes;
        string reason = before == 2 ? ". With 2, Chronik would need both" : "";
        return [.. Notes, $"{Words.Count(created.ReplicationFactor, "replica")} here, {before} at the source{reason}"];
    }

    /// <summary>True for a value that someone has chosen, or that would be another one here.</summary>
    private static bool IsChosen(SettingRow row)
    {
        if (row.Value is null) return false;
        if (row.Source == "topic" || AlwaysCopied.Contains(row.Name)) return true;
        if (TopicConfigs.Find(row.Name) is not { } key) return row.Source != "default";
        return row.Value != key.Default && (key.Effect == ConfigEffect.Served || row.Source != "default");
    }

    private static string? WhyNotCopied(SettingRow row)
    {
        if (AlwaysCopied.Contains(row.Name)) return null;
        if (row is { Name: TopicConfigs.RemoteStorageEnable, Value: "true" })
            return "tiered records come to the disks here, and are not in the plan's size. --config sets it here";
        if (NeverCopied.Contains(row.Name)) return "it refers to the source's brokers or object store. --config sets it here";
        return TopicConfigs.Find(row.Name) is null ? "Chronik has no such setting" : TopicConfigs.Refusal(row.Name, row.Value!);
    }
}
