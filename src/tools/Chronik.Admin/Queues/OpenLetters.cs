using Chronik.Client;
using Chronik.Metadata;
using Chronik.Protocol.RecordBatches;

namespace Chronik.Admin;

/// <summary>How many letters of a topic are open: neither sent back nor dismissed.</summary>
/// <param name="ByGroup">Letters that name no group have the empty name.</param>
/// <param name="IsPartial">True if not all letters were read. Each number then means "at least", and groups may be missing.</param>
/// <param name="Doubt">A sentence for the user if handled letters are counted too; otherwise null.</param>
internal sealed record OpenLetters(string Topic, IReadOnlyDictionary<string, long> ByGroup, bool IsPartial, string? Doubt)
{
    private const int LettersMax = 10_000;
    private const int FirstRoundLetters = 500;
    private const int BytesMax = 16 << 20;

    public long Count => ByGroup.Values.Sum();

    /// <summary>Reads at most the newest 10,000 letters, or about 16 MiB. Reads none if all are handled.</summary>
    /// <exception cref="ClientException">The topic is missing, a partition has no leader, or the caller lacks Read.</exception>
    public static async Task<OpenLetters> CountAsync(KafkaCluster cluster, string topic) =>
        await CountAsync(cluster, await LetterRange.FromAsync(cluster, topic, Position.Start), await LetterMarks.ReadAsync(cluster, topic));

    /// <inheritdoc cref="CountAsync(KafkaCluster, string)"/>
    public static async Task<OpenLetters> CountAsync(KafkaCluster cluster, LetterRange range, LetterMarks marks)
    {
        LetterRange all = marks.Narrow(range); // Without the offsets that are marked as handled for all groups.

        // Read backwards in growing rounds, so that the newest letters of all partitions come before the older ones use up BytesMax.
        LetterRange newest = new(range.Topic, [.. all.Newest(LettersMax).Backwards(FirstRoundLetters).SelectMany(one => one.Parts)]);
        SortedDictionary<string, long> counts = new(StringComparer.Ordinal);
        long bytes = 0;
        await foreach (List<DeadLetter> page in newest.ReadAsync(cluster, ReadAndMeasure))
        {
            foreach (string group in page.Where(letter => !marks.IsMarked(letter)).Select(letter => letter.Group ?? ""))
                counts[group] = counts.GetValueOrDefault(group) + 1;
            if (bytes > BytesMax) break;
        }

        return new(range.Topic, counts, IsPartial: all.Length > LettersMax || bytes > BytesMax, marks.Warning);

        DeadLetter ReadAndMeasure(int partition, in RecordBatchView batch, in RecordView record)
        {
            bytes += record.Bytes;
            return DeadLetter.Read(partition, record);
        }
    }

    /// <summary>Sentences about a share group's open letters; null if it has none, or if they cannot be read.</summary>
    public static async Task<string?> DescribeAsync(KafkaCluster cluster, GroupDetails group)
    {
        if (group.Kind != GroupRoster.Share) return null;
        DeliveryLinks links = await DeliveryLinks.ReadAsync(cluster, [ConfigResource.OfGroup(group.Group)], created: []);
        List<string> sentences = [];
        foreach ((_, string topic) in links.Targets)
        {
            try
            {
                OpenLetters open = await CountAsync(cluster, topic);
                FailedRecords own = new(topic, group.Group, open.ByGroup.GetValueOrDefault(group.Group), open.IsPartial, open.Doubt);
                if (own.Count > 0) sentences.Add($"{own.InWords()}. {own.Doubt}".TrimEnd());
            }
            catch (ClientException)
            {
                // The caller may still see the letters in the group's other topics.
            }
        }

        return sentences.Count == 0 ? null : string.Join(' ', sentences);
    }
}
