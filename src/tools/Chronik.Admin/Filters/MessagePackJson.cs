using System.Buffers;
using System.Globalization;
using System.Text;
using System.Text.Encodings.Web;
using System.Text.Json;
using System.Text.Unicode;
using MessagePack;

namespace Chronik.Admin;

/// <summary>Turns MessagePack into JSON. Bytes become Base64, and extensions an object with their type.</summary>
/// <remarks>
/// The package's ConvertToJson does not always write JSON: it leaves NaN and most control characters as they are. A filter would then miss
/// all later fields.
/// </remarks>
internal static class MessagePackJson
{
    /// <summary>The JSON may be 11 times as long.</summary>
    public const int InputBytesMax = 4 << 20;

    private static readonly MessagePackSecurity Untrusted = MessagePackSecurity.UntrustedData.WithMaximumObjectGraphDepth(64);

    /// <summary>True if the first byte begins a map or an array. Single values look like many other formats.</summary>
    public static bool IsLikely(ReadOnlySpan<byte> bytes) => bytes is [(>= 0x80 and <= 0x9f) or (>= 0xdc and <= 0xdf), _, ..];

    /// <summary>Replaces the contents of a buffer by the JSON. Returns false unless the bytes are exactly one value.</summary>
    public static bool TryConvert(ReadOnlySpan<byte> bytes, ArrayBufferWriter<byte> json)
    {
        if (bytes.Length > InputBytesMax) return false;
        json.ResetWrittenCount();
        using IMemoryOwner<byte> copy = MemoryPool<byte>.Shared.Rent(bytes.Length); // The reader takes no span.
        bytes.CopyTo(copy.Memory.Span);
        MessagePackReader reader = new(copy.Memory[..bytes.Length]);
        try
        {
            Write(ref reader, json, isKey: false);
            return reader.End;
        }
        catch (Exception e) when (e is MessagePackSerializationException or EndOfStreamException or InsufficientExecutionStackException
            or OverflowException or ArgumentException)
        {
            return false;
        }
    }

    private static void Write(ref MessagePackReader reader, ArrayBufferWriter<byte> json, bool isKey)
    {
        switch (reader.NextMessagePackType)
        {
            case MessagePackType.Array or MessagePackType.Map when !isKey:
                bool isMap = reader.NextMessagePackType == MessagePackType.Map;
                int count = isMap ? 2 * reader.ReadMapHeader() : reader.ReadArrayHeader();
                Untrusted.DepthStep(ref reader);
                json.Write(isMap ? "{"u8 : "["u8);
                for (int i = 0; i < count; i++)
                {
                    if (i > 0) json.Write(isMap && i % 2 == 1 ? ":"u8 : ","u8);
                    Write(ref reader, json, isKey: isMap && i % 2 == 0);
                }

                json.Write(isMap ? "}"u8 : "]"u8);
                reader.Depth--;
                break;
            case MessagePackType.String:
                ReadOnlySpan<byte> text = reader.ReadStringSequence()!.Value.FirstSpan;
                if (!Utf8.IsValid(text)) throw new MessagePackSerializationException("A string is not UTF-8.");
                bool isPlain = !text.ContainsAny((byte)'"', (byte)'\\') && !text.ContainsAnyInRange<byte>(0, 0x1f);
                json.Write("\""u8);
                json.Write(isPlain ? text : JsonEncodedText.Encode(text, JavaScriptEncoder.UnsafeRelaxedJsonEscaping).EncodedUtf8Bytes);
                json.Write("\""u8);
                break;
            default:
                string scalar = ReadScalar(ref reader, isKey);
                bool isQuoted = scalar is "NaN" or "Infinity" or "-Infinity" || (isKey && scalar[0] != '"');
                Encoding.UTF8.GetBytes(isQuoted ? $"\"{scalar}\"" : scalar, json);
                break;
        }
    }

    private static string ReadScalar(ref MessagePackReader reader, bool isKey) => reader.NextMessagePackType switch
    {
        MessagePackType.Nil when reader.TryReadNil() => "null",
        MessagePackType.Boolean => reader.ReadBoolean() ? "true" : "false",
        MessagePackType.Integer when reader.NextCode == MessagePackCode.UInt64 => TextOf(reader.ReadUInt64()),
        MessagePackType.Integer => TextOf(reader.ReadInt64()),
        MessagePackType.Float when reader.NextCode == MessagePackCode.Float32 => TextOf(reader.ReadSingle()),
        MessagePackType.Float => TextOf(reader.ReadDouble()),
        MessagePackType.Binary => Base64Of(reader.ReadBytes()!.Value),
        MessagePackType.Extension when !isKey => reader.ReadExtensionFormatHeader() switch
        {
            { TypeCode: ReservedMessagePackExtensionTypeCode.DateTime, Length: 4 or 8 } time => $"\"{reader.ReadDateTime(time):O}\"",
            var other => $$"""{"extension":{{TextOf(other.TypeCode)}},"base64":{{Base64Of(reader.ReadRaw(other.Length))}}}""",
        },
        _ => throw new MessagePackSerializationException("JSON has no such value or key."),
    };

    private static string TextOf(IFormattable number) => number.ToString(null, CultureInfo.InvariantCulture);

    private static string Base64Of(ReadOnlySequence<byte> bytes) => $"\"{Convert.ToBase64String(bytes.FirstSpan)}\"";
}
