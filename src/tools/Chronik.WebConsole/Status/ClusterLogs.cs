using Chronik.Broker;
using Chronik.Metadata;
using Chronik.Model;
using Chronik.Replication;

namespace Chronik.WebConsole;

/// <summary>The first offset, the end and the bytes of a partition, as its leader has them.</summary>
internal readonly record struct LogFigures(long Start, long End, long Size)
{
    /// <summary>When the leader's answer came, by <see cref="Environment.TickCount64"/>.</summary>
    public long AtMs { get; init; }
}

/// <summary>Collects the figures of many partitions with one request to each node.</summary>
internal static class ClusterLogs
{
    private const int FiguresPerPartition = 4; // The partition, its start, its end and its size.
    private const int FigureBytes = 12; // The estimated size of one number in JSON.
    private const int TopicBytes = 30; // The estimated size of a topic in JSON, without its name and numbers.
    private const int NamesMax = 200; // For more topics, the request is about all.

    /// <summary>The figures of each partition, by topic. A partition is null if no leader has answered.</summary>
    /// <param name="topics">Null for all topics.</param>
    public static async Task<Dictionary<string, LogFigures?[]>> CollectAsync(ChronikNode node, IReadOnlyCollection<string>? topics)
    {
        MetadataImage image = node.Metadata;
        Dictionary<string, LogFigures?[]> logs = (topics ?? image.Topics.Keys).Where(image.Topics.ContainsKey)
            .ToDictionary(name => name, name => new LogFigures?[image.Topics[name].Partitions.Length]);
        if (logs.Count == 0) return logs;
        NodeRequest request = new() { About = NodeRequest.Logs, Topics = topics is { Count: <= NamesMax } ? topics : null };
        await Task.WhenAll(image.Brokers.Keys.Select(async id =>
        {
            string? after = "";
            while (after is not null)
            {
                LogList? list = id == node.Id
                    ? OfNode(node, request.Topics, after)
                    : (await node.RequestAsync(id, request with { After = after }).ConfigureAwait(false)).Answer?.Logs;
                lock (logs)
                {
                    foreach (TopicLogs topic in list?.Topics ?? []) Fill(logs.GetValueOrDefault(topic.Name) ?? [], topic.Figures);
                }

                after = list?.Next;
            }
        })).ConfigureAwait(false);
        return logs;
    }

    /// <summary>The partitions that this node leads, as many as fit into one answer.</summary>
    /// <param name="topics">Null for all topics.</param>
    /// <param name="after">The answer begins after the topic with this name.</param>
    public static LogList OfNode(ChronikNode node, IReadOnlyCollection<string>? topics, string after)
    {
        MetadataImage image = node.Metadata;
        List<TopicLogs> found = [];
        long bytes = 0;
        IEnumerable<string> remaining = (topics ?? image.Topics.Keys).Where(name => string.CompareOrdinal(name, after) > 0);
        foreach (string name in remaining.Order(StringComparer.Ordinal))
        {
            if (!image.Topics.TryGetValue(name, out TopicImage? topic)) continue;
            List<long> figures = [];
            for (int i = 0; i < topic.Partitions.Length; i++)
            {
                if (node.Find(topic.Id, i)?.View is { IsLeader: true } view)
                    figures.AddRange(i, view.LogStartOffset.Value, view.ShownEnd().Value, view.Log.SizeBytes);
            }

            if (figures.Count == 0) continue;
            bytes += TopicBytes + name.Length + (FigureBytes * figures.Count);
            if (bytes > NodeAnswer.BytesMax && found.Count > 0) return new LogList(found, found[^1].Name);
            found.Add(new TopicLogs(name, figures));
        }

        return new LogList(found, null);
    }

    /// <summary>The sum of a figure over all partitions; null if one of them is unknown.</summary>
    public static long? Sum(this LogFigures?[]? logs, Func<LogFigures, long> figure)
    {
        if (logs is null) return null;
        long sum = 0;
        foreach (LogFigures? log in logs)
        {
            if (log is not { } known) return null;
            sum += figure(known);
        }

        return sum;
    }

    public static LogFigures? Find(this Dictionary<string, LogFigures?[]> logs, TopicPartition partition) =>
        logs.TryGetValue(partition.Topic, out LogFigures?[]? all) && partition.Partition < all.Length ? all[partition.Partition] : null;

    // Unpacks four numbers per partition: index, start, end and size. Skips partitions that this node does not know yet.
    private static void Fill(LogFigures?[] logs, IReadOnlyList<long> figures)
    {
        long now = Environment.TickCount64;
        for (int i = 0; i + FiguresPerPartition <= figures.Count; i += FiguresPerPartition)
        {
            if (figures[i] < logs.Length) logs[figures[i]] = new LogFigures(figures[i + 1], figures[i + 2], figures[i + 3]) { AtMs = now };
        }
    }
}
