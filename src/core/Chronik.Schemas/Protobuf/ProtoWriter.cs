using System.Text;

namespace Chronik.Schemas;

/// <summary>Writes one message in Protobuf's binary format.</summary>
internal sealed class ProtoWriter
{
    private readonly List<byte> _bytes = [];

    public byte[] ToArray() => [.. _bytes];

    public ProtoValue ToValue() => new(0, ToArray());

    /// <summary>Writes nothing for null.</summary>
    public ProtoWriter Number(int number, long? value) => value is null ? this : Field(number, ProtoWire.Varint, new((ulong)value));

    /// <summary>Writes nothing for false.</summary>
    public ProtoWriter Flag(int number, bool value) => value ? Number(number, 1) : this;

    /// <summary>Writes nothing for null.</summary>
    public ProtoWriter Text(int number, string? text) =>
        text is null ? this : Field(number, ProtoWire.Bytes, new(0, Encoding.UTF8.GetBytes(text)));

    /// <summary>Writes nothing for no bytes.</summary>
    public ProtoWriter Bytes(int number, ReadOnlyMemory<byte> bytes) =>
        bytes.IsEmpty ? this : Field(number, ProtoWire.Bytes, new(0, bytes));

    public ProtoWriter Messages(int number, IEnumerable<ProtoWriter> messages)
    {
        foreach (ProtoWriter message in messages) Field(number, ProtoWire.Bytes, message.ToValue());
        return this;
    }

    public ProtoWriter Field(ProtoField field, ProtoValue value) => Field(field.Number, field.Wire, value);

    /// <summary>Writes a number without a tag.</summary>
    public void Item(ProtoWire wire, ulong bits)
    {
        if (wire == ProtoWire.Varint)
        {
            for (; bits >= 0x80; bits >>= 7) _bytes.Add((byte)(bits | 0x80));
            _bytes.Add((byte)bits);
            return;
        }

        int width = wire == ProtoWire.Fixed64 ? 64 : 32;
        for (int shift = 0; shift < width; shift += 8) _bytes.Add((byte)(bits >> shift));
    }

    private ProtoWriter Field(int number, ProtoWire wire, ProtoValue value)
    {
        Tag(number, wire);
        if (wire == ProtoWire.Bytes) Item(ProtoWire.Varint, (ulong)value.Bytes.Length);
        if (wire is ProtoWire.Bytes or ProtoWire.Group) _bytes.AddRange(value.Bytes.Span);
        else Item(wire, value.Bits);
        if (wire == ProtoWire.Group) Tag(number, ProtoWire.EndGroup);
        return this;
    }

    private void Tag(int number, ProtoWire wire) => Item(ProtoWire.Varint, ((uint)number << 3) | (uint)wire);
}
