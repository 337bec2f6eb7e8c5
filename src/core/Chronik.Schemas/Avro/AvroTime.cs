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
        if (pattern == Timestamp) text = InIsoForm(text);

        // The fraction is read apart, since .NET's times have no nanoseconds.
        string fraction = "";
        int pointIndex = pattern == Clock ? Clock.Length : Date.Length + 1 + Clock.Length; // The 1 is the T between date and time.
        if (text.Length > pointIndex && text[pointIndex] == '.')
        {
            fraction = string.Concat(text.Skip(pointIndex + 1).TakeWhile(char.IsAsciiDigit));
            text = text.Remove(pointIndex, fraction.Length + 1);
        }

        fraction = fraction.TrimEnd('0').PadRight(digits, '0');
        if (pattern == Timestamp) fraction = fraction[..digits];
        if (fraction.Length > digits || ParseSeconds(text) is not long seconds) return null;
        if (pattern == Date) return seconds / TimeSpan.SecondsPerDay;
        Int128 value = ((Int128)seconds * _unitsPerSecond) + long.Parse(fraction, CultureInfo.InvariantCulture);
        return value >= long.MinValue && value <= long.MaxValue ? (long)value : null;
    }

    /// <summary>
    /// Rewrites common spellings of a timestamp as ISO 8601: an HTTP date, a space for the T, no seconds, a short offset, or an added name
    /// of the zone. Other text is returned unchanged.
    /// </summary>
    private static string InIsoForm(string text)
    {
        if (DateTimeOffset.TryParseExact(text, "R", CultureInfo.InvariantCulture, DateTimeStyles.None, out DateTimeOffset http))
            return http.ToString($"{Timestamp}Z", CultureInfo.InvariantCulture);
        if (LooseTimestamp().Match(text) is not { Success: true, Groups: var parts }) return text;
        string offset = "";
        if (parts["hours"].Success) offset = $"{parts["hours"]}:{OrZero("minutes")}";
        else if (parts["utc"].Success) offset = "Z";
        return $"{parts["date"]}T{parts["clock"]}:{OrZero("seconds")}.{OrZero("fraction")}{offset}";

        string OrZero(string name) => parts[name].Success ? parts[name].Value : "00";
    }

    [GeneratedRegex(@"^(?<date>\d{4}-\d\d-\d\d)[Tt ](?<clock>\d\d:\d\d)(:(?<seconds>\d\d)([.,](?<fraction>\d+))?)?"
        + @"( ?((?<utc>[Zz]|UTC|GMT)|(?<hours>[+-]\d\d)(:?(?<minutes>\d\d))?( [A-Z]{3,5})?)(\[[\w/+:-]+\])?)?\z")]
    private static partial Regex LooseTimestamp();

    private long? ParseSeconds(string text)
    {
        string format = zone == "" ? pattern : $"{pattern}K";
        if (pattern == Clock)
        {
            text = $"1970-01-01T{text}";
            format = Timestamp;
        }

        CultureInfo culture = CultureInfo.InvariantCulture;
        bool isTime = DateTimeOffset.TryParseExact(text, format, culture, DateTimeStyles.AssumeUniversal, out DateTimeOffset time);
        return isTime ? time.ToUnixTimeSeconds() : null;
    }
}
