namespace Chronik.Server.Configuration;

/// <summary>Kafka's lists: texts with commas. A list of HOCON arrives as such a text in brackets.</summary>
internal static class ListText
{
    public static string[] Items(string? text) =>
        text?.Trim('[', ']').Split(',', StringSplitOptions.TrimEntries | StringSplitOptions.RemoveEmptyEntries) ?? [];
}
