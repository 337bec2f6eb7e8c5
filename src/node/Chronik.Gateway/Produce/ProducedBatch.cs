using System.Buffers;
using Chronik.Metadata;
using Chronik.Model;
using Chronik.Protocol.Compression;
using Chronik.Protocol.RecordBatches;

namespace Chronik.Gateway.Produce;

/// <summary>Applies a topic's settings to a batch from a producer.</summary>
internal static class ProducedBatch
{
    private const short FirstVersionWithZstd = 7;
    private const int RecordErrorsMax = 1_000; // Record errors in one response. Clients treat the other records as valid.

    /// <summary>Returns the batch compressed with another codec, or null after refusing it.</summary>
    public static PooledBuffer? Compress(
        GatewayServices services, BufferSlice batch, CompressionType codec, TopicConfig config, ProduceSlot slot)
    {
        // A batch above the request limit could not be sent between nodes either.
        (int Bytes, string Key) limit = config.MaxMessageBytes <= services.Limits.MaxRequestBytes
            ? (config.MaxMessageBytes, TopicConfigs.MaxMessageBytes)
            : (services.Limits.MaxRequestBytes, GatewayLimits.MaxRequestBytesKey);
        ArrayBufferWriter<byte> copy = new(batch.Length);
        if (!RecordBatchCompressor.TryCompress(new RecordBatchView(batch.Span), codec, limit.Bytes, copy))
        {
            slot.Refuse(
                KafkaError.MessageTooLarge,
                $"compressed with the topic's compression.type = {config.CompressionType}, the batch has more than "
                + $"{limit.Bytes} bytes ({limit.Key})");
            return null;
        }

        return services.Buffers.Copy(copy.WrittenSpan).Buffer;
    }

    /// <summary>Validates a batch, and corrects the maximum timestamp in its header. Errors are stored in the slot.</summary>
    public static KafkaError Validate(GatewayServices services, short version, BufferSlice batch, TopicConfig config, ProduceSlot slot)
    {
        long now = services.Time.GetUtcNow().ToUnixTimeMilliseconds();
        bool keepsTimestamps = config.TimestampType == TimestampType.CreateTime;
        RecordBatchRules rules = new(
            config.MaxMessageBytes,
            AllowZstd: version >= FirstVersionWithZstd,
            EarliestTimestamp: keepsTimestamps ? AddSaturating(now, -config.TimestampBeforeMaxMs) : long.MinValue,
            LatestTimestamp: keepsTimestamps ? AddSaturating(now, config.TimestampAfterMaxMs) : long.MaxValue);
        KafkaError error = RecordBatchValidator.Validate(batch.Span, rules, out RecordBatchInfo info, out string? message);
        if (error != KafkaError.None)
        {
            slot.Refuse(error, message, info.BadRecord < 0 ? [] : [info.BadRecord]);
            return error;
        }

        if (config.IsCompacted && info.HasNullKey)
        {
            error = KafkaError.InvalidRecord;
            slot.Refuse(error, "a compacted topic does not accept records without a key", RecordsWithoutKey(batch));
            return error;
        }

        // The time index relies on the header, so a producer's value must be checked.
        if (keepsTimestamps && new RecordBatchView(batch.Span).MaxTimestamp != info.MaxTimestamp)
            RecordBatchStamp.SetMaxTimestamp(batch.Span, info.MaxTimestamp);
        return KafkaError.None;
    }

    private static List<int> RecordsWithoutKey(BufferSlice batch)
    {
        List<int> found = [];
        foreach (RecordView record in new RecordBatchView(batch.Span).BoundedRecords())
            if (record.IsKeyNull && found.Count < RecordErrorsMax) found.Add((int)record.Offset.Value); // The batch begins at offset 0.
        return found;
    }

    private static long AddSaturating(long now, long distance)
    {
        if (distance < 0) return now < long.MinValue - distance ? long.MinValue : now + distance;
        return now > long.MaxValue - distance ? long.MaxValue : now + distance;
    }
}
