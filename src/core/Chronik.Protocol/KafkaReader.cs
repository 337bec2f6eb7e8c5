using System.Buffers.Binary;
using System.Diagnostics.CodeAnalysis;
using System.Text;

namespace Chronik.Protocol;

/// <summary>
/// Reads one frame from contiguous memory. Checks all bounds, and checks each length against the remaining bytes before it allocates, so
/// that reading never allocates more than a small multiple of the frame.
/// </summary>
/// <remarks>Bytes and records are slices of the frame: to keep them, retain the frame's buffer.</remarks>
internal ref struct KafkaReader
{
    /// <summary>The default limit for the elements of all arrays in a frame.</summary>
    public const int DefaultMaxElements = 1_000_000;

    private static readonly UTF8Encoding Utf8 = new(encoderShouldEmitUTF8Identifier: false, throwOnInvalidBytes: true);

    private readonly ReadOnlyMemory<byte> _memory;
    private readonly ReadOnlySpan<byte> _span;
    private int _position;
    private readonly int _maxElements;
    private int _elementsLeft;

    /// <param name="frame">Without the frame's length prefix.</param>
    /// <param name="maxElements">The limit for the elements of all arrays together. Small elements become much larger objects.</param>
    public KafkaReader(ReadOnlyMemory<byte> frame, int maxElements = DefaultMaxElements)
    {
        _memory = frame;
        _span = frame.Span;
        _maxElements = maxElements;
        _elementsLeft = maxElements;
    }

    /// <summary>Bytes that were read.</summary>
    public readonly int Position => _position;

    /// <summary>Elements of all arrays that were read.</summary>
    public readonly int Elements => _maxElements - _elementsLeft;

    /// <summary>Encoded bytes of all strings that were read.</summary>
    internal int StringBytes { get; private set; }

    /// <summary>Bytes that are left.</summary>
    public readonly int Remaining => _span.Length - _position;

    /// <summary>True for any byte other than 0.</summary>
    public bool ReadBool() => Take(1)[0] != 0;

    public sbyte ReadInt8() => (sbyte)Take(1)[0];

    public short ReadInt16() => BinaryPrimitives.ReadInt16BigEndian(Take(2));

    public ushort ReadUInt16() => BinaryPrimitives.ReadUInt16BigEndian(Take(2));

    public int ReadInt32() => BinaryPrimitives.ReadInt32BigEndian(Take(4));

    public long ReadInt64() => BinaryPrimitives.ReadInt64BigEndian(Take(8));

    public double ReadFloat64() => BinaryPrimitives.ReadDoubleBigEndian(Take(8));

    /// <summary>The most significant byte comes first.</summary>
    public Guid ReadUuid() => new(Take(16), bigEndian: true);

    /// <summary>Reads an unsigned base-128 number of at most five bytes.</summary>
    public uint ReadUnsignedVarint()
    {
        uint value = 0;
        for (int shift = 0; ; shift += 7)
        {
            byte next = Take(1)[0];
            if (shift == 28 && next > 0x0F) Fail("a variable-length number is longer than 32 bits");
            value |= (uint)(next & 0x7F) << shift;
            if (next < 0x80) return value;
        }
    }

    /// <param name="flexible">True when the length has the compact encoding.</param>
    /// <param name="field">For the exception.</param>
    public string ReadString(bool flexible, string field) => ReadNullableString(flexible, field) ?? throw UnexpectedNull(field);

    public string? ReadNullableString(bool flexible, string field)
    {
        int length = flexible ? CompactLength(field) : ReadInt16();
        if (length < 0) return length == -1 ? null : throw BadLength(field, length);
        if (length == 0) return "";
        StringBytes += length;
        try
        {
            return Utf8.GetString(Take(length, field));
        }
        catch (DecoderFallbackException)
        {
            throw new ProtocolException($"{field} is not UTF-8, before byte {_position}");
        }
    }

    /// <summary>Returns a slice of the frame.</summary>
    public ReadOnlyMemory<byte> ReadBytes(bool flexible, string field) => ReadNullableBytes(flexible, field) ?? throw UnexpectedNull(field);

    /// <summary>Returns a slice of the frame.</summary>
    public ReadOnlyMemory<byte>? ReadNullableBytes(bool flexible, string field)
    {
        int length = flexible ? CompactLength(field) : ReadInt32();
        if (length < 0) return length == -1 ? null : throw BadLength(field, length);
        int start = _position;
        Take(length, field);
        return _memory.Slice(start, length);
    }

    /// <summary>Returns a slice of the frame.</summary>
    public Records ReadRecords(bool flexible, string field) => ReadNullableRecords(flexible, field) ?? throw UnexpectedNull(field);

    /// <summary>Returns a slice of the frame.</summary>
    public Records? ReadNullableRecords(bool flexible, string field) =>
        ReadNullableBytes(flexible, field) is { } bytes ? new MemoryRecords(bytes) : null;

    /// <summary>Returns -1 for null. Otherwise checks that the frame has room for this many elements.</summary>
    /// <param name="smallest">The fewest bytes of one element.</param>
    public int ReadArrayLength(bool flexible, int smallest, string field, bool nullable)
    {
        int count = flexible ? CompactLength(field) : ReadInt32();
        if (count < 0)
        {
            if (count != -1) throw BadLength(field, count);
            return nullable ? -1 : throw UnexpectedNull(field);
        }

        if ((long)count * smallest > Remaining) Fail($"{field} claims {count} elements, more than the remaining bytes can hold");
        if (count > _elementsLeft) Fail($"{field} has {count} elements; all arrays of a message may have {_maxElements}");
        _elementsLeft -= count;
        return count;
    }

    /// <summary>Reads the byte in front of a nullable struct; false means null.</summary>
    public bool ReadPresence() => ReadInt8() >= 0;

    /// <summary>Starts a section of tagged fields.</summary>
    public TagSection ReadTags()
    {
        uint count = ReadUnsignedVarint();
        // Each field has at least two bytes: its tag and its length.
        if (count * 2L > Remaining) Fail($"{count} tagged fields, more than the remaining bytes can hold");
        return new TagSection { Left = (int)count };
    }

    /// <summary>Returns false after the last tagged field.</summary>
    public bool NextTag(ref TagSection tags)
    {
        if (tags.Left == 0) return false;
        tags.Left--;
        tags.Tag = ReadUnsignedVarint();
        uint size = ReadUnsignedVarint();
        if (size > Remaining) Fail($"tagged field {tags.Tag} claims {size} bytes");
        tags.End = _position + (int)size;
        return true;
    }

    public void SkipTag(ref TagSection tags) => _position = tags.End;

    /// <summary>Checks that the current tagged field had its announced length.</summary>
    public readonly void EndTag(ref TagSection tags)
    {
        if (_position != tags.End) Fail($"tagged field {tags.Tag} does not have the length that it claims");
    }

    /// <summary>Skips a section without known tagged fields.</summary>
    public void SkipTags()
    {
        TagSection tags = ReadTags();
        while (NextTag(ref tags)) SkipTag(ref tags);
    }

    /// <exception cref="ProtocolException">Bytes follow the message.</exception>
    public readonly void RequireEnd()
    {
        if (Remaining != 0) Fail($"{Remaining} bytes follow the message");
    }

    private int CompactLength(string field)
    {
        uint plusOne = ReadUnsignedVarint();
        if (plusOne > int.MaxValue) throw BadLength(field, plusOne - 1L);
        return (int)plusOne - 1;
    }

    private ReadOnlySpan<byte> Take(int count, string field = "the message")
    {
        if (count > Remaining) Fail($"{field} needs {count} bytes, {Remaining} are left");
        ReadOnlySpan<byte> taken = _span.Slice(_position, count);
        _position += count;
        return taken;
    }

    private readonly ProtocolException UnexpectedNull(string field) => new($"{field} must not be null, before byte {_position}");

    private readonly ProtocolException BadLength(string field, long length) =>
        new($"{field} has the length {length}, before byte {_position}");

    [DoesNotReturn]
    private readonly void Fail(string what) => throw new ProtocolException($"{what}, at byte {_position}");
}

/// <summary>The position in a section of tagged fields (KIP-482).</summary>
internal struct TagSection
{
    public uint Tag { get; internal set; }

    internal int Left { get; set; }

    internal int End { get; set; }
}
