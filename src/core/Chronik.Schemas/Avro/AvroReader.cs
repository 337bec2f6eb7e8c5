using System.Buffers.Binary;
using System.Text.Unicode;

namespace Chronik.Schemas;

/// <summary>Reads the primitives of Avro's binary encoding. After the first problem it returns zeros, so bad data throws nothing.</summary>
internal ref struct AvroReader(ReadOnlySpan<byte> data)
{
    private ReadOnlySpan<byte> _rest = data;

    public readonly int Remaining => _rest.Length;

    public string? Problem { get; private set; }

    public readonly bool HasFailed => Problem is not null;

    public void Fail(string problem)
    {
        Problem ??= problem;
        _rest = default;
    }

    public ReadOnlySpan<byte> Take(long length)
    {
        if (length < 0 || length > _rest.Length)
        {
            Fail(length < 0 ? "A length is negative." : "The data ends too early.");
            return default;
        }

        ReadOnlySpan<byte> bytes = _rest[..(int)length];
        _rest = _rest[(int)length..];
        return bytes;
    }

    public long ReadLong() => ReadZigzag(64);

    public long ReadInteger(AvroKind kind) => ReadZigzag(kind == AvroKind.Int ? 32 : 64);

    public double ReadReal(AvroKind kind)
    {
        ReadOnlySpan<byte> bytes = Take(kind == AvroKind.Float ? sizeof(float) : sizeof(double));
        if (HasFailed) return 0;
        return kind == AvroKind.Float ? BinaryPrimitives.ReadSingleLittleEndian(bytes) : BinaryPrimitives.ReadDoubleLittleEndian(bytes);
    }

    public bool ReadBoolean()
    {
        ReadOnlySpan<byte> bytes = Take(1);
        if (bytes is [> 1]) Fail($"A boolean must be 0 or 1, not {bytes[0]}.");
        return bytes is [1];
    }

    public ReadOnlySpan<byte> ReadString()
    {
        ReadOnlySpan<byte> bytes = Take(ReadLong());
        if (Utf8.IsValid(bytes)) return bytes;
        Fail("The string is not valid UTF-8.");
        return default;
    }

    /// <summary>Reads which symbol of an enum, or which branch of a union, is meant.</summary>
    public bool TryReadIndex(AvroType type, int count, out int index)
    {
        index = (int)ReadZigzag(32);
        if (index < 0 || index >= count) Fail($"The {type} has no index {index}.");
        return !HasFailed;
    }

    /// <summary>Reads how many items of an array or a map follow, and their size in bytes if the writer gave it.</summary>
    public long ReadBlock(out long? size)
    {
        // A negated count says that a size follows. Math.Max excludes long.MinValue, for which Math.Abs throws.
        long count = ReadLong();
        size = count < 0 ? ReadLong() : null;
        return Math.Abs(Math.Max(count, -long.MaxValue));
    }

    /// <summary>Reads a varint: 7 bits per byte, lowest first. Its values 0, 1, 2, 3 stand for 0, -1, 1, -2, and so on.</summary>
    private long ReadZigzag(int bits)
    {
        ulong value = 0;
        for (int shift = 0; Take(1) is [byte next]; shift += 7)
        {
            // The last possible byte may use only the bits that the number has left.
            if (bits - shift < 7 && next >> (bits - shift) != 0)
            {
                Fail($"A number has more than {bits} bits.");
                break;
            }

            value |= (ulong)(next & 0x7F) << shift;
            if (next < 0x80) return (long)(value >> 1) ^ -(long)(value & 1);
        }

        return 0;
    }
}
