using System.Buffers.Binary;
using Chronik.Model;

namespace Chronik.Protocol.RecordBatches;

/// <summary>
/// Makes batches without records. Compaction puts them in place of removed records, so that the log has no gap. Clients skip them.
/// </summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public static class EmptyBatch
{
    public const int Bytes = RecordBatchView.HeaderSize;

    /// <summary>Covers a range of removed offsets, independent of their producers.</summary>
    /// <param name="destination">Gets <see cref="Bytes"/> bytes.</param>
    /// <param name="last">At most 2147483647 after <paramref name="first"/>.</param>
    /// <param name="epoch">The epoch of the removed batches.</param>
    public static void WriteHole(Span<byte> destination, KafkaOffset first, KafkaOffset last, LeaderEpoch epoch) =>
        Write(destination, first, checked((int)(last.Value - first.Value)), epoch, 0, -1, -1, -1, -1);

    /// <summary>Copies the batch without its records and without its transaction. Keeps the producer's id, epoch and sequence.</summary>
    public static void WriteHeaderOf(Span<byte> destination, RecordBatchView batch) => Write(
        destination, batch.BaseOffset, batch.LastOffsetDelta, batch.LeaderEpoch,
        (short)(batch.Attributes
            & ~(RecordBatchView.CodecMask | RecordBatchView.DeleteHorizonFlag | RecordBatchView.TransactionalFlag)),
        batch.MaxTimestamp, batch.ProducerId, batch.ProducerEpoch, batch.BaseSequence);

    private static void Write(
        Span<byte> destination, KafkaOffset first, int lastDelta, LeaderEpoch epoch, short attributes, long maxTimestamp, long producer,
        short producerEpoch, int sequence)
    {
        Span<byte> header = destination[..Bytes];
        header.Clear();
        BinaryPrimitives.WriteInt32BigEndian(header[RecordBatchView.LengthAt..], Bytes - RecordBatchView.LengthOverhead);
        header[RecordBatchView.MagicAt] = (byte)RecordBatchView.CurrentMagic;
        BinaryPrimitives.WriteInt16BigEndian(header[RecordBatchView.AttributesAt..], attributes);
        BinaryPrimitives.WriteInt32BigEndian(header[RecordBatchView.LastOffsetDeltaAt..], lastDelta);
        BinaryPrimitives.WriteInt64BigEndian(header[RecordBatchView.BaseTimestampAt..], -1);
        BinaryPrimitives.WriteInt64BigEndian(header[RecordBatchView.MaxTimestampAt..], maxTimestamp);
        BinaryPrimitives.WriteInt64BigEndian(header[RecordBatchView.ProducerIdAt..], producer);
        BinaryPrimitives.WriteInt16BigEndian(header[RecordBatchView.ProducerEpochAt..], producerEpoch);
        BinaryPrimitives.WriteInt32BigEndian(header[RecordBatchView.BaseSequenceAt..], sequence);
        RecordBatchStamp.Place(header, first, epoch);
        RecordBatchStamp.RenewCrc(header);
    }
}
