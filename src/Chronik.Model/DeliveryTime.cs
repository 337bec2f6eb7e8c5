using System.Globalization;
using System.Text;

namespace Chronik.Model;

/// <summary>A time for a schedule, as text: milliseconds since 1970, or RFC 3339 and the forms that programs print in its place.</summary>
internal static class DeliveryTime
{
    private const string Forms = "must be milliseconds since 1970, or a time with its zone, such as 2027-01-31T09:00:00+01:00";
    private const long Earliest = 100_000_000_000; // In 1973. As seconds, it is beyond the year 5000.
    private const int LongestText = 80;
    private const int UpToMinutes = 16;

    /// <summary>Returns why the text is refused, or null.</summary>
    public static string? Parse(ReadOnlySpan<byte> utf8, out long ms)
    {
        ms = 0;
        Span<char> chars = stackalloc char[LongestText];
        if (!Encoding.UTF8.TryGetChars(utf8, chars, out int length) || utf8.Contains((byte)0)) return Forms;
        ReadOnlySpan<char> text = chars[..length].Trim();
        if (long.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out ms))
            return ms < Earliest ? "looks like seconds or a duration, but must be milliseconds since 1970" : null;

        // Java appends the name of the zone to its offset.
        if (text.EndsWith(']') && text.IndexOf('[') is > 0 and int name) text = text[..name];
        bool hasZone = text.Length > UpToMinutes && text[UpToMinutes..].ContainsAny("Zz+-");
        if (!hasZone || (text[4], text[7], text[13]) != ('-', '-', ':')) return Forms;
        if (!DateTimeOffset.TryParse(text, CultureInfo.InvariantCulture, out DateTimeOffset time)) return Forms;
        ms = time.ToUnixTimeMilliseconds() + Math.Sign(time.UtcTicks % TimeSpan.TicksPerMillisecond); // Never early.
        return ms < Earliest ? "is so long ago that it looks like a time that was never set" : null;
    }
}
