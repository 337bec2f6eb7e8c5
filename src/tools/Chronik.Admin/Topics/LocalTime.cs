using System.Globalization;
using System.Text.RegularExpressions;

namespace Chronik.Admin;

/// <summary>Reads and prints times. Input without a zone means local time; printed times always have a zone.</summary>
internal static partial class LocalTime
{
    // Date and time are separated by T or a space.
    private static readonly string[] Formats =
    [
        "yyyy-MM-dd", "HH:mm", "HH:mm:ss",
        .. from time in (string[])["HH:mm", "HH:mm:ss", "HH:mm:ss.FFFFFFF"]
           from zone in (string[])[string.Empty, "K", "zzz", "zz"]
           from between in (string[])["'T'", " "]
           select $"yyyy-MM-dd{between}{time}{zone}",
    ];

    /// <summary>Reads a date, a date with a time, or a time of today.</summary>
    public static bool TryParse(string text, out DateTimeOffset time)
    {
        text = Nanoseconds().Replace(text, string.Empty);
        return DateTimeOffset.TryParseExact(text, Formats, CultureInfo.InvariantCulture, DateTimeStyles.AssumeLocal, out time);
    }

    /// <param name="timestamp">Milliseconds since 1970. Printed as a number if it is outside the calendar's range.</param>
    /// <param name="isForPeople">True for local time. False for UTC, so that programs get the same text on every machine.</param>
    public static string Format(long timestamp, bool isForPeople)
    {
        if (timestamp < DateTimeOffset.MinValue.ToUnixTimeMilliseconds() || timestamp > DateTimeOffset.MaxValue.ToUnixTimeMilliseconds())
            return timestamp.ToString(CultureInfo.InvariantCulture);
        DateTimeOffset time = DateTimeOffset.FromUnixTimeMilliseconds(timestamp);
        return isForPeople
            ? time.ToLocalTime().ToString("yyyy-MM-ddTHH:mm:ss.fffzzz", CultureInfo.InvariantCulture)
            : time.ToString("yyyy-MM-ddTHH:mm:ss.fffZ", CultureInfo.InvariantCulture);
    }

    // .NET reads at most 7 digits of a fraction. Some logs have more.
    [GeneratedRegex(@"(?<=\.\d{7})\d+")]
    private static partial Regex Nanoseconds();
}
