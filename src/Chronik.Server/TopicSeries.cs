using System.Buffers;
using Chronik.Metadata;
using Chronik.WebConsole;

namespace Chronik.Server;

/// <summary>Writes the metrics that have a series for each topic. They use no meter, as a meter never forgets a series.</summary>
internal static class TopicSeries
{
    /// <summary>How many topics have a series of each metric on one node.</summary>
    public const int TopicsMax = 100;

    private static readonly GaugeFamily Received = new(
        "chronik_topic_received_bytes_total", "bytes", ["topic"], "Bytes of the topic's batches that this node has committed as leader.")
    { Type = "counter" };

    private static readonly GaugeFamily Sent = new(
        "chronik_topic_sent_bytes_total", "bytes", ["topic"],
        "Bytes of the topic's batches that this node has sent to consumers and share groups.")
    { Type = "counter" };

    private static readonly GaugeFamily Size = new(
        "chronik_topic_size_bytes", "bytes", ["topic"], "Bytes on this node's disk of the topic's partitions that it leads.");

    private static readonly GaugeFamily Omitted = new(
        "chronik_topic_series_omitted", "topics", ["reason"],
        "Topics of this node without series, by reason: limit (too many), acl (the caller may not describe them).");

    public static IReadOnlyList<GaugeFamily> All { get; } = [Received, Sent, Size, Omitted];

    /// <param name="sees">Whether the caller may see a topic.</param>
    public static void Write(IBufferWriter<byte> target, IReadOnlyList<TopicTotal> topics, Func<AclResourceType, string, bool> sees)
    {
        // Equal topics stay in the order of their names, so that the same ones are chosen each time.
        TopicTotal[] seen =
            [.. topics.Where(one => sees(AclResourceType.Topic, one.Name)).OrderBy(one => one.Name, StringComparer.Ordinal)];
        TopicTotal[] busiest = [.. seen.OrderByDescending(topic => topic.Peak).Take(TopicsMax)];
        IEnumerable<TopicTotal> largest = seen.OrderByDescending(topic => topic.SizeBytes).Take(TopicsMax);
        Received.Write(target, busiest.Select(topic => (LabelOf(topic), (long?)topic.Counts.BytesIn)));
        Sent.Write(target, busiest.Select(topic => (LabelOf(topic), (long?)topic.Counts.BytesOut)));
        Size.Write(target, largest.Select(topic => (LabelOf(topic), (long?)topic.SizeBytes)));
        Omitted.Write(target, [("reason=\"limit\"", seen.Length - busiest.Length), ("reason=\"acl\"", topics.Count - seen.Length)]);
    }

    // Needs no escaping: names of topics consist of letters, digits, dots, dashes and underscores.
    private static string LabelOf(TopicTotal topic) => $"topic=\"{topic.Name}\"";
}
