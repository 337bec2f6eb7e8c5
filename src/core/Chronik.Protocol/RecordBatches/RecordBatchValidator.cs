using System.Globalization;
using Chronik.Model;
using Chronik.Protocol.Compression;

namespace Chronik.Protocol.RecordBatches;

/// <summary>The rules for a batch from a producer.</summary>
/// <param name="MaxBatchBytes">The topic's max.message.bytes.</param>
/// <param name="AllowZstd">True since Produce 7 (KIP-110).</param>
/// <param name="EarliestTimestamp">In milliseconds since 1970. A record without a timestamp (-1) is always valid.</param>
/// <param name="LatestTimestamp">In milliseconds since 1970.</param>
/// <param name="AllowControl">Never true for a client's batch.</param>
/// <param name="MaxDecompressedBytes">The size limit of the decompressed records. Limits the time that one batch can take.</param>
internal readonly record struct RecordBatchRules(
    int MaxBatchBytes,
    bool AllowZstd = true,
    long EarliestTimestamp = long.MinValue,
    long LatestTimestamp = long.MaxValue,
    bool AllowControl = false,
    int MaxDecompressedBytes = RecordBatchRules.DefaultMaxDecompressedBytes)
{
    /// <summary>256 MiB.</summary>
    public const int DefaultMaxDecompressedBytes = 256 << 20;
}

/// <summary>Results of validation that the header does not have.</summary>
/// <param name="MaxTimestamp">The latest timestamp of the records, which can differ from the header; -1 for none.</param>
/// <param name="MaxTimestampDelta">The offset of the first record with that timestamp, relative to the first record.</param>
/// <param name="FirstNullKey">
/// The index of the first record without a key; -1 when all have one. Compacted topics refuse records without a key.
/// </param>
/// <param name="BadRecord">The index of the invalid record; -1 when the batch is valid, or invalid as a whole.</param>
internal readonly record struct RecordBatchInfo(long MaxTimestamp, int MaxTimestampDelta, int FirstNullKey, int BadRecord)
{
    public bool HasNullKey => FirstNullKey >= 0;
}

/// <summary>
/// Checks the records field of a produce request: exactly one complete batch of format 2, with a correct checksum and valid records.
/// </summary>
/// <remarks>
/// Reads every record. Compressed records go through one small pooled buffer, so a decompression bomb costs time but no memory.
/// <see cref="RecordBatchRules.MaxDecompressedBytes"/> limits that time.
/// </remarks>
internal static class RecordBatchValidator
{
    private const string WrongDelta = "has the offset delta";

    private static RecordBatchInfo NoRecords => new(MaxTimestamp: -1, MaxTimestampDelta: 0, FirstNullKey: -1, BadRecord: -1);

    /// <param name="info">Partly filled when the result is an error.</param>
    /// <param name="message">The reason for an error; null when the batch is valid.</param>
    /// <returns>The error for the partition's response; None when the batch may be appended.</returns>
    public static KafkaError Validate(ReadOnlySpan<byte> field, in RecordBatchRules rules, out RecordBatchInfo info, out string? message)
    {
        info = NoRecords;
        (KafkaError error, message) = ValidateHeader(field, rules);
        return error != KafkaError.None ? error : ValidateRecords(new RecordBatchView(field), rules, ref info, out message);
    }

    /// <summary>
    /// Checks the first batch of bytes from another cluster's log. Compaction may have removed records, and no topic setting applies.
    /// </summary>
    /// <param name="maxTimestamp">The latest time of the batch's records.</param>
    /// <returns>Null if the batch is valid.</returns>
    internal static string? WhyNotImportable(ReadOnlySpan<byte> bytes, out long maxTimestamp)
    {
        maxTimestamp = -1;
        if (ValidateLength(bytes).Message is { } incomplete) return incomplete;
        RecordBatchView batch = new(bytes);
        if (!batch.IsIntact) return "the checksum is wrong";
        if (batch.RecordCount < 0 || batch.LastOffsetDelta < 0)
            return $"{batch.RecordCount} records cannot end at offset delta {batch.LastOffsetDelta}";
        if (batch.RecordCount == 0) return null;
        RecordBatchRules rules = new(int.MaxValue);
        if (ValidateCodec(batch.Compression, rules).Message is { } unknownCodec) return unknownCodec;
        RecordBatchInfo info = NoRecords;
        ValidateRecords(batch, rules, ref info, out string? message);
        maxTimestamp = batch.IsLogAppendTime ? batch.MaxTimestamp : info.MaxTimestamp;
        return message?.Contains(WrongDelta, StringComparison.Ordinal) == true ? $"{message}. {ExplainWrongDelta(batch)}" : message;
    }

    // Kafka does not always check the deltas. Here, compaction, queues and key indexes need one offset for each record.
    private static string ExplainWrongDelta(RecordBatchView batch) =>
        "Its producer has numbered the records wrongly, so they have no offsets of their own. Once no group needs them, delete the "
        + $"source's records before offset {batch.NextOffset}, and run again. Or copy the topic with MirrorMaker, which gives new offsets";

    private static KafkaError ValidateRecords(
        RecordBatchView batch, in RecordBatchRules rules, ref RecordBatchInfo info, out string? message)
    {
        try
        {
            return ExpandAndWalk(batch, rules, ref info, out message);
        }
        catch (ProtocolException e)
        {
            message = e.Message;
            return KafkaError.InvalidRecord;
        }
        catch (Exception e) when (Codecs.IsDamage(e))
        {
            message = $"the {batch.Compression} records cannot be decompressed: {e.Message}";
            return KafkaError.CorruptMessage;
        }
    }

    private static (KafkaError Error, string? Message) ValidateLength(ReadOnlySpan<byte> field)
    {
        if (field.IsEmpty) return (KafkaError.InvalidRecord, "there is no record batch");
        if (field.Length > RecordBatchView.MagicAt && (sbyte)field[RecordBatchView.MagicAt] != RecordBatchView.CurrentMagic)
        {
            return (KafkaError.InvalidRecord, $"message format {(sbyte)field[RecordBatchView.MagicAt]} is not accepted, only 2");
        }

        if (field.Length < RecordBatchView.HeaderSize)
        {
            return (KafkaError.CorruptMessage, $"{field.Length} bytes are too short for a record batch");
        }

        RecordBatchView batch = new(field);
        if (batch.Size < RecordBatchView.HeaderSize || batch.Size > field.Length)
        {
            return (KafkaError.CorruptMessage, $"the batch claims {batch.Size} bytes, the field has {field.Length}");
        }

        return (KafkaError.None, null);
    }

    private static (KafkaError Error, string? Message) ValidateHeader(ReadOnlySpan<byte> field, in RecordBatchRules rules)
    {
        if (ValidateLength(field) is { Error: not KafkaError.None } incomplete) return incomplete;
        RecordBatchView batch = new(field);
        if (batch.Size < field.Length) return (KafkaError.InvalidRecord, "the field holds more than one record batch");
        if (batch.Size > rules.MaxBatchBytes)
        {
            return (KafkaError.MessageTooLarge, $"the batch has {batch.Size} bytes, {rules.MaxBatchBytes} are allowed (max.message.bytes)");
        }

        if (batch.Crc != batch.ComputeCrc()) return (KafkaError.CorruptMessage, "the checksum is wrong");
        if (batch.BaseOffset != KafkaOffset.Zero) return (KafkaError.InvalidRecord, $"the base offset is {batch.BaseOffset}, not 0");
        if (batch.RecordCount <= 0 || batch.RecordCount != batch.LastOffsetDelta + 1L)
        {
            return (KafkaError.InvalidRecord, $"{batch.RecordCount} records cannot end at offset delta {batch.LastOffsetDelta}");
        }

        if (batch.IsControl && !rules.AllowControl) return (KafkaError.InvalidRecord, "control records are not accepted from clients");
        if (batch.ProducerId >= 0 && !batch.IsControl && (batch.BaseSequence < 0 || batch.ProducerEpoch < 0))
        {
            return (KafkaError.InvalidRecord, $"the batch of producer {batch.ProducerId} has no sequence number or no epoch");
        }

        if (batch.IsTransactional && batch.ProducerId < 0) return (KafkaError.InvalidRecord, "a transaction's batch needs a producer id");
        if (batch.IsLogAppendTime) return (KafkaError.InvalidTimestamp, "only the broker may set the time of the append");
        return ValidateCodec(batch.Compression, rules);
    }

    private static (KafkaError Error, string? Message) ValidateCodec(CompressionType type, in RecordBatchRules rules)
    {
        if (type == CompressionType.Zstd && !rules.AllowZstd)
        {
            return (KafkaError.UnsupportedCompressionType, "zstd needs version 7 of the request or later");
        }

        return Codecs.IsKnown(type)
            ? (KafkaError.None, null)
            : (KafkaError.UnsupportedCompressionType, $"compression type {(int)type} is not known");
    }

    private static unsafe KafkaError ExpandAndWalk(
        RecordBatchView batch, in RecordBatchRules rules, ref RecordBatchInfo info, out string? message)
    {
        ReadOnlySpan<byte> payload = batch.Payload;
        if (batch.Compression == CompressionType.None)
        {
            RecordWalker memory = new(batch, rules.MaxDecompressedBytes);
            return Walk(ref memory, batch, rules, ref info, out message);
        }

        fixed (byte* source = payload)
        {
            using Decompressor decompressor = new(batch.Compression, source, payload.Length, rules.MaxDecompressedBytes);
            RecordWalker decompressed = new(decompressor);
            return Walk(ref decompressed, batch, rules, ref info, out message);
        }
    }

    // A readable time, or the number when it is outside the calendar's range.
    private static string Text(long timestamp) =>
        timestamp >= DateTimeOffset.MinValue.ToUnixTimeMilliseconds() && timestamp <= DateTimeOffset.MaxValue.ToUnixTimeMilliseconds()
            ? DateTimeOffset.FromUnixTimeMilliseconds(timestamp).ToString("yyyy-MM-ddTHH:mm:ss.fffZ", CultureInfo.InvariantCulture)
            : timestamp.ToString(CultureInfo.InvariantCulture);

    private static KafkaError Walk(
        ref RecordWalker walker, RecordBatchView batch, in RecordBatchRules rules, ref RecordBatchInfo info, out string? message)
    {
        int removedRecords = batch.LastOffsetDelta - (batch.RecordCount - 1); // 0 in the batch of a producer.
        int previousDelta = -1;
        for (int index = 0; index < batch.RecordCount; index++)
        {
            info = info with { BadRecord = index }; // Set in advance, because the walker throws at a damaged record.
            WalkedRecord record = walker.Next();
            if (record.OffsetDelta <= previousDelta || record.OffsetDelta > index + removedRecords)
            {
                message = $"record {index} {WrongDelta} {record.OffsetDelta}";
                return KafkaError.InvalidRecord;
            }

            previousDelta = record.OffsetDelta;
            if (record.BytesBesideValue > RecordLimits.RecordBytes)
            {
                message = RecordLimits.DescribeExcess(
                    $"key and headers of record {index}", record.BytesBesideValue, RecordLimits.RecordBytes);
                return KafkaError.InvalidRecord;
            }

            long timestamp = batch.BaseTimestamp + record.TimestampDelta;
            if (timestamp != -1 && (timestamp < rules.EarliestTimestamp || timestamp > rules.LatestTimestamp))
            {
                message = $"record {index} has the time {Text(timestamp)}, "
                    + (timestamp > rules.LatestTimestamp
                        ? $"and the latest allowed is {Text(rules.LatestTimestamp)} (message.timestamp.after.max.ms): is the producer's "
                            + "clock ahead?"
                        : $"and the earliest allowed is {Text(rules.EarliestTimestamp)} (message.timestamp.before.max.ms)");
                return KafkaError.InvalidTimestamp;
            }

            if (timestamp > info.MaxTimestamp) info = info with { MaxTimestamp = timestamp, MaxTimestampDelta = index };
            if (record.IsKeyNull && info.FirstNullKey < 0) info = info with { FirstNullKey = index };
        }

        info = info with { BadRecord = -1 };
        walker.RequireEnd();
        message = null;
        return KafkaError.None;
    }
}
