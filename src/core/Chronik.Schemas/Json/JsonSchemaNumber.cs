using System.Globalization;
using System.Numerics;

namespace Chronik.Schemas;

/// <summary>An exact number, Sign × Digits × 10^Exponent. As doubles, 19.99 would be no multiple of 0.01.</summary>
/// <param name="Digits">Without zeros at either end, so that equal numbers are equal records.</param>
internal sealed record JsonSchemaNumber(int Sign, string Digits, long Exponent)
{
    private const int MaxLength = 1_000;
    private const int MaxPrintedZeros = 20;

    public bool IsInteger => Exponent >= 0;

    /// <summary>The position of the decimal point, counted from the first digit: 2 for 12.3, and -1 for 0.05.</summary>
    private long Magnitude => Digits.Length + Exponent;

    /// <param name="text">A number in JSON's syntax.</param>
    public static JsonSchemaNumber Parse(string text)
    {
        if (text.Length > MaxLength) throw new SchemaException($"A number exceeds the limit of {MaxLength:N0} characters.");
        int exponent = 0;
        int exponentAt = text.AsSpan().IndexOfAny('e', 'E');
        if (exponentAt >= 0 && !int.TryParse(text.AsSpan(exponentAt + 1), CultureInfo.InvariantCulture, out exponent))
            throw new SchemaException($"The exponent of a number exceeds the limit of {int.MaxValue:N0}.");
        if (exponentAt >= 0) text = text[..exponentAt];
        long decimals = text.Contains('.') ? text.Length - text.IndexOf('.') - 1 : 0;
        string padded = text.Replace(".", "").TrimStart('-').TrimStart('0');
        string digits = padded.TrimEnd('0');
        if (digits == "") return new(0, "", 0);
        int trailingZeros = padded.Length - digits.Length;
        return new(text[0] == '-' ? -1 : 1, digits, exponent - decimals + trailingZeros);
    }

    public int CompareTo(JsonSchemaNumber other)
    {
        if (Sign != other.Sign) return Sign.CompareTo(other.Sign);
        return Sign * (Magnitude == other.Magnitude ? string.CompareOrdinal(Digits, other.Digits) : Magnitude.CompareTo(other.Magnitude));
    }

    public bool IsMultipleOf(JsonSchemaNumber factor, JsonSchemaBudget budget)
    {
        if (Sign == 0) return true;
        if (Exponent < factor.Exponent) return false; // No multiple has a digit to the right of the factor's last digit.
        budget.Spend(Digits.Length + factor.Digits.Length);
        // Both numbers are divided by 10^factor.Exponent, which leaves integers. ModPow avoids computing a huge power of 10.
        BigInteger divisor = BigInteger.Parse(factor.Digits);
        return (BigInteger.Parse(Digits) * BigInteger.ModPow(10, Exponent - factor.Exponent, divisor) % divisor).IsZero;
    }

    public override string ToString()
    {
        if (Sign == 0) return "0";
        string sign = Sign < 0 ? "-" : "";
        if (Math.Abs(Exponent) > MaxPrintedZeros) return $"{sign}{Digits}e{Exponent}";
        if (IsInteger) return sign + Digits + new string('0', (int)Exponent);
        // The number has -Exponent digits after the point, and needs at least one before it.
        string padded = Digits.PadLeft(1 - (int)Exponent, '0');
        return sign + padded.Insert(padded.Length + (int)Exponent, ".");
    }
}
