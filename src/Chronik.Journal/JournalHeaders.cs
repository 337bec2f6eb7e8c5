using System.Globalization;
using System.Text;
using Chronik.Client;
using Chronik.Protocol.RecordBatches;

namespace Chronik.Journal;

/// <summary>The headers of the journal's records. They are a public contract (docs/reference/journal.md).</summary>
internal static class JournalHeaders
{
    public const string Version = VersionHeader.Name;
    public const string Serializer = "akka.serializer";
    public const string Manifest = "akka.manifest";
    public const string AdapterManifest = "akka.adapter-manifest";
    public const string Writer = "akka.writer";
    public const string Tag = "akka.tag";
    public const string Rejected = "akka.rejected";
    public const string LostTo = "akka.lost-to";
    public const string Ticks = "akka.ticks"; // Every imported event has it, and no other.
    public const string SourceOffset = "akka.source-offset";

    public static KeyValuePair<string, byte[]?> Of(string name, string text) => new(name, Encoding.UTF8.GetBytes(text));

    public static KeyValuePair<string, byte[]?> Of(string name, long number) => Of(name, number.ToString(CultureInfo.InvariantCulture));

    public static long VersionOf(NewRecord record) =>
        long.Parse(record.Headers.First(header => header.Key == Version).Value, CultureInfo.InvariantCulture);

    public static string? FindText(in RecordView record, string name)
    {
        foreach (RecordHeaderView header in record.Headers)
        {
            if (Ascii.Equals(header.Key, name)) return Encoding.UTF8.GetString(header.Value);
        }

        return null;
    }

    public static long? NumberOrNull(in RecordView record, string name) =>
        long.TryParse(FindText(record, name), CultureInfo.InvariantCulture, out long number) ? number : null;

    public static long ReadNumber(in RecordView record, string name, RecordPlace place) => NumberOrNull(record, name)
        ?? throw place.Unreadable($"it has no number in the header {name}, so the journal has not written it.");

    public static string[] Tags(in RecordView record)
    {
        List<string>? tags = null;
        foreach (RecordHeaderView header in record.Headers)
        {
            if (!Ascii.Equals(header.Key, Tag)) continue;
            tags ??= [];
            tags.Add(Encoding.UTF8.GetString(header.Value));
        }

        return tags?.ToArray() ?? [];
    }
}
