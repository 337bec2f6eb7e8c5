using System.Globalization;

namespace Chronik.Client;

/// <summary>Lets people write <c>7d</c> and <c>1GB</c> where Kafka's settings and quotas take milliseconds and bytes.</summary>
internal static class Amounts
{
    private const int DaysInWeek = 7;

    private static readonly string[] SizeUnits = ["B", "kB", "MB", "GB", "TB", "KiB", "MiB", "GiB", "TiB"];

    /// <summary>The value as a broker takes it. The key says which units there are. The broker judges a value without a unit.</summary>
    /// <exception cref="ClientException">The unit does not fit the key.</exception>
    public static string ToBrokerValue(string key, string value)
    {
        if (value.Length == 0 || !char.IsAsciiDigit(value[0]) || !char.IsAsciiLetter(value[^1])) return value;
        int end = value.AsSpan().IndexOfAnyExcept("0123456789.");
        string number = value[..end];
        string unit = value[end..].TrimStart();
        if (key.EndsWith(".ms", StringComparison.Ordinal)) return Text(Milliseconds(number, unit), "a duration", "ms, s, m, h, d, w");
        if (key.Contains("byte", StringComparison.Ordinal)) return Text(Bytes(number, unit), "a size", string.Join(", ", SizeUnits));
        return value;

        string Text(long? amount, string kind, string units) => amount?.ToString(CultureInfo.InvariantCulture)
            ?? throw new ClientException($"{key}={value}: must be {kind}: a number with one of the units {units}") { IsMisuse = true };
    }

    private static long? Milliseconds(string number, string unit)
    {
        if (unit == "M") return null; // M may mean a month, so it must not become m, a minute.
        double? milliseconds = unit.ToLowerInvariant() switch
        {
            "w" or "week" or "weeks" => HoconUnits.Duration($"{number}d")?.TotalMilliseconds * DaysInWeek,
            "min" => HoconUnits.Duration($"{number}m")?.TotalMilliseconds,
            var other => HoconUnits.Duration(number + other)?.TotalMilliseconds,
        };
        bool becomesZero = milliseconds < 1 && number.AsSpan().ContainsAnyExcept("0.");
        return becomesZero ? null : (long?)milliseconds;
    }

    private static long? Bytes(string number, string unit) =>
        HoconUnits.Size(number + (Array.Find(SizeUnits, known => known.Equals(unit, StringComparison.OrdinalIgnoreCase)) ?? unit));
}
