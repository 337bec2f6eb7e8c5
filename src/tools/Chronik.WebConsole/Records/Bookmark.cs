using System.Globalization;

namespace Chronik.WebConsole;

/// <summary>An offset for each partition, as text: <c>0@15,2@7</c>. A partition that it does not name is at its start.</summary>
internal static class Bookmark
{
    public static string Write(IEnumerable<KeyValuePair<int, long>> offsets)
    {
        string[] parts = [.. offsets.Where(pair => pair.Value > 0).OrderBy(pair => pair.Key).Select(pair => $"{pair.Key}@{pair.Value}")];
        return parts.Length == 0 ? "0@0" : string.Join(',', parts);
    }

    /// <summary>Null if the text is a position instead.</summary>
    /// <exception cref="ApiException">The text is neither.</exception>
    public static Dictionary<int, long>? Read(string text)
    {
        if (!text.Contains('@', StringComparison.Ordinal)) return null;
        Dictionary<int, long> offsets = [];
        foreach (string part in text.Split(','))
        {
            if (part.Split('@') is not [string partition, string offset]
                || !int.TryParse(partition, NumberStyles.None, CultureInfo.InvariantCulture, out int number)
                || !long.TryParse(offset, NumberStyles.None, CultureInfo.InvariantCulture, out long at))
                throw ApiException.BadRequest($"{part} is not part of a bookmark, such as 0@15,2@7");
            offsets[number] = at;
        }

        return offsets;
    }
}
