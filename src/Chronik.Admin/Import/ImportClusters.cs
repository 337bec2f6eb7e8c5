using Chronik.Client;
using Chronik.Metadata;
using Chronik.Model;
using Chronik.Protocol.Messages;

namespace Chronik.Admin;

/// <summary>The two clusters of an import (docs/decisions/import.md). The source is only read. Calls must not overlap.</summary>
internal sealed record ImportClusters(KafkaCluster Source, KafkaCluster Target)
{
    private static readonly string[] DescribedKeys = [ImportConfigs.Source, .. DescribedTopic.RetentionKeys];

    public CancellationToken Stop => Target.Stop;

    /// <exception cref="ClientException">The target cannot import from this source.</exception>
    public async Task RequireFitAsync()
    {
        if ((await Source.MetadataAsync([])).ClusterId == (await Target.MetadataAsync([])).ClusterId)
            throw new ClientException("--from names the cluster that gets the copy. Name Chronik with -b or --profile.");
        ClientConnection broker = await Target.AnyBrokerAsync();
        if (await ClusterLevel.IsAtLeastAsync(broker, FeatureLevel.Imports)) return;
        if (!await ClusterLevel.IsChronikAsync(broker))
            throw new ClientException($"{broker.Address} is not Chronik. Name Kafka with --from, and Chronik with -b or --profile.");
        int level = (await ClusterLevel.ReadAsync(Target)).Level;
        throw new ClientException($"an import needs {FeatureLevel.HowToReach(FeatureLevel.Imports, level)}");
    }

    /// <summary>The named topics; without names, all of the source but its internal ones.</summary>
    /// <exception cref="ClientException">The source lacks a named topic.</exception>
    public async Task<IReadOnlyList<ImportTopic>> ChooseAsync(IReadOnlyCollection<string> names)
    {
        if (names.Count == 0)
        {
            IEnumerable<string> all = (await Source.MetadataAsync(null)).Topics.Where(one => !one.IsInternal).Select(one => one.Name!);
            return [.. (await DescribeAsync([.. all.Where(name => !name.StartsWith("__", StringComparison.Ordinal))]))
                .Where(topic => topic.Original is not null)];
        }

        IReadOnlyList<ImportTopic> topics = await DescribeAsync([.. names.Distinct()]);
        return topics.FirstOrDefault(topic => topic.Original is null) is { } missing
            ? throw new ClientException($"{missing.Name}: the source has no such topic. `chronik import plan` lists its topics.")
            : topics;
    }

    /// <summary>The unfinished copies whose topics the source has deleted.</summary>
    public async Task<IEnumerable<ImportTopic>> FindOrphansAsync(IEnumerable<ImportTopic> ofSource)
    {
        IEnumerable<string> here = (await Target.MetadataAsync(null)).Topics.Where(one => !one.IsInternal).Select(one => one.Name!);
        Dictionary<string, DescribedTopic> others = await DescribeCopiesAsync([.. here.Except(ofSource.Select(one => one.Name))]);
        string? cluster = (await Source.MetadataAsync([])).ClusterId;
        return others.Select(one => new ImportTopic(one.Key, cluster, Original: null, one.Value)).Where(topic => topic.IsOfSourceCluster);
    }

    /// <summary>Reads the metadata and settings of topics from both clusters. The result is sorted by name.</summary>
    public async Task<IReadOnlyList<ImportTopic>> DescribeAsync(IReadOnlyCollection<string> names)
    {
        (string? cluster, Dictionary<string, DescribedTopic> originals) = await DescribeAsync(Source, names, "the source");
        Dictionary<string, DescribedTopic> copies = await DescribeCopiesAsync(names);
        return
        [
            .. names.Order(StringComparer.Ordinal)
                .Select(name => new ImportTopic(name, cluster, originals.GetValueOrDefault(name), copies.GetValueOrDefault(name))),
        ];
    }

    /// <summary>Asks only the target. A topic that it lacks is left out.</summary>
    public async Task<Dictionary<string, DescribedTopic>> DescribeCopiesAsync(IReadOnlyCollection<string> names) =>
        (await DescribeAsync(Target, names, "this cluster")).Topics;

    private static async Task<(string? ClusterId, Dictionary<string, DescribedTopic> Topics)> DescribeAsync(
        KafkaCluster cluster, IReadOnlyCollection<string> names, string place)
    {
        MetadataResponse metadata = await cluster.MetadataAsync(names, withIds: true);
        metadata.Topics.RemoveAll(topic => topic.ErrorCode == (short)KafkaError.UnknownTopicOrPartition);
        foreach (MetadataResponse.MetadataResponseTopic topic in metadata.Topics)
            Refusal.ThrowIfError(topic.Name!, topic.ErrorCode, $"{place} refuses");
        Dictionary<string, IReadOnlyList<SettingRow>> settings =
            await SettingsOwner.ReadTopicsAsync(cluster, metadata.Topics.Select(topic => topic.Name!), DescribedKeys);
        return (metadata.ClusterId, metadata.Topics.Where(topic => settings.ContainsKey(topic.Name!)).ToDictionary(
            topic => topic.Name!,
            topic => new DescribedTopic(topic, settings[topic.Name!].ToDictionary(row => row.Name, row => row.Value ?? ""))));
    }
}
