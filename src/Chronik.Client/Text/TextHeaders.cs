using System.Collections.ObjectModel;
using System.Globalization;
using System.Text;

namespace Chronik.Client;

/// <summary>Headers whose values are UTF-8. If a record repeats a name, the last value counts.</summary>
internal static class TextHeaders
{
    public static KeyValuePair<string, byte[]?> Of(string name, string text) => new(name, Encoding.UTF8.GetBytes(text));

    public static KeyValuePair<string, byte[]?> Of(string name, long number) => Of(name, number.ToString(CultureInfo.InvariantCulture));

    public static string? Find(KeyValuePair<string, byte[]?>[] headers, string name) =>
        Array.FindLast(headers, header => header.Key == name).Value is { } bytes ? Encoding.UTF8.GetString(bytes) : null;

    public static IReadOnlyDictionary<string, string> ReadAll(IReadOnlyList<KeyValuePair<string, byte[]?>> headers)
    {
        if (headers.Count == 0) return ReadOnlyDictionary<string, string>.Empty;
        Dictionary<string, string> texts = [];
        foreach ((string name, byte[]? value) in headers) texts[name] = RecordText.Of(value) ?? "";
        return texts;
    }
}
