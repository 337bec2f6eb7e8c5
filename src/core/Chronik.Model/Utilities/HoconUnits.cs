using System.Globalization;

namespace Chronik;

/// <summary>Parses HOCON's sizes and durations: a number and a unit.</summary>
internal static class HoconUnits
{
    /// <summary>Parses a size such as 64 KiB, 1 MB or 1024; null if the text is not a size.</summary>
    public static long? Size(string text)
    {
        if (!TrySplit(text, out ReadOnlySpan<char> number, out ReadOnlySpan<char> unit)) return null;
        long factor = BytesIn(unit);
        if (factor == 0) return null;

        // A double would lose digits of whole numbers from 2^53 on.
        Int128 size = long.TryParse(number, NumberStyles.AllowLeadingSign, CultureInfo.InvariantCulture, out long whole)
            ? (Int128)whole * factor
            : (Int128)(double.Parse(number, NumberStyles.Float, CultureInfo.InvariantCulture) * factor);
        return size >= long.MinValue && size <= long.MaxValue ? (long)size : null;
    }

    /// <summary>
    /// Parses a duration such as 500 ms, 10s or 1 minute; null if the text is not a duration, or too long for a TimeSpan.
    /// </summary>
    public static TimeSpan? Duration(string text)
    {
        if (!TrySplit(text, out ReadOnlySpan<char> number, out ReadOnlySpan<char> unit)) return null;
        double factor = TicksIn(unit);
        if (factor == 0) return null;
        double ticks = Math.Round(double.Parse(number, NumberStyles.Float, CultureInfo.InvariantCulture) * factor);
        return Math.Abs(ticks) < long.MaxValue ? TimeSpan.FromTicks((long)ticks) : null;
    }

    private static bool TrySplit(string text, out ReadOnlySpan<char> number, out ReadOnlySpan<char> unit)
    {
        ReadOnlySpan<char> span = text.AsSpan().Trim();
        int end = span.IndexOfAnyExcept("0123456789.+-");
        number = end < 0 ? span : span[..end];
        unit = end < 0 ? default : span[end..].TrimStart();
        return double.TryParse(number, NumberStyles.Float, CultureInfo.InvariantCulture, out _);
    }

    private static double TicksIn(ReadOnlySpan<char> unit) => unit switch
    {
        "ns" or "nano" or "nanos" or "nanosecond" or "nanoseconds" => 0.01,
        "us" or "micro" or "micros" or "microsecond" or "microseconds" => 10,
        "" or "ms" or "milli" or "millis" or "millisecond" or "milliseconds" => TimeSpan.TicksPerMillisecond,
        "s" or "second" or "seconds" => TimeSpan.TicksPerSecond,
        "m" or "minute" or "minutes" => TimeSpan.TicksPerMinute,
        "h" or "hour" or "hours" => TimeSpan.TicksPerHour,
        "d" or "day" or "days" => TimeSpan.TicksPerDay,
        _ => 0,
    };

    private static long BytesIn(ReadOnlySpan<char> unit) => unit switch
    {
        "" or "b" or "B" or "byte" or "bytes" => 1,
        "kB" or "kilobyte" or "kilobytes" => 1000,
        "MB" or "megabyte" or "megabytes" => 1000_000,
        "GB" or "gigabyte" or "gigabytes" => 1000_000_000,
        "TB" or "terabyte" or "terabytes" => 1000_000_000_000,
        "PB" or "petabyte" or "petabytes" => 1000_000_000_000_000,
        "EB" or "exabyte" or "exabytes" => 1000_000_000_000_000_000,
        "k" or "K" or "Ki" or "KiB" or "kibibyte" or "kibibytes" => 1L << 10,
        "m" or "M" or "Mi" or "MiB" or "mebibyte" or "mebibytes" => 1L << 20,
        "g" or "G" or "Gi" or "GiB" or "gibibyte" or "gibibytes" => 1L << 30,
        "t" or "T" or "Ti" or "TiB" or "tebibyte" or "tebibytes" => 1L << 40,
        "p" or "P" or "Pi" or "PiB" or "pebibyte" or "pebibytes" => 1L << 50,
        "e" or "E" or "Ei" or "EiB" or "exbibyte" or "exbibytes" => 1L << 60,
        _ => 0,
    };
}
