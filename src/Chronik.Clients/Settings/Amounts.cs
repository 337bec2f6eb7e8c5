using System.Globalization;

namespace Chronik.Clients;

/// <summary>Lets people write <c>7d</c> and <c>1GB</c> where Kafka's settings and quotas take milliseconds and bytes.</summary>
internal static class Amounts
{
    /// <summary>The value as a broker takes it. The key says which units there are; any other value is left for the broker to judge.</summary>
    public static string Plain(string key, string value)
    {
        if (value.Length == 0 || !char.IsAsciiLetter(value[^1])) return value;
        long? amount = key.EndsWith(".ms", StringComparison.Ordinal) ? (long?)HoconUnits.Duration(value)?.TotalMilliseconds
            : key.Contains("byte", StringComparison.Ordinal) ? HoconUnits.Size(value)
            : null;
        return amount?.ToString(CultureInfo.InvariantCulture) ?? value;
    }
}
