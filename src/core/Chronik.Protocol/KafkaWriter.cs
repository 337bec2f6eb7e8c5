using System.Buffers;
using System.Buffers.Binary;
using System.Numerics;
using System.Runtime.InteropServices;
using System.Text;

namespace Chronik.Protocol;

/// <summary>A part of the written data: bytes or records.</summary>
/// <param name="Bytes">Empty when the part is records. Valid until the writer is cleared or disposed.</param>
/// <param name="Records">Owned by the writer. Null when the part is bytes.</param>
internal readonly record struct ResponseChunk(ReadOnlyMemory<byte> Bytes, Records? Records)
{
    public int Length => Records?.Length ?? Bytes.Length;
}

/// <summary>
/// Builds a frame in one pooled block. Keeps records only as references, so that a fetch response does not copy its data. Not thread-safe.
/// Can be reused after <see cref="Clear"/>.
/// </summary>
/// <remarks>The writer owns the records that were written to it: clearing or disposing the writer disposes them.</remarks>
internal sealed class KafkaWriter : IDisposable
{
    private const int FirstBlock = 512;
    private const int LargestPooledBlock = 1 << 20; // The shared pool would keep several blocks of each size for each processor.

    private readonly List<(int At, Records Records)> _records = [];
    private List<ResponseChunk>? _chunks;
    private byte[] _block;
    private int _position;
    private int _recordBytes;
    private long? _droppedBytes; // Set in a writer that only measures: it reuses a full block.

    public KafkaWriter() => _block = ArrayPool<byte>.Shared.Rent(FirstBlock);

    /// <summary>The memory of the writer, without records.</summary>
    internal int Capacity => _block.Length;

    /// <summary>Bytes that were written, with records.</summary>
    public int Length => checked(_position + _recordBytes);

    /// <summary>The written data, in order. The list is valid until the next write.</summary>
    public IReadOnlyList<ResponseChunk> Chunks => _chunks ??= MakeChunks();

    /// <summary>The encoded size of a message without records, or of a part of it. Does not keep the bytes in memory.</summary>
    internal static long Measure(Action<KafkaWriter, short> write, short version)
    {
        using KafkaWriter writer = new() { _droppedBytes = 0 };
        write(writer, version);
        return writer._droppedBytes.Value + writer._position;
    }

    /// <summary>Makes room for so many further bytes at once. A block that doubles may need three times their size for a moment.</summary>
    internal void EnsureRoom(int count)
    {
        if (count > _block.Length - _position) Enlarge(count);
    }

    /// <summary>Leaves room for the frame's length.</summary>
    /// <returns>The argument for <see cref="EndFrame"/>.</returns>
    public int BeginFrame()
    {
        int start = Length;
        if (_records.Count > 0) throw new InvalidOperationException("a frame begins before any records");
        WriteInt32(0);
        return start;
    }

    /// <summary>Writes the frame's length at its start.</summary>
    public void EndFrame(int start) => BinaryPrimitives.WriteInt32BigEndian(_block.AsSpan(start), Length - start - sizeof(int));

    public void WriteBool(bool value) => Grow(1)[0] = value ? (byte)1 : (byte)0;

    public void WriteInt8(sbyte value) => Grow(1)[0] = (byte)value;

    public void WriteInt16(short value) => BinaryPrimitives.WriteInt16BigEndian(Grow(2), value);

    public void WriteUInt16(ushort value) => BinaryPrimitives.WriteUInt16BigEndian(Grow(2), value);

    public void WriteInt32(int value) => BinaryPrimitives.WriteInt32BigEndian(Grow(4), value);

    public void WriteInt64(long value) => BinaryPrimitives.WriteInt64BigEndian(Grow(8), value);

    public void WriteFloat64(double value) => BinaryPrimitives.WriteDoubleBigEndian(Grow(8), value);

    /// <summary>The most significant byte comes first.</summary>
    public void WriteUuid(Guid value) => value.TryWriteBytes(Grow(16), bigEndian: true, out _);

    /// <summary>Writes an unsigned base-128 number in as few bytes as possible.</summary>
    public void WriteUnsignedVarint(uint value)
    {
        Span<byte> target = Grow(VarintSize(value));
        PutVarint(target, value);
    }

    /// <summary>Writes bytes without a length.</summary>
    public void WriteRaw(ReadOnlySpan<byte> bytes) => bytes.CopyTo(Grow(bytes.Length));

    /// <param name="flexible">True for the compact encoding of the length.</param>
    /// <exception cref="ProtocolException">The string is longer than the encoding allows.</exception>
    public void WriteString(string value, bool flexible)
    {
        int length = Encoding.UTF8.GetByteCount(value);
        if (flexible) WriteUnsignedVarint((uint)length + 1);
        else if (length <= short.MaxValue) WriteInt16((short)length);
        else ProtocolException.Throw($"a string of {length} bytes is longer than the encoding allows");
        Encoding.UTF8.GetBytes(value, Grow(length));
    }

    /// <param name="nullable">True when this version allows null.</param>
    /// <param name="field">For the exception.</param>
    /// <exception cref="ProtocolException">The value is null where it must not be, or longer than the encoding allows.</exception>
    public void WriteNullableString(string? value, bool flexible, bool nullable, string field)
    {
        if (value is not null)
        {
            WriteString(value, flexible);
            return;
        }

        if (!nullable) throw ProtocolException.NullNotAllowed(field);
        if (flexible) WriteUnsignedVarint(0);
        else WriteInt16(-1);
    }

    /// <summary>Writes the length and the bytes.</summary>
    public void WriteBytes(ReadOnlyMemory<byte> value, bool flexible)
    {
        WriteLength(value.Length, flexible);
        WriteRaw(value.Span);
    }

    /// <summary>Writes the length and the bytes, or null.</summary>
    /// <exception cref="ProtocolException">The value is null where it must not be.</exception>
    public void WriteNullableBytes(ReadOnlyMemory<byte>? value, bool flexible, bool nullable, string field)
    {
        if (value is { } bytes) WriteBytes(bytes, flexible);
        else if (nullable) WriteLength(-1, flexible);
        else throw ProtocolException.NullNotAllowed(field);
    }

    /// <summary>Keeps a reference to the records. The writer now owns them.</summary>
    /// <param name="nullable">
    /// True when this version allows null. Otherwise null is written as empty records, which has the same meaning.
    /// </param>
    /// <param name="field">Not used: records are never refused.</param>
    public void WriteNullableRecords(Records? value, bool flexible, bool nullable, string field)
    {
        WriteLength(value?.Length ?? (nullable ? -1 : 0), flexible);
        if (value is null) return;
        _recordBytes = checked(_recordBytes + value.Length);
        _records.Add((_position, value));
    }

    public void WriteArrayLength(int count, bool flexible) => WriteLength(count, flexible);

    /// <param name="count">-1 for null.</param>
    /// <exception cref="ProtocolException">The array is null where it must not be.</exception>
    public void WriteArrayLength(int count, bool flexible, bool nullable, string field)
    {
        if (count < 0 && !nullable) throw ProtocolException.NullNotAllowed(field);
        WriteLength(count, flexible);
    }

    /// <summary>Writes the byte in front of a nullable struct.</summary>
    public void WritePresence(bool present) => WriteInt8(present ? (sbyte)1 : (sbyte)-1);

    /// <returns>The argument for <see cref="EndTag"/>.</returns>
    public int BeginTag(uint tag)
    {
        WriteUnsignedVarint(tag);
        return _position + (int)_droppedBytes.GetValueOrDefault();
    }

    /// <summary>Inserts the length in front of the tagged field.</summary>
    public void EndTag(int start)
    {
        int length = _position + (int)_droppedBytes.GetValueOrDefault() - start;
        int prefix = VarintSize((uint)length);
        Grow(prefix);
        if (_droppedBytes is not null) return;
        _block.AsSpan(start, length).CopyTo(_block.AsSpan(start + prefix));
        PutVarint(_block.AsSpan(start, prefix), (uint)length);
    }

    /// <summary>Copies all written data, with records.</summary>
    public void CopyTo(Span<byte> destination)
    {
        foreach (ResponseChunk chunk in Chunks)
        {
            if (chunk.Records is { } records) records.CopyTo(destination);
            else chunk.Bytes.Span.CopyTo(destination);
            destination = destination[chunk.Length..];
        }
    }

    /// <summary>Copies all written data, with records.</summary>
    public byte[] ToArray()
    {
        byte[] copy = new byte[Length];
        CopyTo(copy);
        return copy;
    }

    /// <summary>Disposes the records and empties the writer for reuse.</summary>
    public void Clear()
    {
        foreach ((_, Records records) in CollectionsMarshal.AsSpan(_records)) records.Dispose();
        _records.Clear();
        _chunks = null;
        _position = 0;
        _recordBytes = 0;
    }

    /// <summary>Disposes the records and returns the block. Do not use the writer afterwards.</summary>
    public void Dispose()
    {
        Clear();
        Replace([]);
    }

    /// <summary>One byte for every 7 significant bits, rounded up: (32 - leading zeros + 6) / 7. Zero counts as one bit.</summary>
    private static int VarintSize(uint value) => (38 - BitOperations.LeadingZeroCount(value | 1)) / 7;

    private static void PutVarint(Span<byte> target, uint value)
    {
        int i = 0;
        for (; value >= 0x80; value >>= 7) target[i++] = (byte)(value | 0x80);
        target[i] = (byte)value;
    }

    private void WriteLength(int length, bool flexible)
    {
        if (flexible) WriteUnsignedVarint((uint)(length + 1));
        else WriteInt32(length);
    }

    private Span<byte> Grow(int count)
    {
        _chunks = null;
        EnsureRoom(count);
        Span<byte> grown = _block.AsSpan(_position, count);
        _position += count;
        return grown;
    }

    private void Enlarge(int count)
    {
        if (_droppedBytes is not null)
        {
            _droppedBytes += _position;
            _position = 0;
            if (count <= _block.Length) return;
        }

        int length = Math.Max(checked(_position + count), _block.Length * 2);
        byte[] larger = length <= LargestPooledBlock ? ArrayPool<byte>.Shared.Rent(length) : GC.AllocateUninitializedArray<byte>(length);
        _block.AsSpan(0, _position).CopyTo(larger);
        Replace(larger);
    }

    private void Replace(byte[] block)
    {
        if (_block.Length is > 0 and <= LargestPooledBlock) ArrayPool<byte>.Shared.Return(_block);
        _block = block;
    }

    private List<ResponseChunk> MakeChunks()
    {
        List<ResponseChunk> chunks = new(_records.Count * 2 + 1);
        int from = 0;
        foreach ((int at, Records records) in _records)
        {
            if (at > from) chunks.Add(new ResponseChunk(_block.AsMemory(from, at - from), null));
            if (records.Length > 0) chunks.Add(new ResponseChunk(default, records));
            from = at;
        }

        if (_position > from) chunks.Add(new ResponseChunk(_block.AsMemory(from, _position - from), null));
        return chunks;
    }
}
