using Chronik.Model;

namespace Chronik.Client;

/// <summary>What a producer knows about its topic.</summary>
internal sealed record TopicInfo(string Name, int PartitionCount)
{
    /// <summary>Changes when the topic is deleted and created again; none if it is unknown.</summary>
    public TopicId Id { get; init; }

    /// <summary>The topic's max.message.bytes; null if it is unknown.</summary>
    public int? MaxMessageBytes { get; init; }

    /// <summary>The topic's compression.type; null if it is unknown.</summary>
    public string? Compression { get; init; }

    /// <summary>Whether the topic has the setting schedule.target; null if that is unknown.</summary>
    public bool? HasScheduleTarget { get; init; }

    /// <summary>Whether the topic has key.index=versions; null if that is unknown.</summary>
    public bool? HasVersions { get; init; }

    /// <summary>The leader of each partition, or -1. Null if the first broker forwards all requests (chronik.gateway.forward).</summary>
    public IReadOnlyDictionary<int, int>? Leaders { get; init; }
}
