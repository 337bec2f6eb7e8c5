using System.Globalization;
using Chronik.Model;

namespace Chronik.Storage;

/// <summary>How far the check for damage has come.</summary>
/// <param name="BeganMs">When its pass began, in milliseconds since 1970.</param>
/// <param name="Partition">Null if the pass has ended.</param>
internal sealed record ScrubProgress(long BeganMs, PartitionId? Partition, KafkaOffset Offset);

/// <summary>Keeps the <see cref="ScrubProgress"/> for the node's next start. Without it, the check only begins again.</summary>
internal sealed class ScrubFile(IDisk disk, string directory)
{
    private const string Name = "scrub.properties";

    /// <summary>Null without a readable file.</summary>
    public ScrubProgress? Read()
    {
        try
        {
            string path = Path.Combine(directory, Name);
            if (!disk.FileExists(path)) return null;
            Dictionary<string, string> values = IdentityFile.Parse(disk, path);
            PartitionId? partition = values.TryGetValue("topic", out string? topic)
                ? new PartitionId(new TopicId(Guid.Parse(topic)), (int)Number("partition"))
                : null;
            return new ScrubProgress(Number("began.ms"), partition, new KafkaOffset(Number("offset")));

            long Number(string key) => long.Parse(values.GetValueOrDefault(key, ""), CultureInfo.InvariantCulture);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException or FormatException or OverflowException)
        {
            return null;
        }
    }

    public void Write(ScrubProgress progress)
    {
        string place = progress.Partition is { } id ? $"topic={id.Topic.Value:N}\npartition={id.Partition}\n" : "";
        try
        {
            IdentityFile.Replace(disk, directory, Name, $"began.ms={progress.BeganMs}\n{place}offset={progress.Offset.Value}\n");
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            // The WAL reports a disk that is full or has failed.
        }
    }
}
