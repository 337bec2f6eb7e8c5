using System.Globalization;

namespace Chronik.Schemas;

/// <summary>Converts numbers, booleans and enum values between their bits in the data, and text.</summary>
internal static class ProtoScalars
{
    private static readonly CultureInfo Culture = CultureInfo.InvariantCulture;
    private static readonly Dictionary<string, ProtoType> Types = Enum.GetValues<ProtoType>()
        .Except([ProtoType.Unresolved, ProtoType.Group, ProtoType.Message, ProtoType.Enum]).ToDictionary(Keyword);

    public static string Keyword<T>(T value) where T : Enum => value.ToString().ToLowerInvariant();

    public static ProtoType TypeOf(string keyword) => Types.GetValueOrDefault(keyword);

    /// <summary>A value as JSON spells it, without quotes.</summary>
    public static string Format(ProtoField field, ulong bits) => field.Type switch
    {
        ProtoType.Bool => bits == 0 ? "false" : "true",
        ProtoType.Double => BitConverter.UInt64BitsToDouble(bits).ToString(Culture),
        ProtoType.Float => BitConverter.UInt32BitsToSingle((uint)bits).ToString(Culture),
        ProtoType.Int64 or ProtoType.SFixed64 => ((long)bits).ToString(Culture),
        ProtoType.UInt64 or ProtoType.Fixed64 => bits.ToString(Culture),
        ProtoType.UInt32 or ProtoType.Fixed32 => ((uint)bits).ToString(Culture),
        ProtoType.SInt32 => FromZigzag((uint)bits).ToString(Culture),
        ProtoType.SInt64 => FromZigzag(bits).ToString(Culture),
        _ => field.Enum?.Names.GetValueOrDefault((int)bits) ?? ((int)bits).ToString(Culture),
    };

    /// <summary>A value as a .proto file spells it.</summary>
    public static string FormatWord(ProtoField field, ulong bits) =>
        field.Enum is null ? Format(field, bits).ToLowerInvariant().Replace("infinity", "inf") : Format(field, bits);

    /// <summary>The reverse of <see cref="Format"/>; null if the field has no such value.</summary>
    public static ulong? Parse(ProtoField field, string text)
    {
        if (field.Enum is not null && field.Enum.Numbers.TryGetValue(text, out int number)) return (ulong)number;
        if (field.Type == ProtoType.Bool) return text switch { "true" => 1, "false" => 0, _ => null };
        if (field.Type is ProtoType.Double or ProtoType.Float) return ParseReal(field.Type, text);
        if (!Int128.TryParse(text, NumberStyles.Float, Culture, out Int128 value)) return null;
        bool fits = field.Type switch
        {
            ProtoType.Int64 or ProtoType.SInt64 or ProtoType.SFixed64 => value == (long)value,
            ProtoType.UInt64 or ProtoType.Fixed64 => value == (ulong)value,
            ProtoType.UInt32 or ProtoType.Fixed32 => value == (uint)value,
            _ => value == (int)value,
        };
        if (field.Type is ProtoType.SInt32 or ProtoType.SInt64) value = (value << 1) ^ (value >> 127); // Zigzag encoding.
        return fits ? (ulong)value : null;
    }

    /// <summary>The reverse of <see cref="FormatWord"/>; null if the field has no such value.</summary>
    public static ulong? ParseWord(ProtoField field, string word)
    {
        if (field.Enum is not null || word == "-0") return Parse(field, word); // As an integer, -0 would lose its sign.
        if (word is "inf" or "-inf") return Parse(field, word.Replace("inf", "Infinity"));
        return Parse(field, ParseInteger(word)?.ToString(Culture) ?? word.ToLowerInvariant().TrimEnd('f'));
    }

    /// <summary>Reads a decimal, hexadecimal or octal number of at most 64 bits and a sign.</summary>
    public static Int128? ParseInteger(string word)
    {
        bool isNegative = word.StartsWith('-');
        string digits = isNegative ? word[1..] : word;
        int radix = digits switch { ['0', 'x' or 'X', _, ..] => 16, ['0', ..] => 8, _ => 10 };
        Int128 value = 0;
        foreach (char digit in radix == 16 ? digits[2..] : digits)
        {
            value = (value * radix) + Digit(digit);
            if (Digit(digit) >= radix || value > ulong.MaxValue) return null;
        }

        if (digits == "") return null;
        return isNegative ? -value : value;
    }

    /// <summary>The value of a hexadecimal digit; 16 for other characters.</summary>
    public static int Digit(char digit) => char.IsAsciiHexDigit(digit) ? "0123456789abcdef".IndexOf(char.ToLowerInvariant(digit)) : 16;

    private static long FromZigzag(ulong bits) => (long)(bits >> 1) ^ -(long)(bits & 1);

    private static ulong? ParseReal(ProtoType type, string text)
    {
        if (!double.TryParse(text, NumberStyles.Float, Culture, out double value)) return null;
        if (type == ProtoType.Float) value = float.Parse(text, NumberStyles.Float, Culture);
        if (double.IsInfinity(value) && text.Any(char.IsAsciiDigit)) return null; // An overflow, not the word Infinity.
        return type == ProtoType.Float ? BitConverter.SingleToUInt32Bits((float)value) : BitConverter.DoubleToUInt64Bits(value);
    }
}
