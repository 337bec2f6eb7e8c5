using System.Diagnostics.CodeAnalysis;
using Chronik.Protocol.Compression;

namespace Chronik.Protocol.RecordBatches;

/// <summary>The fields of a record that validation needs.</summary>
/// <param name="BytesBesideValue">Mostly those of the key and the headers.</param>
internal readonly record struct WalkedRecord(long TimestampDelta, int OffsetDelta, bool IsKeyNull, int BytesBesideValue);

/// <summary>
/// Reads the bytes of a batch's records, from memory or piece by piece from a decompressor. Validation, <see cref="RecordSequence"/> and
/// <see cref="RecordBatchFilter"/> all read through it, so no batch is ever expanded whole.
/// </summary>
internal ref struct RecordWalker : IDisposable
{
    private readonly Decompressor? _decompressor;
    private ReadOnlySpan<byte> _window;
    private int _position;
    private long _consumedBefore;

    /// <param name="limit">The most bytes that compressed records may expand to.</param>
    public RecordWalker(RecordBatchView batch, int limit)
    {
        if (batch.Compression == CompressionType.None) _window = batch.Payload;
        else _decompressor = new Decompressor(batch.Compression, batch.Payload, limit);
    }

    public RecordWalker(Decompressor records) => _decompressor = records;

    public readonly long Consumed => _consumedBefore + _position;

    /// <summary>Checks the next record, and keeps none of its bytes.</summary>
    /// <exception cref="ProtocolException">The record does not fit its length or the batch.</exception>
    public WalkedRecord Next()
    {
        int length = Varint();
        if (length < 0) Fail($"a record of {length} bytes");
        long end = Consumed + length;
        Skip(1, end); // The attributes.
        long timestampDelta = Varlong();
        int offsetDelta = Varint();
        int keyLength = Varint();
        Skip(Length(keyLength, nullable: true), end);
        int valueLength = Length(Varint(), nullable: true);
        Skip(valueLength, end);
        int headers = Varint();
        if (headers < 0 || headers > end - Consumed) Fail($"a record claims {headers} headers");
        for (int i = 0; i < headers; i++)
        {
            Skip(Length(Varint(), nullable: false), end);
            Skip(Length(Varint(), nullable: true), end);
        }

        if (Consumed != end) Fail("a record does not have the length that it claims");
        return new WalkedRecord(timestampDelta, offsetDelta, keyLength < 0, length - valueLength);
    }

    /// <summary>Checks that no bytes follow the last record.</summary>
    public void RequireEnd()
    {
        if (_position < _window.Length || TryRefillWindow()) Fail("bytes follow the last record");
    }

    /// <summary>The bytes are valid until the next call of any method.</summary>
    public ReadOnlySpan<byte> Take(int count)
    {
        if (count < 0) Fail($"a record has a field of {count} bytes");
        if (count > _window.Length - _position && !TryRefillWindow(count)) Fail("the records are cut short");
        _position += count;
        return _window.Slice(_position - count, count);
    }

    public readonly void Dispose() => _decompressor?.Dispose();

    public int Varint()
    {
        long value = Varlong();
        if (value is < int.MinValue or > int.MaxValue) Fail("a number in a record is longer than 32 bits");
        return (int)value;
    }

    /// <summary>Reads a zigzag number of at most 64 bits.</summary>
    public long Varlong()
    {
        ulong value = 0;
        for (int shift = 0; ; shift += 7)
        {
            if (_position == _window.Length && !TryRefillWindow()) Fail("the records are cut short");
            byte next = _window[_position++];
            if (shift == 63 && next > 1) Fail("a number in a record is longer than 64 bits");
            value |= (ulong)(next & 0x7F) << shift;
            if (next < 0x80) return (long)(value >> 1) ^ -(long)(value & 1);
        }
    }

    /// <param name="end">Where the record ends, by <see cref="Consumed"/>.</param>
    public void Skip(int count, long end)
    {
        if (count > end - Consumed) Fail("a field is longer than its record");
        while (count > _window.Length - _position)
        {
            count -= _window.Length - _position;
            _position = _window.Length;
            if (!TryRefillWindow()) Fail("the records are cut short");
        }

        _position += count;
    }

    private static int Length(int length, bool nullable)
    {
        if (length >= 0) return length;
        if (length < -1 || !nullable) Fail($"a record has a field of {length} bytes");
        return 0;
    }

    private bool TryRefillWindow(int wanted = 1)
    {
        if (_decompressor is null) return false;
        _consumedBefore += _position;
        _window = _decompressor.Next(_window[_position..], wanted);
        _position = 0;
        return _window.Length >= wanted;
    }

    [DoesNotReturn]
    private static void Fail(string what) => ProtocolException.Throw(what);
}
