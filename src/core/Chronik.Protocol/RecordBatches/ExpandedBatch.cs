using System.Buffers;
using System.Buffers.Binary;
using Chronik.Model;
using Chronik.Protocol.Compression;

namespace Chronik.Protocol.RecordBatches;

/// <summary>The uncompressed records of a batch, and where each lies. Makes smaller batches of some of them. Immutable.</summary>
/// <remarks>A smaller batch keeps the offsets of the whole one, as after a compaction. So its records are copied unchanged.</remarks>
internal sealed class ExpandedBatch
{
    public const int IndexBytesPerRecord = 2 * sizeof(int);

    private const int HeaderSize = RecordBatchView.HeaderSize;

    private readonly ReadOnlyMemory<byte> _header;
    private readonly ReadOnlyMemory<byte> _records;
    private readonly int[] _offsetDeltas;
    private readonly int[] _starts; // One for each record, and then the end.

    private ExpandedBatch(ReadOnlyMemory<byte> header, ReadOnlyMemory<byte> records, int count)
    {
        if (count < 0 || count > records.Length) ProtocolException.Throw($"a batch claims {count} records");
        _header = header;
        _records = records;
        _offsetDeltas = new int[count];
        _starts = new int[count + 1];
        RecordScanner scanner = new(records.Span);
        for (int i = 0; i < count; i++)
        {
            _offsetDeltas[i] = BatchLayout.DeltasOf(scanner.Take(scanner.Varint())).Offset;
            if (i > 0 && _offsetDeltas[i] <= _offsetDeltas[i - 1]) ProtocolException.Throw("a batch's records are not in order");
            _starts[i + 1] = scanner.Position;
        }
    }

    /// <summary>The memory of the records and their index.</summary>
    public long Bytes => _records.Length + ((long)IndexBytesPerRecord * _offsetDeltas.Length);

    /// <param name="bytes">One complete batch. The result refers to this memory.</param>
    /// <param name="maxBytes">The most that compressed records may expand to.</param>
    /// <returns>Null if the records are larger than that, or cannot be read.</returns>
    public static ExpandedBatch? TryCreate(ReadOnlyMemory<byte> bytes, int maxBytes)
    {
        RecordBatchView batch = new(bytes.Span);
        try
        {
            ReadOnlyMemory<byte> records = batch.Compression == CompressionType.None ? bytes[HeaderSize..] : Decompress(batch, maxBytes);
            return new ExpandedBatch(bytes[..HeaderSize], records, batch.RecordCount);
        }
        catch (Exception e) when (e is ProtocolException or InvalidDataException)
        {
            return null;
        }
    }

    /// <summary>The records in a range of offsets, which may reach beyond the batch. Empty if compaction has removed them.</summary>
    public ReadOnlySpan<byte> Between(KafkaOffset first, KafkaOffset next) => _records.Span[StartOf(first)..StartOf(next)];

    /// <summary>Writes the header of a batch in which records from <see cref="Between"/> follow the room for it, in order.</summary>
    public void Complete(Span<byte> batch)
    {
        RecordBatchView whole = new(_header.Span);
        int count = 0;
        long latest = -1;
        for (RecordScanner records = new(batch[HeaderSize..]); records.Remaining > 0; count++)
            latest = Math.Max(latest, whole.BaseTimestamp + BatchLayout.DeltasOf(records.Take(records.Varint())).Time);
        whole.Bytes.CopyTo(batch);
        BinaryPrimitives.WriteInt32BigEndian(batch[RecordBatchView.LengthAt..], batch.Length - RecordBatchView.LengthOverhead);
        BinaryPrimitives.WriteInt16BigEndian(batch[RecordBatchView.AttributesAt..], (short)(whole.Attributes & ~RecordBatchView.CodecMask));
        BinaryPrimitives.WriteInt32BigEndian(batch[RecordBatchView.RecordCountAt..], count);
        if (!whole.IsLogAppendTime) BinaryPrimitives.WriteInt64BigEndian(batch[RecordBatchView.MaxTimestampAt..], latest);
        RecordBatchStamp.RenewCrc(batch);
    }

    private static byte[] Decompress(RecordBatchView batch, int maxBytes)
    {
        byte[] pooled = Codecs.Decompress(batch.Compression, batch.Payload, maxBytes, out int length);
        byte[] records = pooled[..length];
        ArrayPool<byte>.Shared.Return(pooled);
        return records;
    }

    private int StartOf(KafkaOffset offset)
    {
        long delta = Math.Max(0, offset - new RecordBatchView(_header.Span).BaseOffset);
        if (delta > int.MaxValue) return _starts[^1];
        int index = _offsetDeltas.AsSpan().BinarySearch((int)delta);
        return _starts[index < 0 ? ~index : index];
    }
}
