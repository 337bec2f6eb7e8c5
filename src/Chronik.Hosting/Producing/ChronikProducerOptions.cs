using System.IO.Hashing;
using Chronik.Protocol.Compression;

namespace Chronik.Hosting;

/// <summary>The options of a producer, a flow or a sink. Their values have librdkafka's names.</summary>
public sealed record ChronikProducerOptions
{
    private const string Java = "murmur2_random";
    private const string Librdkafka = "consistent_random";

    /// <summary>
    /// none, gzip, snappy, lz4 or zstd. With null, a producer for an external cluster follows the topic's compression.type.
    /// </summary>
    /// <exception cref="ArgumentException">There is no such codec.</exception>
    public string? Compression
    {
        get;
        init => field = value is null || CodecOf(value) is not null
            ? value
            : throw new ArgumentException($"{nameof(Compression)} = {value}: use none, gzip, snappy, lz4 or zstd.");
    }

    /// <summary>
    /// How a key chooses its partition: murmur2_random, as Kafka's Java clients do; or consistent_random, as Confluent.Kafka and
    /// Akka.Streams.Kafka do by default.
    /// </summary>
    /// <exception cref="ArgumentException">There is no such partitioner.</exception>
    public string Partitioner
    {
        get;
        init => field = value is Java or Librdkafka
            ? value
            : throw new ArgumentException($"{nameof(Partitioner)} = {value}: use {Java} or {Librdkafka}.");
    } = Java;

    internal static CompressionType? CodecOf(string? name) =>
        name is "none" or "gzip" or "snappy" or "lz4" or "zstd" ? Enum.Parse<CompressionType>(name, ignoreCase: true) : null;

    /// <summary>Null for any partition.</summary>
    internal int? PartitionOf(ReadOnlySpan<byte> key, int partitions)
    {
        if (Partitioner == Java) return Protocol.RecordBatches.Partitioner.PartitionOf(key, partitions);
        return key.IsEmpty ? null : (int)(Crc32.HashToUInt32(key) % (uint)partitions);
    }
}
