using System.Buffers;
using System.Buffers.Binary;
using System.Text.Encodings.Web;
using System.Text.Json;
using System.Text.Unicode;

namespace Chronik.Clients;

/// <summary>
/// Turns MessagePack into JSON, up to a length. Bytes become Base64, and extensions an object with their type. A library for this would
/// become a dependency of every program that hosts a broker.
/// </summary>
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
        if (depth > DepthMax || !TryNumber(1, out ulong first)) return false;
        int type = (int)first;
        ulong number = 0;
        return type switch
        {
            <= 0x7f => Put(type, isKey),
            <= 0x8f => !isKey && TryItems(first & 0x0f, depth, isMap: true),
            <= 0x9f => !isKey && TryItems(first & 0x0f, depth, isMap: false),
            <= 0xbf => TryText(first & 0x1f),
            0xc0 => Put(isKey ? "\"null\""u8 : "null"u8),
            0xc1 => false,
            0xc2 => Put(isKey ? "\"false\""u8 : "false"u8),
            0xc3 => Put(isKey ? "\"true\""u8 : "true"u8),
            <= 0xc6 => TryNumber(1 << (type - 0xc4), out number) && TryBytes(number),
            <= 0xc9 => !isKey && TryNumber(1 << (type - 0xc7), out number) && TryExtension(number),
            0xca => TryNumber(4, out number) && PutFloat(BitConverter.UInt32BitsToSingle((uint)number), isKey),
            0xcb => TryNumber(8, out number) && PutFloat(BitConverter.UInt64BitsToDouble(number), isKey),
            <= 0xcf => TryNumber(1 << (type - 0xcc), out number) && Put(number, isKey),
            <= 0xd3 => TryNumber(1 << (type - 0xd0), out number) && Put(Signed(number, 1 << (type - 0xd0)), isKey),
            <= 0xd8 => !isKey && TryExtension(1UL << (type - 0xd4)),
            <= 0xdb => TryNumber(1 << (type - 0xd9), out number) && TryText(number),
            <= 0xdd => !isKey && TryNumber(2 << (type - 0xdc), out number) && TryItems(number, depth, isMap: false),
            <= 0xdf => !isKey && TryNumber(2 << (type - 0xde), out number) && TryItems(number, depth, isMap: true),
            _ => Put((sbyte)type, isKey),
        };
    }

    private static long Signed(ulong number, int bytes) => (long)(number << (64 - (8 * bytes))) >> (64 - (8 * bytes));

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
        text = ValueFormats.Beginning(text, Room + ValueFormats.LetterBytesMax);
        bool isPlain = !text.ContainsAny((byte)'"', (byte)'\\') && !text.ContainsAnyInRange((byte)0, (byte)0x1f);
        Put(isPlain ? text : JsonEncodedText.Encode(text, JavaScriptEncoder.UnsafeRelaxedJsonEscaping).EncodedUtf8Bytes);
        return Put("\""u8);
    }

    private bool TryBytes(ulong length) => TryTake(length, out ReadOnlySpan<byte> bytes) && PutBase64(bytes);

    private bool TryExtension(ulong length)
    {
        if (!TryNumber(1, out ulong type) || !TryTake(length, out ReadOnlySpan<byte> bytes)) return false;
        if ((sbyte)type == TimestampType && bytes.Length is 4 or 8)
        {
            // Four bytes are seconds. Eight bytes are 30 bits of nanoseconds, and 34 bits of seconds.
            ulong bits = bytes.Length == 4 ? BinaryPrimitives.ReadUInt32BigEndian(bytes) : BinaryPrimitives.ReadUInt64BigEndian(bytes);
            return Put(DateTime.UnixEpoch.AddSeconds(bits & ((1UL << 34) - 1)).AddTicks((long)(bits >> 34) / 100), isQuoted: true, "O");
        }

        return Put("{\"extension\":"u8) && Put((sbyte)type, isQuoted: false) && Put(",\"base64\":"u8) && PutBase64(bytes) && Put("}"u8);
    }

    private bool TryNumber(int length, out ulong number)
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

    // Returns true, so that writing fits between the checks.
    private readonly bool Put(scoped ReadOnlySpan<byte> text)
    {
        if (Room > 0) _json.Write(text);
        return true;
    }
}
