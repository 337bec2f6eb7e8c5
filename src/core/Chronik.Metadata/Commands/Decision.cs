using Chronik.Model;

namespace Chronik.Metadata;

/// <param name="Records">
/// Records to append to the metadata log as one batch; empty if nothing changes. The results are valid once the batch is committed.
/// </param>
/// <param name="Results">One per item of the command, in the same order.</param>
internal sealed record Decision(IReadOnlyList<MetadataRecord> Records, IReadOnlyList<ItemResult> Results);

/// <param name="Message">
/// The reason of a refusal, with the limit, its value and its key if there is one. After success: null, or a note for the operator.
/// </param>
internal record ItemResult(KafkaError Error, string? Message);

/// <param name="Name">Null if the request named an id that does not exist.</param>
/// <param name="Id"><see cref="TopicId.None"/> if there is none.</param>
internal sealed record TopicResult(KafkaError Error, string? Message, string? Name, TopicId Id) : ItemResult(Error, Message)
{
    /// <summary>-1 after a refusal or a deletion.</summary>
    public int PartitionCount { get; init; } = -1;

    /// <summary>-1 after a refusal or a deletion.</summary>
    public int ReplicationFactor { get; init; } = -1;

    /// <summary>For a created topic: all its configs, as DescribeConfigs shows them.</summary>
    public IReadOnlyList<ConfigDescription> Configs { get; init; } = [];
}

internal sealed record ConfigResult(KafkaError Error, string? Message, ConfigResource Resource) : ItemResult(Error, Message);

/// <summary>A block of producer ids, starting with <paramref name="First"/>.</summary>
internal sealed record ProducerIdsResult(KafkaError Error, string? Message, long First, int Count) : ItemResult(Error, Message);

/// <summary>The input of a decision besides the image and the command.</summary>
internal sealed record DecisionContext
{
    /// <summary>The node that decides. Its configs are the defaults.</summary>
    public required NodeId Self { get; init; }

    public required BrokerSettings Settings { get; init; }

    /// <summary>Must never return the same id twice.</summary>
    public required Func<TopicId> NewTopicId { get; init; }

    /// <summary>
    /// Whether a broker is unreachable or about to stop, although the metadata calls it live. The metadata changes only later, because most
    /// brokers return soon.
    /// </summary>
    public Func<NodeId, bool> IsAway { get; init; } = _ => false;
}
