using Chronik.Model;

namespace Chronik.Replication;

/// <summary>A producer as DescribeProducers shows it (KIP-664).</summary>
/// <param name="LastTimestampMs">When its last batch was appended, in milliseconds since 1970.</param>
internal sealed record ProducerSummary(long ProducerId, short ProducerEpoch, int LastSequence, long LastTimestampMs)
{
    /// <summary>The epoch of the coordinator that ended its last transaction here; -1 if none did.</summary>
    public int CoordinatorEpoch { get; init; } = -1;

    /// <summary>The first offset of its open transaction; unknown if it has none.</summary>
    public KafkaOffset OpenSince { get; init; } = KafkaOffset.Unknown;
}
