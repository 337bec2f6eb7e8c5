using System.Buffers;
using System.Buffers.Binary;
using System.Text.Encodings.Web;
using System.Text.Json;
using System.Text.Unicode;

namespace Chronik.Admin;

/// <summary>
/// Turns MessagePack into JSON, up to a length. Bytes become Base64, and extensions an object with their type. A library for this would
/// become a dependency of every program that hosts a broker.
/// </summary>
/// <remarks>
/// Each Try method consumes input, and returns false if the input is invalid. Each Put method writes JSON, and always returns true, so that
/// both kinds can be chained in one condition.
/// </remarks>
internal ref struct MessagePackJson
{
    private const int DepthMax = 64;
    private const sbyte TimestampType = -1;

    private readonly ArrayBufferWriter<byte> _json;
    private readonly int _maxBytes;
    private ReadOnlySpan<byte> _rest;

    private MessagePackJson(ReadOnlySpan<byte> bytes, ArrayBufferWriter<byte> json, int maxBytes)
    {
        _rest = bytes;
        _json = json;
        _maxBytes = maxBytes;
    }

    private readonly int Room => Math.Max(0, _maxBytes - _json.WrittenCount);

    /// <summary>True if the first byte begins a map or an array. Single values look like many other formats.</summary>
    public static bool IsLikely(ReadOnlySpan<byte> bytes) => bytes is [(>= 0x80 and <= 0x9f) or (>= 0xdc and <= 0xdf), _, ..];

    /// <summary>Replaces the contents of a buffer by the JSON. Returns false unless the bytes are exactly one value.</summary>
    /// <param name="maxBytes">The JSON ends after about this many bytes. The rest is only checked.</param>
    public static bool TryConvert(ReadOnlySpan<byte> bytes, ArrayBufferWriter<byte> json, int maxBytes)
    {
        json.ResetWrittenCount();
        MessagePackJson reader = new(bytes, json, maxBytes);
        return reader.TryValue(0, isKey: false) && reader._rest.IsEmpty;
    }

    /// <summary>The first byte names the type, as in MessagePack's table of formats. Keys are quoted, because JSON demands it.</summary>
    private bool TryValue(int depth, bool isKey)
    {
        if (depth > DepthMax || !TryUnsigned(1, out ulong first)) return false;
        int type = (int)first;
        ulong number = 0;
        // Within a family such as uint 8, 16, 32 and 64, each type has twice the bytes of the one before. The shifts compute that size.
        return type switch
        {
            <= 0x7f => Put(type, isKey), // positive fixint
            <= 0x8f => !isKey && TryItems(first & 0x0f, depth, isMap: true), // fixmap: the low bits are the count
            <= 0x9f => !isKey && TryItems(first & 0x0f, depth, isMap: false), // fixarray
            <= 0xbf => TryText(first & 0x1f), // fixstr
            0xc0 => Put(isKey ? "\"null\""u8 : "null"u8),
            0xc1 => false, // never used
            0xc2 => Put(isKey ? "\"false\""u8 : "false"u8),
            0xc3 => Put(isKey ? "\"true\""u8 : "true"u8),
            <= 0xc6 => TryUnsigned(1 << (type - 0xc4), out number) && TryBytes(number), // bin
            <= 0xc9 => !isKey && TryUnsigned(1 << (type - 0xc7), out number) && TryExtension(number), // ext
            0xca => TryUnsigned(4, out number) && PutFloat(BitConverter.UInt32BitsToSingle((uint)number), isKey),
            0xcb => TryUnsigned(8, out number) && PutFloat(BitConverter.UInt64BitsToDouble(number), isKey),
            <= 0xcf => TryUnsigned(1 << (type - 0xcc), out number) && Put(number, isKey), // uint
            <= 0xd3 => TryUnsigned(1 << (type - 0xd0), out number) && Put(SignExtend(number, 1 << (type - 0xd0)), isKey), // int
            <= 0xd8 => !isKey && TryExtension(1UL << (type - 0xd4)), // fixext
            <= 0xdb => TryUnsigned(1 << (type - 0xd9), out number) && TryText(number), // str
            <= 0xdd => !isKey && TryUnsigned(2 << (type - 0xdc), out number) && TryItems(number, depth, isMap: false), // array
            <= 0xdf => !isKey && TryUnsigned(2 << (type - 0xde), out number) && TryItems(number, depth, isMap: true), // map
            _ => Put((sbyte)type, isKey), // negative fixint
        };
    }

    private static long SignExtend(ulong number, int bytes) => (long)(number << (64 - (8 * bytes))) >> (64 - (8 * bytes));

    private bool TryItems(ulong count, int depth, bool isMap)
    {
        Put(isMap ? "{"u8 : "["u8);
        for (ulong i = 0; i < count; i++)
        {
            if (i > 0) Put(","u8);
            if (isMap && !(TryValue(depth + 1, isKey: true) && Put(":"u8))) return false;
            if (!TryValue(depth + 1, isKey: false)) return false;
        }

        return Put(isMap ? "}"u8 : "]"u8);
    }

    private bool TryText(ulong length)
    {
        if (!TryTake(length, out ReadOnlySpan<byte> text) || !Utf8.IsValid(text)) return false;
        if (Room == 0) return true;
        Put("\""u8);
        // Takes one letter more than fits, so that a text that is cut between letters still fills the JSON up to its limit.
        text = ValueFormats.Beginning(text, Room + ValueFormats.LetterBytesMax);
        bool isPlain = !text.ContainsAny((byte)'"', (byte)'\\') && !text.ContainsAnyInRange((byte)0, (byte)0x1f);
        Put(isPlain ? text : JsonEncodedText.Encode(text, JavaScriptEncoder.UnsafeRelaxedJsonEscaping).EncodedUtf8Bytes);
        return Put("\""u8);
    }

    private bool TryBytes(ulong length) => TryTake(length, out ReadOnlySpan<byte> bytes) && PutBase64(bytes);

    private bool TryExtension(ulong length)
    {
        if (!TryUnsigned(1, out ulong type) || !TryTake(length, out ReadOnlySpan<byte> bytes)) return false;
        if ((sbyte)type == TimestampType && bytes.Length is 4 or 8)
        {
            // Four bytes are seconds. Eight bytes are 30 bits of nanoseconds, and 34 bits of seconds. A tick is 100 ns.
            ulong bits = bytes.Length == 4 ? BinaryPrimitives.ReadUInt32BigEndian(bytes) : BinaryPrimitives.ReadUInt64BigEndian(bytes);
            return Put(DateTime.UnixEpoch.AddSeconds(bits & ((1UL << 34) - 1)).AddTicks((long)(bits >> 34) / 100), isQuoted: true, "O");
        }

        return Put("{\"extension\":"u8) && Put((sbyte)type, isQuoted: false) && Put(",\"base64\":"u8) && PutBase64(bytes) && Put("}"u8);
    }

    private bool TryUnsigned(int length, out ulong number)
    {
        number = 0;
        if (!TryTake((ulong)length, out ReadOnlySpan<byte> bytes)) return false;
        foreach (byte next in bytes) number = (number << 8) | next;
        return true;
    }

    private bool TryTake(ulong length, out ReadOnlySpan<byte> bytes)
    {
        bool isThere = length <= (ulong)_rest.Length;
        bytes = isThere ? _rest[..(int)length] : default;
        _rest = _rest[bytes.Length..];
        return isThere;
    }

    // JSON has no numbers for NaN and infinity, so these become strings.
    private readonly bool PutFloat(float number, bool isKey) => Put(number, isQuoted: isKey || !float.IsFinite(number));

    private readonly bool PutFloat(double number, bool isKey) => Put(number, isQuoted: isKey || !double.IsFinite(number));

    private readonly bool PutBase64(ReadOnlySpan<byte> bytes)
    {
        if (Room == 0) return true;
        Put("\""u8);
        bytes = bytes[..Math.Min(bytes.Length, Room)];
        // Base64 writes 4 letters for every 3 bytes, and 4 more for a remainder.
        System.Buffers.Text.Base64.EncodeToUtf8(bytes, _json.GetSpan((bytes.Length * 4 / 3) + 4), out _, out int length);
        _json.Advance(length);
        return Put("\""u8);
    }

    private readonly bool Put<T>(T number, bool isQuoted, string format = "")
        where T : IUtf8SpanFormattable
    {
        Span<byte> text = stackalloc byte[40];
        number.TryFormat(text, out int length, format, System.Globalization.CultureInfo.InvariantCulture);
        return isQuoted ? Put("\""u8) && Put(text[..length]) && Put("\""u8) : Put(text[..length]);
    }

    // Writes nothing once the JSON has reached its limit.
    private readonly bool Put(scoped ReadOnlySpan<byte> text)
    {
        if (Room > 0) _json.Write(text);
        return true;
    }
}
