using Chronik.Broker.Partitions;
using Chronik.Gateway.Lookups;
using Chronik.Gateway.Sessions;
using Chronik.Model;
using Chronik.Protocol.Messages;

namespace Chronik.Gateway.Fetch;

/// <summary>The result of a fetch for one partition.</summary>
internal readonly record struct FetchResult(
    FetchItem Item, FetchResponse.PartitionData Data, Partition? Partition, KafkaOffset HighWatermark)
{
    /// <summary>True when the client's log has diverged from this one.</summary>
    public bool Diverges { get; init; }

    /// <summary>True when the read is not confirmed yet, or was forwarded: an early response then leaves the partition out.</summary>
    public bool IsPending { get; init; }

    /// <summary>The policy of a read from a follower; null for a read from the leader.</summary>
    public FollowerReadPolicy? FollowerPolicy { get; init; }

    /// <summary>The leader, for a client that asked the wrong node; null when no leader is known.</summary>
    public BrokerAddress? Leader { get; init; }
}
