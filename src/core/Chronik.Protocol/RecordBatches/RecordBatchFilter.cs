using System.Buffers;
using System.Buffers.Binary;
using System.Collections;
using System.Runtime.InteropServices;
using Chronik.Protocol.Compression;

namespace Chronik.Protocol.RecordBatches;

/// <summary>Returns true for a record that must be kept.</summary>
internal delegate bool RecordPredicate(in RecordView record);

/// <summary>
/// Removes records from batches. Keeps the offsets, timestamps, headers and order of the others, and the offsets, sequence and codec of the
/// batch. The result no longer belongs to a transaction. Not thread-safe; reuses its buffers.
/// </summary>
internal sealed class RecordBatchFilter
{
    private const int PieceBytes = 64 << 10;

    private readonly BitArray _stays = new(256);
    private readonly ArrayBufferWriter<byte> _records = new();
    private readonly ArrayBufferWriter<byte> _batch = new();

    /// <param name="batch">A complete, valid batch.</param>
    /// <param name="stays">Called once for each record, in order.</param>
    /// <returns>
    /// The batch's own bytes when nothing changes; empty when no record is kept. Otherwise a new batch, valid until the next call.
    /// </returns>
    /// <exception cref="ProtocolException">The records are not valid, or too large for this process.</exception>
    /// <exception cref="InvalidDataException">The records cannot be decompressed.</exception>
    public ReadOnlySpan<byte> Apply(RecordBatchView batch, RecordPredicate stays)
    {
        int index = 0;
        int kept = 0;
        long latestTimestamp = -1;
        foreach (RecordView record in batch.BoundedRecords())
        {
            bool isKept = stays(record);
            if (index == _stays.Length) _stays.Length *= 2;
            _stays[index++] = isKept;
            if (!isKept) continue;
            kept++;
            latestTimestamp = Math.Max(latestTimestamp, record.Timestamp);
        }

        ReadOnlySpan<byte> whole = batch.Bytes[..(int)batch.Size];
        if (kept == batch.RecordCount) return batch.IsTransactional ? WithoutTransaction(whole) : whole;
        if (kept == 0) return default;
        return Build(batch, kept, batch.IsLogAppendTime ? batch.MaxTimestamp : latestTimestamp);
    }

    private ReadOnlySpan<byte> WithoutTransaction(ReadOnlySpan<byte> batch)
    {
        _batch.ResetWrittenCount();
        _batch.Write(batch);
        return ClearTransactionFlagAndRenewCrc();
    }

    private ReadOnlySpan<byte> Build(RecordBatchView batch, int count, long maxTimestamp)
    {
        _batch.ResetWrittenCount();
        _batch.Write(batch.Bytes[..RecordBatchView.HeaderSize]);
        using (Stream target = Codecs.OpenWrite(batch.Compression, _batch)) CopyRecords(batch, count, target);
        Span<byte> bytes = MemoryMarshal.AsMemory(_batch.WrittenMemory).Span;
        BinaryPrimitives.WriteInt32BigEndian(bytes[RecordBatchView.LengthAt..], bytes.Length - RecordBatchView.LengthOverhead);
        BinaryPrimitives.WriteInt64BigEndian(bytes[RecordBatchView.MaxTimestampAt..], maxTimestamp);
        BinaryPrimitives.WriteInt32BigEndian(bytes[RecordBatchView.RecordCountAt..], count);
        return ClearTransactionFlagAndRenewCrc();
    }

    /// <summary>Copies the kept records. It reads the batch a second time, so that the first pass need not hold them in memory.</summary>
    private void CopyRecords(RecordBatchView batch, int count, Stream target)
    {
        // The copy can be larger than the original, because the producer may have compressed far better. This bounds its memory.
        int maxBytes = (int)Math.Min(int.MaxValue, RecordLimits.RecordBytes + (2 * batch.Size));
        using RecordWalker records = new(batch, RecordBatchRules.DefaultMaxDecompressedBytes);
        _records.ResetWrittenCount();
        for (int index = 0; count > 0; index++)
        {
            int length = records.Varint();
            if (!_stays[index])
            {
                records.Skip(length, records.Consumed + length);
                continue;
            }

            count--;
            RecordBatchBuilder.PutVarlong(_records, length);
            for (; length > 0; length -= PieceBytes)
            {
                _records.Write(records.Take(Math.Min(length, PieceBytes)));
                if (_records.WrittenCount >= PieceBytes) Flush(target, maxBytes);
            }
        }

        Flush(target, maxBytes);
    }

    private void Flush(Stream target, int maxBytes)
    {
        target.Write(_records.WrittenSpan);
        _records.ResetWrittenCount();
        if (_batch.WrittenCount > maxBytes) ProtocolException.Throw(RecordLimits.DescribeExcess("a batch", _batch.WrittenCount, maxBytes));
    }

    private ReadOnlySpan<byte> ClearTransactionFlagAndRenewCrc()
    {
        Span<byte> bytes = MemoryMarshal.AsMemory(_batch.WrittenMemory).Span;
        short attributes = BinaryPrimitives.ReadInt16BigEndian(bytes[RecordBatchView.AttributesAt..]);
        BinaryPrimitives.WriteInt16BigEndian(
            bytes[RecordBatchView.AttributesAt..], (short)(attributes & ~RecordBatchView.TransactionalFlag));
        RecordBatchStamp.RenewCrc(bytes);
        return bytes;
    }
}
