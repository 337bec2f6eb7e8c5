using System.Globalization;

namespace Chronik.Client;

/// <summary>One value has several spellings. For example, .NET's configuration turns JSON's true into "True".</summary>
internal static class SettingSpelling
{
    /// <summary>Whether a topic has the wanted value. Brokers report switches, numbers and lists in their own spelling.</summary>
    public static bool AreSame(string name, string wanted, string? reported)
    {
        if (reported is null) return false;
        wanted = Amounts.ToBrokerValue(name, wanted).Trim();
        if (name == TopicSettings.ScheduleTarget) return wanted == reported; // A topic's name may look like a switch or a number.
        if (bool.TryParse(wanted, out bool isOn)) return bool.TryParse(reported, out bool isReportedOn) && isOn == isReportedOn;
        return NumberOf(wanted) is { } number ? number == NumberOf(reported) : ItemsOf(wanted).SetEquals(ItemsOf(reported));
    }

    /// <summary>Lowers the case of the switches that need it. All other values stay, because "True" may be a name or a password.</summary>
    public static string ForBroker(string key, string value)
    {
        bool isAkkaSwitch = key.StartsWith("akka.", StringComparison.Ordinal) && !key.EndsWith("password", StringComparison.Ordinal);
        return value is "True" or "False" && (isAkkaSwitch || key == "chronik.kafka.acls") ? value.ToLowerInvariant() : value;
    }

    private static decimal? NumberOf(string text) =>
        decimal.TryParse(text, NumberStyles.Float, CultureInfo.InvariantCulture, out decimal number) ? number : null;

    private static HashSet<string> ItemsOf(string text) =>
        [.. text.Split(',', StringSplitOptions.TrimEntries | StringSplitOptions.RemoveEmptyEntries)];
}
