using System.Globalization;
using Chronik.Model;

namespace Chronik.Metadata;

/// <summary>Parses and validates the values of configs, which are stored as text.</summary>
internal static class ConfigValues
{
    /// <summary>The form in which values are stored and compared: trimmed, with true and false in lower case.</summary>
    public static string Canonical(ConfigKey key, string value) =>
        key.Type == ConfigType.Boolean ? value.Trim().ToLowerInvariant() : value.Trim();

    /// <summary>Why a config cannot have this value, naming both; null if it can.</summary>
    public static string? WhyNotValid(ConfigKey key, string value)
    {
        string canonical = Canonical(key, value);
        bool fits = key.Type switch
        {
            ConfigType.Boolean => canonical is "true" or "false",
            ConfigType.Int => int.TryParse(canonical, NumberStyles.AllowLeadingSign, CultureInfo.InvariantCulture, out _),
            ConfigType.Long => long.TryParse(canonical, NumberStyles.AllowLeadingSign, CultureInfo.InvariantCulture, out _),
            ConfigType.Double => double.TryParse(canonical, NumberStyles.Float, CultureInfo.InvariantCulture, out double number)
                                 && double.IsFinite(number),
            _ => true,
        };
        string? reason = fits ? key.Check(canonical) : $"expected a value of type {key.Type.ToString().ToUpperInvariant()}";
        return reason is null ? null : $"Invalid value '{value}' for configuration {key.Name}: {reason}";
    }

    public static bool Boolean(string value) => bool.Parse(value.Trim());

    public static int Int(string value) => int.Parse(value.Trim(), NumberStyles.AllowLeadingSign, CultureInfo.InvariantCulture);

    public static long Long(string value) => long.Parse(value.Trim(), NumberStyles.AllowLeadingSign, CultureInfo.InvariantCulture);

    public static double Double(string value) => double.Parse(value.Trim(), NumberStyles.Float, CultureInfo.InvariantCulture);

    public static string[] List(string value) => QueueKeys.ItemsOf(value);

    public static Func<string, string?> Range(long min, long max = long.MaxValue) => value =>
    {
        long number = Long(value);
        if (number < min) return $"must be at least {min}";
        return number > max ? $"must be at most {max}" : null;
    };

    public static Func<string, string?> OneOf(params string[] allowed) =>
        value => allowed.Contains(value) ? null : $"must be one of {string.Join(", ", allowed)}";
}
