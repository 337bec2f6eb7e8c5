using System.Buffers.Text;
using System.Globalization;
using Chronik.Metadata;
using Chronik.Model;
using Chronik.Protocol.Messages;

namespace Chronik.Admin;

/// <summary>A topic of one cluster, with the few settings that an import watches.</summary>
internal sealed class DescribedTopic(MetadataResponse.MetadataResponseTopic metadata, Dictionary<string, string> settings)
{
    public static readonly string[] RetentionKeys = [TopicConfigs.CleanupPolicy, TopicConfigs.RetentionMs, TopicConfigs.RetentionBytes];

    private readonly Dictionary<int, MetadataResponse.MetadataResponsePartition> _partitions =
        metadata.Partitions.ToDictionary(one => one.PartitionIndex);

    /// <summary>Empty if the brokers have no topic ids.</summary>
    public Guid Id => metadata.TopicId;

    public int Partitions => _partitions.Count;

    /// <summary>A partition that is being moved has more.</summary>
    public int Replicas => metadata.Partitions.Min(one => one.ReplicaNodes.Count);

    public string? ImportSource { get; } = ImportConfigs.SourceOf(settings);

    public bool IsCompacted { get; } =
        TopicConfigs.Compacts(TopicConfigs.CleanupPolicy, settings.GetValueOrDefault(TopicConfigs.CleanupPolicy, ""));

    public bool HasRetention => ValueOf(TopicConfigs.CleanupPolicy)?.Contains("delete", StringComparison.Ordinal) == true
        && (NumberOf(TopicConfigs.RetentionMs) >= 0 || NumberOf(TopicConfigs.RetentionBytes) >= 0);

    /// <summary>The source's ends at <c>import finish</c>, by partition; empty if they are unknown.</summary>
    public long[] ImportedEnds { get; } = ImportConfigs.ParseNumbers(settings.GetValueOrDefault(ImportConfigs.Ends, ""));

    /// <summary>0 if the cluster has no such setting.</summary>
    public long NumberOf(string key) => long.TryParse(ValueOf(key), CultureInfo.InvariantCulture, out long number) ? number : 0;

    public string? ValueOf(string key) => settings.GetValueOrDefault(key);

    public PartitionLeader LeaderOf(int partition) =>
        _partitions.TryGetValue(partition, out MetadataResponse.MetadataResponsePartition? one)
            ? new(Id, one.LeaderId, one.LeaderEpoch)
            : new(Id, Broker: -1, Epoch: -1);
}

/// <param name="Broker">-1 if the partition has no leader.</param>
internal readonly record struct PartitionLeader(Guid TopicId, int Broker, int Epoch);

/// <summary>A partition's leaders in both clusters. After any change of a route, the copy is checked again.</summary>
/// <param name="SourceId">The value of chronik.import.source.</param>
internal sealed record ImportRoute(TopicPartition Name, string SourceId, bool IsCompacted, PartitionLeader Source, PartitionLeader Target)
{
    /// <summary>Where the source ended at <c>import finish</c>; null if that is unknown.</summary>
    public long? ImportedEnd { get; init; }
}

/// <summary>A topic in both clusters.</summary>
/// <param name="Original">The source's topic; null if it has none.</param>
/// <param name="Copy">The target's topic of the same name; null if it has none.</param>
internal sealed record ImportTopic(string Name, string? SourceCluster, DescribedTopic? Original, DescribedTopic? Copy)
{
    /// <summary>The value for chronik.import.source: the ids of cluster and topic, as Kafka's tools print them.</summary>
    public string SourceId { get; } = $"{SourceCluster}/{Base64Url.EncodeToString((Original?.Id ?? default).ToByteArray(bigEndian: true))}";

    /// <summary>Why a cluster does not describe the topic; null if both do. That cluster's part is null then.</summary>
    public string? Refusal { get; init; }

    public bool IsUnknownToSource => Original is null && Refusal is null;

    public bool IsImporting => Copy?.ImportSource is not null;

    public bool IsOfSourceCluster => Copy?.ImportSource?.StartsWith($"{SourceCluster}/", StringComparison.Ordinal) == true;

    /// <summary>True if the target's topic is an ordinary one: its import is finished, or it never was a copy.</summary>
    public bool IsOrdinary => Copy is { ImportSource: null };

    public bool IsCompacted => Original?.IsCompacted == true || Copy?.IsCompacted == true;

    /// <summary>Why the copy belongs to another topic than the source has now; null if it does not.</summary>
    public string? WhyOtherSource
    {
        get
        {
            if (Copy?.ImportSource is not { } source || Original is null || source == SourceId) return null;
            return IsOfSourceCluster
                ? "the source's topic was deleted and created again, so its offsets name other records now. "
                    + "Let the groups here read the copy to its end. Then delete it with their positions, and import the topic again"
                : $"it is being imported from another cluster ({ImportConfigs.Source}={source})";
        }
    }

    /// <summary>For the partitions that both topics have.</summary>
    public IEnumerable<ImportRoute> Routes => Enumerable.Range(0, Math.Min(Original?.Partitions ?? 0, Copy?.Partitions ?? 0))
        .Select(index => new ImportRoute(new(Name, index), SourceId, IsCompacted, Original!.LeaderOf(index), Copy!.LeaderOf(index))
        {
            // A partition that was added after the finish has no stored end, so all its records at the source are late.
            ImportedEnd = Copy.ImportedEnds.Length == 0 ? null : Copy.ImportedEnds.ElementAtOrDefault(index),
        });
}
