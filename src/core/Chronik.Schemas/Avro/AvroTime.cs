using System.Globalization;
using System.Text.RegularExpressions;

namespace Chronik.Schemas;

/// <summary>A logical type for dates, times or timestamps, and its text in ISO 8601.</summary>
/// <param name="digits">Digits of a second's fraction.</param>
internal sealed partial class AvroTime(string pattern, int digits, string zone = "")
{
    private const string Date = "yyyy-MM-dd";
    private const string Clock = "HH:mm:ss";
    private const string Timestamp = $"{Date}'T'{Clock}";

    private static readonly string[] LocalFormats = [Timestamp, $"{Date}'T'HH:mm", $"{Date} {Clock}", $"{Date} HH:mm"];

    private static readonly string[] ZonedFormats =
    [
        .. from offset in (string[])["K", " K", "zz", " zz", "'UTC'", " 'UTC'", "'GMT'", " 'GMT'"]
           from local in LocalFormats
           select local + offset,
        "R",
    ];

    private readonly string[] _formats = zone != "" ? ZonedFormats : pattern == Timestamp ? LocalFormats : [pattern];
    private readonly long _unitsPerSecond = (long)Math.Pow(10, digits);

    public string Example => Format(0)!;

    public static AvroTime? Find(string? logicalType, AvroKind kind) => (logicalType, kind) switch
    {
        ("date", AvroKind.Int) => new(Date, 0),
        ("time-millis", AvroKind.Int) => new(Clock, 3),
        ("time-micros", AvroKind.Long) => new(Clock, 6),
        ("timestamp-millis", AvroKind.Long) => new(Timestamp, 3, "Z"),
        ("timestamp-micros", AvroKind.Long) => new(Timestamp, 6, "Z"),
        ("timestamp-nanos", AvroKind.Long) => new(Timestamp, 9, "Z"),
        ("local-timestamp-millis", AvroKind.Long) => new(Timestamp, 3),
        ("local-timestamp-micros", AvroKind.Long) => new(Timestamp, 6),
        ("local-timestamp-nanos", AvroKind.Long) => new(Timestamp, 9),
        _ => null,
    };

    /// <summary>Null outside the years 1 to 9999, and for a time outside the day.</summary>
    public string? Format(long value)
    {
        (long seconds, long fraction) = pattern == Date ? (value * TimeSpan.SecondsPerDay, 0) : Math.DivRem(value, _unitsPerSecond);
        // Before 1970 the remainder is negative, but the printed fraction must count forward from a whole second.
        if (fraction < 0)
        {
            seconds--;
            fraction += _unitsPerSecond;
        }

        if (pattern == Clock && seconds is < 0 or >= TimeSpan.SecondsPerDay) return null;
        if (seconds < DateTimeOffset.MinValue.ToUnixTimeSeconds() || seconds > DateTimeOffset.MaxValue.ToUnixTimeSeconds()) return null;
        string whole = DateTimeOffset.FromUnixTimeSeconds(seconds).ToString(pattern, CultureInfo.InvariantCulture);
        return pattern == Date ? whole : $"{whole}.{fraction.ToString($"D{digits}", CultureInfo.InvariantCulture)}{zone}";
    }

    /// <summary>Null for other text. A timestamp without an offset is in UTC.</summary>
    /// <remarks>
    /// A timestamp loses the digits that its type does not keep, as in Avro's serializers. A time of day with such digits is refused,
    /// because a union may have the finer type, too.
    /// </remarks>
    public long? Parse(string text)
    {
        string fraction = Unread().Match(text).Groups["fraction"].Value.TrimEnd('0').PadRight(digits, '0');
        if (pattern == Timestamp) fraction = fraction[..digits];
        text = Unread().Replace(text, "").ToUpperInvariant();
        CultureInfo culture = CultureInfo.InvariantCulture;
        bool isTime = DateTimeOffset.TryParseExact(text, _formats, culture, DateTimeStyles.AssumeUniversal, out DateTimeOffset time);
        if (!isTime || fraction.Length > digits) return null;
        long seconds = pattern == Clock ? (long)time.TimeOfDay.TotalSeconds : time.ToUnixTimeSeconds();
        if (pattern == Date) return seconds / TimeSpan.SecondsPerDay;
        Int128 value = ((Int128)seconds * _unitsPerSecond) + long.Parse(fraction, culture);
        return value >= long.MinValue && value <= long.MaxValue ? (long)value : null;
    }

    /// <summary>What .NET cannot read: a fraction down to nanoseconds, and the name of a zone behind its offset.</summary>
    [GeneratedRegex(@"(?<=^(.{11})?\d\d:\d\d:\d\d)[.,](?<fraction>[0-9]+)"
        + @"|(?<=.{16}[+-]\d\d(:?\d\d)?) [A-Z]{3,5}(?=\[|\z)|(?<=.{16}[+-]\d\d(:?\d\d)?|[A-Zz])\[[\w/+:-]+\]\z")]
    private static partial Regex Unread();
}
