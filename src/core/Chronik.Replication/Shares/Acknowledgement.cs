using Chronik.Model;

namespace Chronik.Replication;

/// <summary>What a member did with a record. The numbers are Kafka's.</summary>
internal enum AcknowledgeType : sbyte
{
    Gap = 0, // There is no record at this offset.
    Accept = 1,
    Release = 2,
    Reject = 3,
    Renew = 4,
}

internal readonly record struct Acknowledgement(KafkaOffset First, KafkaOffset Next, AcknowledgeType Type) : IOffsetRange
{
    /// <summary>The number of the delivery that the member answers; 0 if it does not say.</summary>
    internal short Delivery { get; init; }

    /// <summary>For a release: the member has not begun with the records, so their delivery does not count.</summary>
    internal bool IsReturn { get; init; }

    /// <inheritdoc cref="ShareRange.Exception"/>
    internal string? Exception { get; init; }
}
