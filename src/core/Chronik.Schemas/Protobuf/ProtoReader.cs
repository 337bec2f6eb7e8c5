using System.Buffers.Binary;

namespace Chronik.Schemas;

/// <summary>Protobuf's wire types.</summary>
internal enum ProtoWire { Varint, Fixed64, Bytes, Group, EndGroup, Fixed32 }

/// <summary>Reads Protobuf's binary format without allocating. Its methods return the problem, or null.</summary>
internal ref struct ProtoReader(ReadOnlySpan<byte> data)
{
    private const string CutOff = "The data ends in the middle of a field.";

    private readonly ReadOnlySpan<byte> _data = data;
    private int _position;

    public readonly bool HasMore => _position < _data.Length;

    public string? ReadTag(out int number, out ProtoWire wire)
    {
        string? problem = ReadVarint(out ulong tag);
        // The low 3 bits of a tag are the wire type, and the others are the field number.
        number = (int)(tag >> 3);
        wire = (ProtoWire)(tag & 7);
        bool isValid = tag <= uint.MaxValue && number > 0 && wire <= ProtoWire.Fixed32;
        return problem ?? (isValid ? null : "The data has bytes that start no field.");
    }

    /// <param name="bits">The value of a number.</param>
    /// <param name="content">Where any other value is.</param>
    public string? ReadValue(int number, ProtoWire wire, int depth, out ulong bits, out Range content)
    {
        bits = 0;
        content = default;
        return wire switch
        {
            ProtoWire.Bytes => ReadVarint(out ulong length) ?? Take(length, out content),
            ProtoWire.Group => ReadGroup(number, depth, out content),
            ProtoWire.EndGroup => "The data ends a group that it did not start.",
            _ => ReadNumber(wire, out bits),
        };
    }

    public string? ReadNumber(ProtoWire wire, out ulong bits)
    {
        if (wire == ProtoWire.Varint) return ReadVarint(out bits);
        bits = 0;
        bool isWide = wire == ProtoWire.Fixed64;
        if (Take(isWide ? 8u : 4u, out Range range) is { } problem) return problem;
        bits = isWide ? BinaryPrimitives.ReadUInt64LittleEndian(_data[range]) : BinaryPrimitives.ReadUInt32LittleEndian(_data[range]);
        return null;
    }

    private string? ReadVarint(out ulong bits)
    {
        bits = 0;
        for (int shift = 0; shift < 64; shift += 7)
        {
            if (!HasMore) return CutOff;
            byte next = _data[_position++];
            bits |= (ulong)(next & 0x7F) << shift;
            if (next < 0x80) return null;
        }

        return "A varint is longer than 10 bytes.";
    }

    private string? Take(ulong length, out Range content)
    {
        content = default;
        if (length > (ulong)(_data.Length - _position)) return CutOff;
        content = _position..(_position + (int)length);
        _position += (int)length;
        return null;
    }

    private string? ReadGroup(int group, int depth, out Range content)
    {
        int start = _position;
        content = default;
        if (depth >= SchemaLimits.Depth) return ProtoLimits.TooDeep;
        while (true)
        {
            content = start.._position;
            string? problem = ReadTag(out int number, out ProtoWire wire);
            if (wire == ProtoWire.EndGroup && number == group) return problem;
            problem ??= ReadValue(number, wire, depth + 1, out _, out _);
            if (problem is not null) return problem;
        }
    }
}
