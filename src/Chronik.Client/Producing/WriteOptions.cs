using System.IO.Hashing;
using Chronik.Protocol.Compression;

namespace Chronik.Client;

/// <summary>The settings of a <see cref="TopicWriter"/>. Codecs and partitioners have librdkafka's names.</summary>
/// <param name="Compression">Null for the topic's compression.type.</param>
/// <param name="DeliveryTimeout">How long a record is retried.</param>
/// <param name="AnswerTimeout">A broker that is silent for this time counts as lost.</param>
internal sealed record WriteOptions(string? Compression, string Partitioner, TimeSpan DeliveryTimeout, TimeSpan AnswerTimeout)
{
    public const string JavaPartitioner = "murmur2_random";
    private const string LibrdkafkaPartitioner = "consistent_random";

    public static string? WhyNoCodec(string? name) =>
        name is null || CodecOf(name) is not null ? null : $"{nameof(Compression)} = {name}: use none, gzip, snappy, lz4 or zstd.";

    public static string? WhyNoPartitioner(string name) => name is JavaPartitioner or LibrdkafkaPartitioner
        ? null
        : $"{nameof(Partitioner)} = {name}: use {JavaPartitioner} or {LibrdkafkaPartitioner}.";

    public CompressionType CodecFor(TopicInfo topic) => CodecOf(Compression ?? topic.Compression) ?? CompressionType.None;

    /// <summary>Null for any partition. A topic with versions accepts only Java's choice.</summary>
    public int? PartitionOf(ReadOnlySpan<byte> key, TopicInfo topic)
    {
        if (Partitioner == JavaPartitioner || topic.HasVersions == true)
            return Protocol.RecordBatches.Partitioner.PartitionOf(key, topic.PartitionCount);
        return key.IsEmpty ? null : (int)(Crc32.HashToUInt32(key) % (uint)topic.PartitionCount);
    }

    private static CompressionType? CodecOf(string? name) =>
        name is "none" or "gzip" or "snappy" or "lz4" or "zstd" ? Enum.Parse<CompressionType>(name, ignoreCase: true) : null;
}
