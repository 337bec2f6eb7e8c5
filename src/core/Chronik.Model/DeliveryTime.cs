using System.Globalization;
using System.Text;

namespace Chronik.Model;

/// <summary>Parses the due time of a scheduled record: milliseconds since 1970, or RFC 3339 and its common variants.</summary>
internal static class DeliveryTime
{
    private const string FormatError = "must be milliseconds since 1970, or a time with its zone, such as 2027-01-31T09:00:00+01:00";
    private const long EarliestMs = 100_000_000_000; // In 1973. Any time in seconds before the year 5000 is a smaller number.
    private const int LongestText = 80;
    private const int UpToMinutes = 16; // The length of 2027-01-31T09:00.

    private static readonly NumberFormatInfo WithComma = new() { NumberDecimalSeparator = "," };

    /// <summary>Returns why the text is refused, or null.</summary>
    public static string? Parse(ReadOnlySpan<byte> utf8, out long ms)
    {
        ms = 0;
        Span<char> chars = stackalloc char[LongestText];
        if (!Encoding.UTF8.TryGetChars(utf8, chars, out int length) || utf8.Contains((byte)0)) return FormatError;
        ReadOnlySpan<char> text = chars[..length].Trim();
        if (long.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out ms) || TryParseRoundedUp(utf8, out ms))
            return ms < EarliestMs ? "looks like seconds or a duration, but must be milliseconds since 1970" : null;

        // Java appends the name of the zone to its offset.
        int zoneNameStart = text.IndexOf('[');
        if (text.EndsWith(']') && zoneNameStart > 0) text = text[..zoneNameStart];
        bool hasZone = text.Length > UpToMinutes && text[UpToMinutes..].ContainsAny("Zz+-");
        if (!hasZone) return FormatError;
        bool hasIsoSeparators = text[4] == '-' && text[7] == '-' && text[13] == ':';
        if (!hasIsoSeparators) return FormatError;
        if (!DateTimeOffset.TryParse(text, CultureInfo.InvariantCulture, out DateTimeOffset time)) return FormatError;
        ms = time.ToUnixTimeMilliseconds() + Math.Sign(time.UtcTicks % TimeSpan.TicksPerMillisecond); // Rounded up, so never early.
        return ms < EarliestMs ? "is so long ago that it looks like a time that was never set" : null;
    }

    /// <summary>A floating-point number. .NET prints it with the culture's point or comma, and Java with an exponent.</summary>
    private static bool TryParseRoundedUp(ReadOnlySpan<byte> utf8, out long ms)
    {
        const NumberStyles Unsigned = NumberStyles.Float & ~NumberStyles.AllowLeadingSign;
        NumberFormatInfo format = utf8.Contains((byte)',') ? WithComma : NumberFormatInfo.InvariantInfo;
        bool isNumber = decimal.TryParse(utf8, Unsigned, format, out decimal number) && number <= long.MaxValue;
        ms = isNumber ? (long)Math.Ceiling(number) : 0;
        return isNumber;
    }
}
