using System.Buffers.Binary;

namespace Chronik.Schemas;

/// <summary>How a record names its schema: by an id, or by a GUID.</summary>
internal readonly record struct SchemaId(int Number, Guid? Guid = null)
{
    public override string ToString() => Guid?.ToString() ?? $"{Number}";
}

/// <summary>
/// Confluent's bytes before a key or a value: 0 and an id of 4 bytes, or 1 and a GUID. For Protobuf, the message path follows. A header may
/// hold these bytes instead. Reading them allocates nothing.
/// </summary>
/// <remarks>
/// The message path selects a message type of a Protobuf schema: [1, 0] is the first type nested in the second one. It is written as a
/// count and the indexes, all as zigzag varints. The path [0] is shortened to an empty one.
/// </remarks>
internal readonly ref struct SchemaPrefix
{
    private const byte IdMagic = 0;
    private const byte GuidMagic = 1;
    private const byte LowestProtobufTag = 8;
    private const int IdLength = 1 + sizeof(int);
    private const int GuidLength = 1 + 16;

    private readonly ReadOnlySpan<byte> _afterId;
    private readonly ReadOnlySpan<byte> _keyOrValue;
    private readonly bool _isInHeader;

    private SchemaPrefix(SchemaId id, ReadOnlySpan<byte> afterId, ReadOnlySpan<byte> bytes, bool isInHeader)
    {
        Id = id;
        _afterId = afterId;
        _keyOrValue = bytes;
        _isInHeader = isInHeader;
    }

    public SchemaId Id { get; }

    /// <summary>True if the bytes could as well be a number of 64 bits, whose first byte is usually 0, too.</summary>
    public bool MayBeNumber => !_isInHeader && _keyOrValue.Length == sizeof(long);

    public static ReadOnlySpan<byte> HeaderName(bool isKey) => isKey ? "__key_schema_id"u8 : "__value_schema_id"u8;

    /// <param name="bytes">A key or a value.</param>
    /// <param name="header">The value of the record's last header with <see cref="HeaderName"/>; empty if it has none.</param>
    public static bool TryRead(ReadOnlySpan<byte> bytes, ReadOnlySpan<byte> header, out SchemaPrefix prefix)
    {
        ReadOnlySpan<byte> source = header.IsEmpty ? bytes : header;
        (SchemaId id, int length) = source switch
        {
            [IdMagic, ..] when source.Length >= IdLength => (new SchemaId(BinaryPrimitives.ReadInt32BigEndian(source[1..])), IdLength),
            [GuidMagic, ..] when source.Length >= GuidLength => (new(0, new Guid(source[1..GuidLength], bigEndian: true)), GuidLength),
            _ => (default, 0),
        };
        prefix = new SchemaPrefix(id, source[length..], bytes, !header.IsEmpty);
        return length > 0;
    }

    /// <summary>Builds a key or a value: the byte 0, the id, the message path (Protobuf only), and then the data.</summary>
    public static byte[] Write(int id, SchemaType type, ReadOnlySpan<int> path, ReadOnlySpan<byte> data)
    {
        using MemoryStream bytes = new();
        using BinaryWriter writer = new(bytes);
        writer.Write(IdMagic);
        writer.Write(BinaryPrimitives.ReverseEndianness(id));
        if (type == SchemaType.Protobuf)
        {
            if (path is [0]) path = [];

            // Zigzag encoding doubles a number that is not negative.
            writer.Write7BitEncodedInt(path.Length << 1);
            foreach (int index in path) writer.Write7BitEncodedInt(index << 1);
        }

        writer.Write(data);
        return bytes.ToArray();
    }

    /// <summary>Finds the data and the message path. False if the path is damaged.</summary>
    /// <param name="path">Gets the message path. It has room for <see cref="SchemaLimits.Depth"/> numbers.</param>
    public bool TryOpen(ParsedSchema schema, scoped Span<int> path, out int pathLength, out ReadOnlySpan<byte> data)
    {
        bool isPathValid = TryReadPath(schema.Type, path, out pathLength, out data);

        // Protobuf data starts with a tag, so a lower first byte can only belong to a path.
        bool mustBePath = _afterId is [< LowestProtobufTag, ..];
        if (_isInHeader || mustBePath) return isPathValid;
        if (isPathValid && schema.HasMessage(path[..pathLength])) return true;

        // The bytes are no path of this schema, so they are data: KafkaJS writes the first message type without a path.
        pathLength = 0;
        data = _afterId;
        return true;
    }

    private bool TryReadPath(SchemaType type, scoped Span<int> path, out int pathLength, out ReadOnlySpan<byte> data)
    {
        ReadOnlySpan<byte> rest = _afterId;
        data = default;
        pathLength = type == SchemaType.Protobuf ? ReadIndex(ref rest) : 0;
        if (pathLength < 0 || pathLength > path.Length) return false;
        for (int i = 0; i < pathLength; i++) path[i] = ReadIndex(ref rest);
        data = _isInHeader ? _keyOrValue : rest;
        return !path[..pathLength].Contains(-1);
    }

    /// <summary>Reads a zigzag varint; -1 if it is cut off, negative or far too large.</summary>
    private static int ReadIndex(scoped ref ReadOnlySpan<byte> bytes)
    {
        int zigzag = 0;
        for (int i = 0; i < Math.Min(bytes.Length, 4); i++)
        {
            zigzag |= (bytes[i] & 0x7F) << (7 * i);
            if (bytes[i] >= 0x80) continue;
            bytes = bytes[(i + 1)..];
            return zigzag % 2 == 0 ? zigzag / 2 : -1;
        }

        return -1;
    }
}
