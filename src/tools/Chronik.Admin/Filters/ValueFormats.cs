using System.Buffers;
using System.Buffers.Binary;
using System.Globalization;
using System.Text;
using System.Text.Json;
using System.Text.Unicode;

namespace Chronik.Admin;

/// <summary>Turns the bytes of keys and values into text. Numbers are big-endian, as Kafka's serializers write them.</summary>
internal sealed class ValueFormats
{
    public const string Auto = "auto";
    public const string Text = "text";
    public const string Json = "json";
    public const string MessagePack = "msgpack";
    public const string Integer = "int";
    public const string Float = "float";
    public const string Uuid = "uuid";
    public const string Hex = "hex";

    /// <summary>The most bytes of a letter in UTF-8.</summary>
    private const int LetterBytesMax = 4;

    /// <summary>A length for <see cref="Show"/> that cuts nothing.</summary>
    public const int NoLimit = 1 << 30;

    private const int UuidBytes = 16;
    private const int BytesPerHexRow = 16;

    public static readonly string[] All = [Text, Json, MessagePack, Integer, Float, Uuid, Hex];

    // Control characters, except for tabs and ends of lines.
    private static readonly SearchValues<byte> Controls =
        SearchValues.Create([.. Enumerable.Range(0, 0x20).Where(one => one is not ('\t' or '\n' or '\r')).Select(one => (byte)one), 0x7f]);

    private readonly ArrayBufferWriter<byte> _unpacked = new();
    private readonly ArrayBufferWriter<byte> _laidOut = new();

    public static bool IsText(ReadOnlySpan<byte> bytes) => !bytes.ContainsAny(Controls) && Utf8.IsValid(bytes);

    /// <summary>True if the bytes begin like an object or an array.</summary>
    public static bool IsLikelyJson(ReadOnlySpan<byte> bytes) => bytes.TrimStart(" \t\r\n"u8) is [(byte)'{' or (byte)'[', ..];

    /// <summary>The JSON behind a byte order mark or the id of a schema. Other bytes are returned as they are.</summary>
    public static ReadOnlySpan<byte> WithoutPrefix(ReadOnlySpan<byte> bytes) => bytes switch
    {
        [0xef, 0xbb, 0xbf, ..] when HasJsonAt(bytes, 3) => bytes[3..],
        { Length: sizeof(long) } => bytes, // A 64-bit number can look like a prefix of 5 bytes and JSON such as [1].
        [0, ..] when HasJsonAt(bytes, 5) => bytes[5..], // Confluent: an id of 4 bytes.
        [0, ..] when HasJsonAt(bytes, 9) => bytes[9..], // Apicurio: an id of 8 bytes.
        [3, 0, ..] when HasJsonAt(bytes, 18) => bytes[18..], // AWS Glue, without compression: a UUID.
        _ => bytes,
    };

    /// <summary>The format of bytes that are no text, by their length: a number or a UUID. Null for other lengths.</summary>
    public static string? FormatByLength(ReadOnlySpan<byte> bytes) => bytes.Length switch
    {
        2 or 4 => Integer,

        // A double of everyday size is taken as a double. As an integer, the same bytes would be beyond 4e18, which is unlikely.
        8 => Math.Abs(BinaryPrimitives.ReadDoubleBigEndian(bytes)) is > 1e-9 and < 1e15 ? Float : Integer,
        UuidBytes => Uuid,
        _ => null,
    };

    /// <summary>Writes a number or a UUID in UTF-8. Returns false if the bytes do not have the length of that format.</summary>
    public static bool TryScalar(ReadOnlySpan<byte> bytes, string? format, Span<byte> text, out int length)
    {
        length = 0;
        CultureInfo invariant = CultureInfo.InvariantCulture;
        return (format, bytes.Length) switch
        {
            (Integer, 1) => ((sbyte)bytes[0]).TryFormat(text, out length, default, invariant),
            (Integer, 2) => BinaryPrimitives.ReadInt16BigEndian(bytes).TryFormat(text, out length, default, invariant),
            (Integer, 4) => BinaryPrimitives.ReadInt32BigEndian(bytes).TryFormat(text, out length, default, invariant),
            (Integer, 8) => BinaryPrimitives.ReadInt64BigEndian(bytes).TryFormat(text, out length, default, invariant),
            (Float, 4) => BinaryPrimitives.ReadSingleBigEndian(bytes).TryFormat(text, out length, default, invariant),
            (Float, 8) => BinaryPrimitives.ReadDoubleBigEndian(bytes).TryFormat(text, out length, default, invariant),
            (Uuid, UuidBytes) => new Guid(bytes, bigEndian: true).TryFormat(text, out length),
            _ => false,
        };
    }

    /// <summary>The first bytes of UTF-8, without half a letter at their end.</summary>
    public static ReadOnlySpan<byte> Beginning(ReadOnlySpan<byte> text, int limit)
    {
        if (text.Length <= limit) return text;
        int end = limit;
        // A byte of the form 10xxxxxx continues a letter, so the cut moves back to the letter's first byte.
        while (end > 0 && limit - end < LetterBytesMax && (text[end] & 0xc0) == 0x80) end--;
        return text[..end];
    }

    /// <param name="format">The wanted format. If the bytes do not fit it, the format is guessed from the bytes.</param>
    /// <param name="limit">The text is cut after about this many bytes.</param>
    /// <param name="hasLines">True to lay JSON and hex out in lines, false for one line.</param>
    public ShownValue Show(ReadOnlySpan<byte> bytes, string format, int limit, bool hasLines)
    {
        if (format == Auto) return Guess(bytes, limit, hasLines);
        if (format == Text) return Cut(Text, bytes, bytes.Length, limit);
        if (format == Hex) return ShowHex(bytes, limit, hasLines);
        if (format == Json && IsJson(WithoutPrefix(bytes))) return ShowJson(Json, WithoutPrefix(bytes), bytes.Length, limit, hasLines);
        ShownValue? shown = format == MessagePack ? ShowMessagePack(bytes, limit, hasLines) : ShowScalar(bytes, format);
        return shown ?? Guess(bytes, limit, hasLines);
    }

    private ShownValue Guess(ReadOnlySpan<byte> bytes, int limit, bool hasLines)
    {
        ReadOnlySpan<byte> text = WithoutPrefix(bytes);
        if (IsText(text))
        {
            return IsLikelyJson(text) && IsJson(text)
                ? ShowJson(Json, text, bytes.Length, limit, hasLines)
                : Cut(Text, bytes, bytes.Length, limit);
        }

        if (MessagePackJson.IsLikely(bytes) && ShowMessagePack(bytes, limit, hasLines) is { } unpacked) return unpacked;
        return ShowScalar(bytes, FormatByLength(bytes)) ?? ShowHex(bytes, limit, hasLines);
    }

    /// <summary>
    /// Avro and Protobuf data follow the same prefixes as JSON. The cheap tests come first, so that such data rarely causes an exception in
    /// <see cref="IsJson"/>.
    /// </summary>
    private static bool HasJsonAt(ReadOnlySpan<byte> bytes, int at) => bytes.Length > at
        && bytes[at..].Trim(" \t\r\n"u8) is [(byte)'{', .., (byte)'}'] or [(byte)'[', .., (byte)']']
        && IsText(bytes[at..]) && IsJson(bytes[at..]);

    private static bool IsJson(ReadOnlySpan<byte> bytes)
    {
        try
        {
            Utf8JsonReader reader = new(bytes);
            return reader.Read() && reader.TrySkip() && !reader.Read();
        }
        catch (JsonException)
        {
            return false;
        }
    }

    private static ShownValue? ShowScalar(ReadOnlySpan<byte> bytes, string? format)
    {
        Span<byte> text = stackalloc byte[64];
        return TryScalar(bytes, format, text, out int length) ? Cut(format!, text[..length], bytes.Length, length) : null;
    }

    private ShownValue? ShowMessagePack(ReadOnlySpan<byte> bytes, int limit, bool hasLines) =>
        MessagePackJson.TryConvert(bytes, _unpacked) ? ShowJson(MessagePack, _unpacked.WrittenSpan, bytes.Length, limit, hasLines) : null;

    /// <summary>Changes only the white space, so numbers and escapes stay as the producer wrote them.</summary>
    private ShownValue ShowJson(string format, ReadOnlySpan<byte> json, int bytes, int limit, bool hasLines)
    {
        _laidOut.ResetWrittenCount();
        int depth = 0;
        bool isInString = false;
        byte previous = 0;
        for (int i = 0; i < json.Length && _laidOut.WrittenCount <= limit; i++)
        {
            byte letter = json[i];
            if (isInString)
            {
                int length = letter == '\\' && i + 1 < json.Length ? 2 : 1;
                _laidOut.Write(json.Slice(i, length));
                i += length - 1;
                isInString = letter != '"';
                continue;
            }

            if (letter is (byte)' ' or (byte)'\t' or (byte)'\r' or (byte)'\n') continue;
            bool followsOpening = previous is (byte)'{' or (byte)'[';
            bool isClosing = letter is (byte)'}' or (byte)']';
            // Both are true for an empty {} or [], which stays on one line.
            if (followsOpening != isClosing) depth += followsOpening ? 1 : -1;
            if (hasLines && (followsOpening != isClosing || previous == ',')) NewLine(depth);
            else if (previous is (byte)',' or (byte)':') _laidOut.Write(" "u8);
            _laidOut.Write(json.Slice(i, 1));
            isInString = letter == '"';
            previous = letter;
        }

        return Cut(format, _laidOut.WrittenSpan, bytes, limit);
    }

    private void NewLine(int depth)
    {
        _laidOut.Write("\n"u8);
        for (int i = 0; i < depth; i++) _laidOut.Write("  "u8);
    }

    private static ShownValue ShowHex(ReadOnlySpan<byte> bytes, int limit, bool hasLines)
    {
        StringBuilder text = new();
        int at = 0;
        for (; at < bytes.Length && text.Length < limit; at += BytesPerHexRow)
        {
            ReadOnlySpan<byte> row = bytes.Slice(at, Math.Min(BytesPerHexRow, bytes.Length - at));
            if (hasLines) text.Append(CultureInfo.InvariantCulture, $"{at:x6}  ");
            foreach (byte one in row) text.Append(CultureInfo.InvariantCulture, $"{one:x2} ");
            if (!hasLines) continue;
            text.Append(' ', 1 + (3 * (BytesPerHexRow - row.Length))); // Pads a short row: each byte takes 3 columns.
            foreach (byte one in row) text.Append(one is >= 0x20 and < 0x7f ? (char)one : '.');
            text.Append('\n');
        }

        // Drops the last space or line end.
        return new ShownValue(Hex, text.ToString(0, Math.Max(0, text.Length - 1)), bytes.Length, IsCut: at < bytes.Length);
    }

    private static ShownValue Cut(string format, ReadOnlySpan<byte> text, int bytes, int limit) =>
        new(format, Encoding.UTF8.GetString(Beginning(text, limit)), bytes, text.Length > limit);
}
