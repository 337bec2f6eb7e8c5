using Chronik.Client;
using Chronik.Metadata;
using Chronik.Model;
using Chronik.Protocol.Messages;

namespace Chronik.Admin;

/// <summary>The topics that a command works on.</summary>
/// <param name="LeftOut">The source's topics that an import of all topics leaves out, apart from its internal ones.</param>
internal sealed record TopicChoice(IReadOnlyList<ImportTopic> Topics, IReadOnlyList<string> LeftOut);

/// <summary>The two clusters of an import (docs/decisions/import.md). The source is only read. Calls must not overlap.</summary>
internal sealed record ImportClusters(KafkaCluster Source, KafkaCluster Target)
{
    private static readonly string[] DescribedKeys =
        [.. ImportConfigs.Names, .. DescribedTopic.RetentionKeys, TopicConfigs.DeleteRetentionMs];

    public CancellationToken Stop => Target.Stop;

    /// <exception cref="ClientException">The target cannot import from this source.</exception>
    public async Task RequireFitAsync()
    {
        if ((await Source.MetadataAsync([])).ClusterId == (await Target.MetadataAsync([])).ClusterId)
            throw new ClientException("--from names the cluster that gets the copy. Name Chronik with -b or --profile.");
        ClientConnection broker = await Target.AnyBrokerAsync();
        if (!await ClusterLevel.IsChronikAsync(broker))
            throw new ClientException($"{broker.Address} is not Chronik. Name Kafka with --from, and Chronik with -b or --profile.");
        await ClusterLevel.RequireChronikAsync(broker, "An import");
    }

    /// <summary>The named topics; without names, all of the source but its internal ones. Some may have a refusal.</summary>
    /// <exception cref="ClientException">The source lacks a named topic, or each of them is refused.</exception>
    public async Task<TopicChoice> ChooseAsync(IReadOnlyCollection<string> names)
    {
        if (names.Count == 0)
        {
            string[] all = [.. await ListTopicsAsync(Source)];
            string[] leftOut = [.. all.Where(IsCopiedOnlyByName).Order(StringComparer.Ordinal)];
            IReadOnlyList<ImportTopic> chosen = await DescribeAsync([.. all.Except(leftOut)]);
            return new([.. chosen.Where(topic => !topic.IsUnknownToSource)], leftOut);
        }

        IReadOnlyList<ImportTopic> topics = await DescribeAsync([.. names.Distinct()]);
        if (topics.All(topic => topic.Refusal is not null)) throw new ClientException($"{topics[0].Name}: {topics[0].Refusal}");
        return topics.FirstOrDefault(topic => topic.IsUnknownToSource) is { } missing
            ? throw new ClientException($"{missing.Name}: the source has no such topic. `chronik import plan` lists its topics.")
            : new(topics, LeftOut: []);
    }

    /// <summary>The unfinished copies whose topics the source has deleted.</summary>
    public async Task<IEnumerable<ImportTopic>> FindOrphansAsync(IEnumerable<ImportTopic> ofSource)
    {
        IEnumerable<string> here = await ListTopicsAsync(Target);
        Dictionary<string, DescribedTopic> others = await DescribeCopiesAsync([.. here.Except(ofSource.Select(one => one.Name))]);
        string? cluster = (await Source.MetadataAsync([])).ClusterId;
        return others.Select(one => new ImportTopic(one.Key, cluster, Original: null, one.Value)).Where(topic => topic.IsOfSourceCluster);
    }

    /// <summary>Reads the metadata and settings of topics from both clusters. The result is sorted by name.</summary>
    public async Task<IReadOnlyList<ImportTopic>> DescribeAsync(IReadOnlyCollection<string> names)
    {
        Described originals = await DescribeAsync(Source, names, "the source");
        Described copies = await DescribeAsync(Target, names, "this cluster");
        return [.. names.Order(StringComparer.Ordinal).Select(TopicOf)];

        ImportTopic TopicOf(string name) =>
            new(name, originals.ClusterId, originals.Topics.GetValueOrDefault(name), copies.Topics.GetValueOrDefault(name))
            {
                Refusal = originals.Refusals.GetValueOrDefault(name) ?? copies.Refusals.GetValueOrDefault(name),
            };
    }

    /// <summary>Asks only the target. A topic that it lacks or refuses is left out.</summary>
    public async Task<Dictionary<string, DescribedTopic>> DescribeCopiesAsync(IReadOnlyCollection<string> names) =>
        (await DescribeAsync(Target, names, "this cluster")).Topics;

    private static bool IsCopiedOnlyByName(string topic) => topic.StartsWith("__", StringComparison.Ordinal);

    private static async Task<IEnumerable<string>> ListTopicsAsync(KafkaCluster cluster) =>
        (await cluster.MetadataAsync(null)).Topics.Where(one => !one.IsInternal).Select(one => one.Name!);

    private static async Task<Described> DescribeAsync(KafkaCluster cluster, IReadOnlyCollection<string> names, string place)
    {
        Dictionary<string, string> refusals = [];
        MetadataResponse metadata = await cluster.MetadataAsync(names, withIds: true);
        metadata.Topics.RemoveAll(topic => topic.ErrorCode == (short)KafkaError.UnknownTopicOrPartition);
        foreach (MetadataResponse.MetadataResponseTopic topic in metadata.Topics.Where(topic => topic.ErrorCode != 0))
        {
            KafkaError error = (KafkaError)topic.ErrorCode;
            if (error.IsRetriable()) throw Refusal.Of(topic.Name!, error, $"{place} refuses");
            refusals[topic.Name!] = Refusal.Explain(error, $"{place} refuses");
        }

        Dictionary<string, IReadOnlyList<SettingRow>> settings = await SettingsOwner.ReadTopicsAsync(
            cluster, metadata.Topics.Select(topic => topic.Name!).Except(refusals.Keys).ToList(), DescribedKeys,
            (topic, error) => refusals[topic] = Refusal.Explain(error, $"{place} refuses DescribeConfigs"));
        Dictionary<string, DescribedTopic> topics = metadata.Topics.Where(topic => settings.ContainsKey(topic.Name!)).ToDictionary(
            topic => topic.Name!,
            topic => new DescribedTopic(topic, settings[topic.Name!].ToDictionary(row => row.Name, row => row.Value ?? "")));
        return new Described(metadata.ClusterId, topics, refusals);
    }

    private sealed record Described(string? ClusterId, Dictionary<string, DescribedTopic> Topics, Dictionary<string, string> Refusals);
}
