using System.Buffers.Binary;
using Chronik.Model;

namespace Chronik.Protocol.RecordBatches;

/// <summary>
/// Makes batches without records. Compaction puts them in place of removed records, so that the log has no gap. Clients skip them.
/// </summary>
internal static class EmptyBatch
{
    public const int Bytes = RecordBatchView.HeaderSize;

    /// <summary>Covers a range of removed offsets, independent of their producers.</summary>
    /// <param name="destination">Gets <see cref="Bytes"/> bytes.</param>
    /// <param name="last">At most 2147483647 after <paramref name="first"/>.</param>
    /// <param name="epoch">The epoch of the removed batches.</param>
    public static void WriteHole(Span<byte> destination, KafkaOffset first, KafkaOffset last, LeaderEpoch epoch) =>
        Write(destination, new HeaderFields(
            first, LastOffsetDelta: checked((int)(last.Value - first.Value)), epoch,
            Attributes: 0, MaxTimestamp: -1, ProducerId: -1, ProducerEpoch: -1, BaseSequence: -1));

    /// <summary>Copies the batch without its records and without its transaction. Keeps the producer's id, epoch and sequence.</summary>
    public static void WriteHeaderOf(Span<byte> destination, RecordBatchView batch)
    {
        const int Cleared = RecordBatchView.CodecMask | RecordBatchView.DeleteHorizonFlag | RecordBatchView.TransactionalFlag;
        Write(destination, new HeaderFields(
            batch.BaseOffset, batch.LastOffsetDelta, batch.LeaderEpoch, (short)(batch.Attributes & ~Cleared),
            batch.MaxTimestamp, batch.ProducerId, batch.ProducerEpoch, batch.BaseSequence));
    }

    /// <summary>Holes that cover the offsets up to before <paramref name="to"/>. One batch counts its offsets in 32 bits.</summary>
    internal static IEnumerable<byte[]> Holes(KafkaOffset from, KafkaOffset to, LeaderEpoch epoch)
    {
        while (from < to)
        {
            long offsets = Math.Min(to - from, int.MaxValue);
            byte[] hole = new byte[Bytes];
            WriteHole(hole, from, from + (offsets - 1), epoch);
            yield return hole;
            from += offsets;
        }
    }

    private static void Write(Span<byte> destination, in HeaderFields fields)
    {
        Span<byte> header = destination[..Bytes];
        header.Clear();
        BinaryPrimitives.WriteInt32BigEndian(header[RecordBatchView.LengthAt..], Bytes - RecordBatchView.LengthOverhead);
        header[RecordBatchView.MagicAt] = (byte)RecordBatchView.CurrentMagic;
        BinaryPrimitives.WriteInt16BigEndian(header[RecordBatchView.AttributesAt..], fields.Attributes);
        BinaryPrimitives.WriteInt32BigEndian(header[RecordBatchView.LastOffsetDeltaAt..], fields.LastOffsetDelta);
        BinaryPrimitives.WriteInt64BigEndian(header[RecordBatchView.BaseTimestampAt..], -1);
        BinaryPrimitives.WriteInt64BigEndian(header[RecordBatchView.MaxTimestampAt..], fields.MaxTimestamp);
        BinaryPrimitives.WriteInt64BigEndian(header[RecordBatchView.ProducerIdAt..], fields.ProducerId);
        BinaryPrimitives.WriteInt16BigEndian(header[RecordBatchView.ProducerEpochAt..], fields.ProducerEpoch);
        BinaryPrimitives.WriteInt32BigEndian(header[RecordBatchView.BaseSequenceAt..], fields.BaseSequence);
        RecordBatchStamp.Place(header, fields.BaseOffset, fields.LeaderEpoch);
        RecordBatchStamp.RenewCrc(header);
    }

    private readonly record struct HeaderFields(
        KafkaOffset BaseOffset, int LastOffsetDelta, LeaderEpoch LeaderEpoch, short Attributes, long MaxTimestamp, long ProducerId,
        short ProducerEpoch, int BaseSequence);
}
