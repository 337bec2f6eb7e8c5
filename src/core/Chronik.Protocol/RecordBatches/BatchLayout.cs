using System.Buffers.Binary;
using Chronik.Protocol.Compression;

namespace Chronik.Protocol.RecordBatches;

/// <summary>Where each record of an uncompressed batch lies, and its checksum. With it, one record can be read and checked alone.</summary>
internal sealed class BatchLayout
{
    private const int HeaderSize = RecordBatchView.HeaderSize;
    private const int PageBytes = 4 << 10;
    private const int BytesPerOffsetMin = 32;

    private readonly byte[] _header;
    private readonly (int End, uint Crc)[] _records; // One for each offset. A record that compaction has removed is empty.

    public BatchLayout(in RecordBatchView batch)
    {
        _header = batch.Bytes[..HeaderSize].ToArray();
        _records = new (int, uint)[batch.LastOffsetDelta + 1];
        ReadOnlySpan<byte> payload = batch.Payload;
        int nextDelta = 0;
        RecordScanner records = new(payload);
        while (records.Remaining > 0)
        {
            int start = records.Position;
            int delta = DeltasOf(records.Take(records.Varint())).Offset;
            if (delta < nextDelta || delta >= _records.Length)
                ProtocolException.Throw("the offsets of a batch's records are not in order");
            while (nextDelta < delta) _records[nextDelta++].End = start; // Removed records.
            _records[nextDelta++] = (records.Position, Crc32C.Compute(payload[start..records.Position]));
        }

        while (nextDelta < _records.Length) _records[nextDelta++].End = payload.Length;
    }

    /// <summary>About how much memory this layout takes: the header, and 8 bytes for each offset.</summary>
    public long Bytes => HeaderSize + ((long)sizeof(long) * _records.Length);

    /// <summary>False if the whole batch is as cheap to read as a part, or if the layout would be a large part of its size.</summary>
    public static bool IsUseful(in RecordBatchView batch) =>
        batch is { Compression: CompressionType.None, IsTransactional: false, RecordCount: > 1, Size: > PageBytes }
        && batch.Size > (long)BytesPerOffsetMin * batch.LastOffsetDelta;

    /// <summary>The start of a record in the batch, and its length, which is 0 if the record is missing.</summary>
    public (int Start, int Length) RangeOf(int delta)
    {
        int start = delta == 0 ? 0 : _records[delta - 1].End;
        return (HeaderSize + start, _records[delta].End - start);
    }

    /// <summary>Makes a batch of one record, by writing a header before it. False if the bytes are not that record.</summary>
    public bool TryComplete(int delta, Span<byte> batch)
    {
        if (Crc32C.Compute(batch[HeaderSize..]) != _records[delta].Crc) return false;
        _header.CopyTo(batch);
        BinaryPrimitives.WriteInt32BigEndian(batch[RecordBatchView.LengthAt..], batch.Length - RecordBatchView.LengthOverhead);
        BinaryPrimitives.WriteInt32BigEndian(batch[RecordBatchView.RecordCountAt..], 1);
        RecordBatchView header = new(_header);
        RecordScanner record = new(batch[HeaderSize..]);
        long time = header.IsLogAppendTime ? header.MaxTimestamp : header.BaseTimestamp + DeltasOf(record.Take(record.Varint())).Time;
        RecordBatchStamp.SetMaxTimestamp(batch, time);
        return true;
    }

    public static (long Time, int Offset) DeltasOf(ReadOnlySpan<byte> record)
    {
        RecordScanner fields = new(record);
        fields.Take(1); // The attributes.
        return (fields.Varlong(), fields.Varint());
    }
}
