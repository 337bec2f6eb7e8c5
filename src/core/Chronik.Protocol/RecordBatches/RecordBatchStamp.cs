using System.Buffers.Binary;
using Chronik.Model;

namespace Chronik.Protocol.RecordBatches;

/// <summary>Changes the fields of a producer's batch that the broker sets, in place.</summary>
internal static class RecordBatchStamp
{
    /// <summary>The checksum covers neither field, so it stays valid.</summary>
    public static void Place(Span<byte> batch, KafkaOffset baseOffset, LeaderEpoch epoch)
    {
        BinaryPrimitives.WriteInt64BigEndian(batch, baseOffset.Value);
        BinaryPrimitives.WriteInt32BigEndian(batch[RecordBatchView.LeaderEpochAt..], epoch.Value);
    }

    /// <summary>Gives all records the time of the append, and updates the checksum.</summary>
    /// <param name="batch">A complete batch.</param>
    /// <param name="timestamp">In milliseconds since 1970.</param>
    public static void SetLogAppendTime(Span<byte> batch, long timestamp)
    {
        RecordBatchView view = new(batch);
        short attributes = (short)(view.Attributes | RecordBatchView.LogAppendTimeFlag);
        BinaryPrimitives.WriteInt16BigEndian(batch[RecordBatchView.AttributesAt..], attributes);
        SetMaxTimestamp(batch, timestamp);
    }

    /// <summary>Corrects the latest timestamp in the header, and updates the checksum.</summary>
    /// <param name="batch">A complete batch.</param>
    /// <param name="timestamp">In milliseconds since 1970.</param>
    public static void SetMaxTimestamp(Span<byte> batch, long timestamp)
    {
        BinaryPrimitives.WriteInt64BigEndian(batch[RecordBatchView.MaxTimestampAt..], timestamp);
        RenewCrc(batch);
    }

    /// <summary>For a batch whose records all have the same time: gives them another one.</summary>
    internal static void SetTimestamp(Span<byte> batch, long timestamp)
    {
        BinaryPrimitives.WriteInt64BigEndian(batch[RecordBatchView.BaseTimestampAt..], timestamp);
        SetMaxTimestamp(batch, timestamp);
    }

    internal static void RenewCrc(Span<byte> batch) =>
        BinaryPrimitives.WriteUInt32BigEndian(batch[RecordBatchView.CrcAt..], new RecordBatchView(batch).ComputeCrc());

    /// <summary>Makes a batch the first one of another idempotent producer.</summary>
    internal static void SetFirstOfProducer(Span<byte> batch, long producerId)
    {
        BinaryPrimitives.WriteInt32BigEndian(batch[RecordBatchView.BaseSequenceAt..], 0);
        SetProducer(batch, producerId);
    }

    /// <summary>Takes a batch away from its producer and its transaction. Also corrects its latest timestamp.</summary>
    internal static void RemoveProducer(Span<byte> batch, long maxTimestamp)
    {
        short attributes = (short)(new RecordBatchView(batch).Attributes & ~RecordBatchView.TransactionalFlag);
        BinaryPrimitives.WriteInt16BigEndian(batch[RecordBatchView.AttributesAt..], attributes);
        batch[RecordBatchView.ProducerIdAt..RecordBatchView.RecordCountAt].Fill(0xFF); // Id, epoch and sequence become -1.
        SetMaxTimestamp(batch, maxTimestamp);
    }

    internal static void SetProducer(Span<byte> batch, long producerId)
    {
        BinaryPrimitives.WriteInt64BigEndian(batch[RecordBatchView.ProducerIdAt..], producerId);
        RenewCrc(batch);
    }
}
