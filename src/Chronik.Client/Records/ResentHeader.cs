using System.Text;

namespace Chronik.Client;

/// <summary>The header of a record that was resent only for the groups that had failed with it. Other readers of ours skip it.</summary>
/// <remarks>
/// A record has the header once for each group, as TOPIC:GROUP. A group's name may have any character, and a topic's name has no colon.
/// The header counts only in the topic that it names, because applications copy headers to the records that they derive.
/// </remarks>
internal static class ResentHeader
{
    public const string Name = "chronik.resent.for";

    /// <summary>The headers with these groups in the place of any earlier ones. Without a group, the record is for all readers.</summary>
    public static KeyValuePair<string, byte[]?>[] Replace(
        KeyValuePair<string, byte[]?>[] headers, string topic, IEnumerable<string> groups) =>
        [.. Remove(headers), .. groups.Select(group => TextHeaders.Of(Name, $"{topic}:{group}"))];

    /// <summary>The headers for the application. If it copied this one, other groups would skip its next record in the topic.</summary>
    public static KeyValuePair<string, byte[]?>[] Remove(KeyValuePair<string, byte[]?>[] headers) =>
        Array.Exists(headers, header => header.Key == Name) ? Array.FindAll(headers, header => header.Key != Name) : headers;

    /// <summary>True if the reader must skip the record.</summary>
    /// <param name="group">Null for a reader without a group.</param>
    public static bool IsForOthers(ReadRecord record, string topic, string? group)
    {
        bool namesOthers = false;
        foreach ((string name, byte[]? value) in record.Headers)
        {
            if (name != Name || Encoding.UTF8.GetString(value ?? []).Split(':', 2) is not [string ofTopic, string ofGroup]) continue;
            if (ofTopic != topic) continue;
            if (ofGroup == group) return false;
            namesOthers = true;
        }

        return namesOthers;
    }
}
