using Chronik.Protocol.Compression;

namespace Chronik.Client;

/// <summary>The settings of an <see cref="IdempotentProducer"/>.</summary>
internal sealed record ProducerOptions
{
    public CompressionType Compression { get; init; }

    /// <summary>How long a broker may work on a request, and so how long one partition may delay the others.</summary>
    public required int RequestTimeoutMs { get; init; }

    /// <summary>How long a batch is retried; null for the timeout of the cluster.</summary>
    public TimeSpan? DeliveryTimeout { get; init; }

    /// <summary>Whether the caller adds the good records of a refused batch again, one by one.</summary>
    public bool ResendsGoodRecords { get; init; }

    /// <summary>How long a partition sends nothing after a failure.</summary>
    public TimeSpan Backoff { get; init; } = RetryTimeout.Backoff;

    /// <summary>A request takes no further batch once it has this size. Half of Kafka's default for socket.request.max.bytes.</summary>
    public int RequestBytes { get; init; } = 50 << 20;
}
