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
    private const int SourceElectionsMax = 200; // For each partition, until the import is finished.

    /// <summary>For the topics that have no copy yet.</summary>
    public static async Task<IReadOnlyList<NewCopy>> PlanAsync(
        ImportClusters clusters, IReadOnlyList<ImportTopic> topics, CopyOptions options)
    {
        ImportTopic[] missing = [.. topics.Where(topic => topic.Copy is null)];
        int brokers = (await clusters.Target.BrokerIdsAsync()).Count;
        Dictionary<string, IReadOnlyList<SettingRow>> settings =
            await SettingsOwner.ReadTopicsAsync(clusters.Source, missing.Select(topic => topic.Name));
        CopiedValidation validation =
            await CopiedValidation.ReadAsync(clusters, topics, settings.Values.SelectMany(CopiedSettings.Translate));
        IEnumerable<ImportTopic> described = missing.Where(topic => settings.ContainsKey(topic.Name));
        NewCopy[] copies = [.. described.Select(topic => Of(topic, settings[topic.Name], options, brokers, validation))];

        // A copy of Kafka's default would count as chosen here, and delete unfinished jobs.
        NewCopy[] withDefault = Array.FindAll(copies, copy => settings[copy.Topic.Name].Any(TopicKeeping.IsDefaultRetention));
        bool isChosenHere = options.Settings.Any(one => one.Name == TopicConfigs.RetentionMs);
        if (withDefault.Length > 0 && !isChosenHere && await HasSameDefaultAsync(clusters.Target, withDefault[0]))
            Array.ForEach(withDefault, copy => copy.Settings.Remove(TopicConfigs.RetentionMs));
        return Array.ConvertAll(copies, copy => copy.AboveSourceEpochs());
    }

    public static NewCopy Of(
        ImportTopic topic, IEnumerable<SettingRow> effective, CopyOptions options, int brokers, CopiedValidation validation)
    {
        if (topic.Name == TopicNames.Schemas) options = options with { Settings = [] }; // The registry needs its own settings.
        Dictionary<string, string> settings = [];
        List<string> notes = [];
        IReadOnlyList<SettingRow> rows = CopiedSettings.Translate(effective);
        foreach (SettingRow row in rows.Where(CopiedSettings.IsChosen).ExceptBy(options.Settings.Select(one => one.Name), row => row.Name))
        {
            string? why = CopiedSettings.WhyNotCopied(row) ?? validation.WhyNotCopied(topic.Name, row, rows);
            if (why is not null) notes.Add($"{row.Name}={row.Value} is not copied: {why}");
            else settings[row.Name] = row.Value!;
        }

        foreach ((string name, string value) in options.Settings) settings[name] = value;
        settings[ImportConfigs.Source] = topic.SourceId;

        // A majority of two replicas is both, so they would not survive the loss of one, as they do in Kafka.
        int replicas = topic.Original!.Replicas == 2 ? 3 : topic.Original.Replicas;
        bool followsSource = replicas > 1 && replicas <= brokers; // 1 is Kafka's default, and a copy with that factor would never grow.
        return new NewCopy(topic, options.Replicas ?? (followsSource ? (short)replicas : TopicChanges.Default), settings, notes);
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

    /// <summary>True if a new topic here gets the retention of a copy by default. A dry run shows the defaults.</summary>
    private static async Task<bool> HasSameDefaultAsync(KafkaCluster target, NewCopy copy)
    {
        CreateTopicsResponse.CreatableTopicResult plain =
            (await TopicChanges.CreateAsync(target, [copy.Topic.Name], 1, TopicChanges.Default, [], isDry: true))[0];
        return plain.Configs?.Find(one => one.Name == TopicConfigs.RetentionMs)?.Value == copy.Settings[TopicConfigs.RetentionMs];
    }

    private NewCopy AboveSourceEpochs()
    {
        int highest = Enumerable.Range(0, Topic.Original!.Partitions).Max(index => Topic.Original.LeaderOf(index).Epoch);
        if (highest < 0) return this;
        int epoch = Math.Min(highest, ImportConfigs.EpochMax - SourceElectionsMax) + SourceElectionsMax;
        Dictionary<string, string> settings = new(Settings);
        settings.TryAdd(ImportConfigs.Epoch, $"{epoch}");
        if (highest < epoch) return this with { Settings = settings };
        string note = $"its leader epochs are above {ImportConfigs.EpochMax}, the limit of {ImportConfigs.Epoch}. "
            + "A program that stores offsets must drop their epochs";
        return this with { Settings = settings, Notes = [.. Notes, note] };
    }
}
