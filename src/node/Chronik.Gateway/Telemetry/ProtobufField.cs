namespace Chronik.Gateway.Telemetry;

/// <summary>A field of a protobuf message. A collector's answers have so few that no library is needed.</summary>
/// <param name="Number">The field's number in its message.</param>
/// <param name="Value">The value of an integer.</param>
/// <param name="Bytes">The value of a text or of a message.</param>
internal readonly record struct ProtobufField(ulong Number, ulong Value, ReadOnlyMemory<byte> Bytes)
{
    private const ulong VarintType = 0;
    private const ulong BytesType = 2;
    private const int VarintBytesMax = 10;

    /// <summary>The first field with a number. One that is missing is 0 and empty, as in protobuf.</summary>
    public static ProtobufField Find(ReadOnlyMemory<byte> message, ulong number) =>
        ReadAll(message).FirstOrDefault(field => field.Number == number);

    /// <summary>The fields up to the first that is damaged, or has a type of fixed size.</summary>
    public static IEnumerable<ProtobufField> ReadAll(ReadOnlyMemory<byte> message)
    {
        while (TakeVarint(ref message) is { } tag && TakeVarint(ref message) is { } value)
        {
            (ulong number, ulong type) = Math.DivRem(tag, 8); // The low 3 bits of a tag are the wire type.
            if (type == VarintType)
            {
                yield return new ProtobufField(number, value, default);
                continue;
            }

            // In a field of bytes, the varint after the tag is their length.
            if (type != BytesType || value > (ulong)message.Length) yield break;
            yield return new ProtobufField(number, 0, message[..(int)value]);
            message = message[(int)value..];
        }
    }

    private static ulong? TakeVarint(ref ReadOnlyMemory<byte> bytes)
    {
        ulong value = 0;
        for (int i = 0; i < Math.Min(bytes.Length, VarintBytesMax); i++)
        {
            byte next = bytes.Span[i];
            value |= (next & 0x7FUL) << (7 * i);
            if (next >= 0x80) continue;
            bytes = bytes[(i + 1)..];
            return value;
        }

        return null;
    }
}
