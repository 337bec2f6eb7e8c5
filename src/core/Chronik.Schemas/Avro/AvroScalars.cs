using System.Globalization;
using System.Text;
using System.Text.Json;

namespace Chronik.Schemas;

/// <summary>Encodes the JSON values of types that hold no other type.</summary>
internal static class AvroScalars
{
    /// <summary>Writes a zigzag varint.</summary>
    public static void WriteLong(BinaryWriter output, long value) => output.Write7BitEncodedInt64((value << 1) ^ (value >> 63));

    public static void WriteBytes(BinaryWriter output, byte[] bytes)
    {
        WriteLong(output, bytes.Length);
        output.Write(bytes);
    }

    /// <param name="isDefault">True for a field's default. Its text is not parsed as a decimal or a UUID, but taken as it is.</param>
    public static bool TryWrite(BinaryWriter output, AvroType type, JsonElement value, bool isDefault)
    {
        string? text = value.ValueKind == JsonValueKind.String ? value.GetString() : null;
        switch (type.Kind)
        {
            case AvroKind.Null:
                return value.ValueKind == JsonValueKind.Null;
            case AvroKind.Boolean when value.ValueKind is JsonValueKind.True or JsonValueKind.False:
                output.Write(value.GetBoolean());
                return true;
            case AvroKind.Int or AvroKind.Long or AvroKind.Enum when Integer(type, value, text) is long number:
                WriteLong(output, number);
                return true;
            case AvroKind.Float or AvroKind.Double when Real(type, value, text, isDefault) is double real:
                if (type.Kind == AvroKind.Float) output.Write((float)real);
                else output.Write(real);
                return true;
            case AvroKind.String when text is not null:
                WriteBytes(output, Encoding.UTF8.GetBytes(text));
                return !type.IsUuid || isDefault || Guid.TryParseExact(text, "D", out _);
            case AvroKind.Bytes when Bytes(type, value, text, isDefault) is byte[] bytes:
                WriteBytes(output, bytes);
                return true;
            case AvroKind.Fixed when Bytes(type, value, text, isDefault) is byte[] bytes && bytes.Length == type.Size:
                output.Write(bytes);
                return true;
            default:
                return false;
        }
    }

    public static string DescribeExpected(AvroType type) => type switch
    {
        { Time: AvroTime time } => $"text like \"{time.Example}\", or a whole number",
        { Decimal: (int precision, int scale) } => $"a number with at most {precision - scale} digits before the point and {scale} after",
        { IsUuid: true } => "a UUID",
        { Kind: AvroKind.Int } => "an int (a whole number of 32 bits)",
        { Kind: AvroKind.Long } => "a long (a whole number of 64 bits)",
        { Kind: AvroKind.Bytes } => "a string with one character up to \\u00FF for each byte",
        { Kind: AvroKind.Fixed } => $"a string of {type.Size} characters up to \\u00FF",
        AvroEnum enumeration => $"one of {AvroText.List(enumeration.Symbols)}",
        _ => $"a value of the type {type}",
    };

    private static long? Integer(AvroType type, JsonElement value, string? text)
    {
        if (type is AvroEnum enumeration) return enumeration.IndexOf(text ?? "") is >= 0 and int index ? index : null;
        if (text is not null) return type.Time?.Parse(text);
        if (value.ValueKind != JsonValueKind.Number || !value.TryGetInt64(out long number)) return null;
        return type.Kind == AvroKind.Long || number == (int)number ? number : null;
    }

    private static double? Real(AvroType type, JsonElement value, string? text, bool isDefault)
    {
        // .NET's NaN has its sign bit set, and Java's has not.
        if (text == "NaN") return double.CopySign(double.NaN, 1);
        bool takesText = isDefault || text is "Infinity" or "-Infinity";
        if (takesText && double.TryParse(text, CultureInfo.InvariantCulture, out double parsed)) return parsed;
        if (value.ValueKind != JsonValueKind.Number) return null;
        double real = type.Kind == AvroKind.Float ? value.GetSingle() : value.GetDouble();
        return double.IsFinite(real) ? real : null;
    }

    private static byte[]? Bytes(AvroType type, JsonElement value, string? text, bool isDefault)
    {
        int? size = type.Kind == AvroKind.Fixed ? type.Size : null;
        if (value.ValueKind == JsonValueKind.Number) return type.Decimal?.Parse(value.GetRawText(), size);
        if (text is null) return null;
        if (type.Decimal is not null && !isDefault) return type.Decimal.Parse(text, size);
        if (type.IsUuid && !isDefault) return Guid.TryParseExact(text, "D", out Guid uuid) ? uuid.ToByteArray(bigEndian: true) : null;
        return text.AsSpan().ContainsAnyExceptInRange('\0', '\u00FF') ? null : Encoding.Latin1.GetBytes(text);
    }
}
