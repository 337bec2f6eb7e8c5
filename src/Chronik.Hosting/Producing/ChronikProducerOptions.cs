using Chronik.Client;

namespace Chronik.Hosting;

/// <summary>The options of a producer, a flow or a sink. Their values have librdkafka's names.</summary>
public sealed record ChronikProducerOptions
{
    /// <summary>
    /// none, gzip, snappy, lz4 or zstd. With null, a producer for an external cluster follows the topic's compression.type.
    /// </summary>
    /// <exception cref="ArgumentException">There is no such codec.</exception>
    public string? Compression
    {
        get;
        init => field = WriteOptions.WhyNoCodec(value) is { } problem ? throw new ArgumentException(problem) : value;
    }

    /// <summary>
    /// How a key chooses its partition: murmur2_random, as Kafka's Java clients do; or consistent_random, as Confluent.Kafka and
    /// Akka.Streams.Kafka do by default.
    /// </summary>
    /// <exception cref="ArgumentException">There is no such partitioner.</exception>
    public string Partitioner
    {
        get;
        init => field = WriteOptions.WhyNoPartitioner(value) is { } problem ? throw new ArgumentException(problem) : value;
    } = WriteOptions.JavaPartitioner;
}
