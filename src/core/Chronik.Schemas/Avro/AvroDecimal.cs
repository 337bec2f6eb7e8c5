using System.Globalization;
using System.Numerics;
using System.Text.Json;

namespace Chronik.Schemas;

/// <summary>The logical type decimal: a big-endian integer in two's complement, whose last digits are the fraction.</summary>
internal sealed record AvroDecimal(int Precision, int Scale)
{
    /// <summary>Decimals are limited in length, because the time to print a number grows faster than its length.</summary>
    public const int BytesMax = 512;
    public const int PrecisionMax = 1_000;

    /// <summary>Reads the precision and the scale from a type's properties; null if they are invalid.</summary>
    public static AvroDecimal? Find(IReadOnlyDictionary<string, JsonElement> properties)
    {
        int precision = IntOrMinusOne(properties.GetValueOrDefault("precision"));
        int scale = properties.TryGetValue("scale", out JsonElement value) ? IntOrMinusOne(value) : 0;
        if (precision is < 1 or > PrecisionMax) return null;
        return scale >= 0 && scale <= precision ? new AvroDecimal(precision, scale) : null;
    }

    public string Format(ReadOnlySpan<byte> bytes)
    {
        BigInteger value = new(bytes, isBigEndian: true);
        string digits = BigInteger.Abs(value).ToString(CultureInfo.InvariantCulture).PadLeft(Scale + 1, '0');
        if (Scale > 0) digits = digits.Insert(digits.Length - Scale, ".");
        return value.Sign < 0 ? $"-{digits}" : digits;
    }

    /// <summary>Null if the text is no number, or does not fit without rounding.</summary>
    /// <param name="size">Bytes of a fixed type; null for as few as possible.</param>
    public byte[]? Parse(string text, int? size)
    {
        if (Unscaled(text) is not BigInteger value) return null;
        byte[] bytes = value.ToByteArray(isBigEndian: true);
        if (size is null) return bytes;
        if (size < bytes.Length || size > BytesMax) return null;
        byte signExtension = value.Sign < 0 ? byte.MaxValue : byte.MinValue;
        return [.. Enumerable.Repeat(signExtension, size.Value - bytes.Length), .. bytes];
    }

    private static int IntOrMinusOne(JsonElement json) =>
        json.ValueKind == JsonValueKind.Number && json.TryGetInt32(out int number) ? number : -1;

    /// <summary>The number times 10^Scale; null if that is no integer of at most Precision digits.</summary>
    private BigInteger? Unscaled(string text)
    {
        bool isNegative = text.StartsWith('-');
        string[] mantissaAndPower = text[(isNegative ? 1 : 0)..].Split(['e', 'E'], 2);
        int exponent = 0;
        if (mantissaAndPower is [_, string power] && !int.TryParse(power, CultureInfo.InvariantCulture, out exponent)) return null;
        string[] wholeAndFraction = mantissaAndPower[0].Split('.', 2);
        string digits = string.Concat(wholeAndFraction);
        if (digits == "" || !digits.All(char.IsAsciiDigit)) return null;
        string significant = digits.Trim('0');
        if (significant == "") return BigInteger.Zero;
        // The exponent and the scale move the decimal point to the right. Zeros fill the gap from the last significant digit to the point.
        // For 1.5e1 with scale 2, the point moves behind digit 4 and the significant digits end at digit 2, which gives 1500.
        long pointPosition = (long)exponent + Scale + wholeAndFraction[0].Length;
        long trailingZeros = pointPosition - digits.TrimEnd('0').Length;
        if (trailingZeros < 0 || significant.Length + trailingZeros > Precision) return null;
        BigInteger value = BigInteger.Parse(significant, CultureInfo.InvariantCulture) * BigInteger.Pow(10, (int)trailingZeros);
        return isNegative ? -value : value;
    }
}
