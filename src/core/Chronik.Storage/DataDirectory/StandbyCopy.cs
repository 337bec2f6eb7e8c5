using System.Globalization;
using System.Text;

namespace Chronik.Storage;

/// <summary>
/// How complete a standby's replicas are. The data directory keeps this, for the case that all other nodes are lost.
/// </summary>
/// <param name="CompleteAt">The standby has everything that was committed before this moment; null while some of it is missing.</param>
/// <param name="HeardAt">When leaders last reported their offsets; null if they never did.</param>
/// <param name="MissingRecords">How many records the standby lacked at that time.</param>
internal sealed record StandbyCopy(DateTimeOffset? CompleteAt, DateTimeOffset? HeardAt, long MissingRecords)
{
    public const string FileName = "standby.properties";

    private const string CompleteKey = "complete.at";
    private const string HeardKey = "heard.at";
    private const string MissingKey = "missing.records";

    /// <summary>Returns null if the file is missing or unreadable.</summary>
    internal static StandbyCopy? Read(IDisk disk, string directory)
    {
        string path = Path.Combine(directory, FileName);
        if (!disk.FileExists(path)) return null;
        Dictionary<string, string> values = IdentityFile.Parse(disk, path);
        return long.TryParse(values.GetValueOrDefault(MissingKey), NumberStyles.None, CultureInfo.InvariantCulture, out long missing)
            ? new StandbyCopy(Time(CompleteKey), Time(HeardKey), missing)
            : null;

        DateTimeOffset? Time(string key) => DateTimeOffset.TryParse(
            values.GetValueOrDefault(key), CultureInfo.InvariantCulture, DateTimeStyles.AssumeUniversal, out DateTimeOffset time)
            ? time : null;
    }

    /// <summary>
    /// Writes the file, or deletes it for null. Frequent writes are not synced: after a power failure the file may be old or
    /// missing.
    /// </summary>
    internal static void Write(IDisk disk, string directory, StandbyCopy? copy)
    {
        string path = Path.Combine(directory, FileName);
        if (copy is null)
        {
            if (disk.FileExists(path)) disk.Delete(path);
            return;
        }

        StringBuilder text = new();
        if (copy.CompleteAt is { } complete) text.Append(CultureInfo.InvariantCulture, $"{CompleteKey}={complete.UtcDateTime:O}\n");
        if (copy.HeardAt is { } heard) text.Append(CultureInfo.InvariantCulture, $"{HeardKey}={heard.UtcDateTime:O}\n");
        text.Append(CultureInfo.InvariantCulture, $"{MissingKey}={copy.MissingRecords}\n");
        using (IDiskFile file = disk.Open(path + ".tmp", DiskOpen.Replace)) file.Write(Encoding.UTF8.GetBytes(text.ToString()), 0);
        disk.Rename(path + ".tmp", path);
    }
}
