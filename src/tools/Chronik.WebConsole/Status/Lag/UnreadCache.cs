using System.Collections.Concurrent;
using System.Text.Json;
using Chronik.Broker;
using Chronik.Model;

namespace Chronik.WebConsole;

/// <summary>Records of a partition that a group has not read.</summary>
internal readonly record struct Backlog(ReadPosition Position, long Lag);

/// <summary>
/// Caches the first unread record at the offsets of groups, from any node. While a group stands still, its record is read only once.
/// Thread-safe.
/// </summary>
internal sealed class UnreadCache(ChronikNode node)
{
    private const int ReadsMax = 1000;

    private static readonly TimeSpan RequestTimeout = TimeSpan.FromSeconds(1);

    private readonly ConcurrentDictionary<ReadPosition, UnreadRecord> _known = new();

    /// <summary>Null if the topic is deleted.</summary>
    public Backlog? BacklogOf(string topic, int partition, long offset, long lag) =>
        node.Metadata.Topics.GetValueOrDefault(topic) is { } image ? new Backlog(new(image.Id.Value, partition, offset), lag) : null;

    /// <summary>
    /// The backlog's first record; null if it is not loaded. Also null if the cached search found only markers (no timestamp) and ended
    /// before the backlog's end, because records may have arrived since.
    /// </summary>
    public UnreadRecord? Find(Backlog? backlog)
    {
        if (backlog is not { } asked || !_known.TryGetValue(asked.Position, out UnreadRecord? found)) return null;
        return found.Timestamp is not null || found.End >= asked.Position.Offset + asked.Lag ? found : null;
    }

    /// <summary>Loads a limited number of those that are missing, so the most important backlogs must come first.</summary>
    public Task LoadAsync(IEnumerable<Backlog> backlogs)
    {
        IEnumerable<ReadPosition> missing = backlogs.Where(backlog => Find(backlog) is null).Select(backlog => backlog.Position);
        IEnumerable<IGrouping<NodeId, ReadPosition>> byHolder = missing.Distinct().Take(ReadsMax).GroupBy(HolderOf);
        return Task.WhenAll(byHolder.Where(held => held.Key.IsSome).Select(held => LoadAsync(held.Key, [.. held])));
    }

    /// <summary>Forgets the positions that all groups have left.</summary>
    public void KeepOnly(IEnumerable<Backlog> backlogs)
    {
        foreach (ReadPosition left in _known.Keys.Except(backlogs.Select(one => one.Position))) _known.TryRemove(left, out _);
    }

    /// <summary>The node to ask: this node if its replica has the offset, otherwise the leader.</summary>
    private NodeId HolderOf(ReadPosition position)
    {
        TopicId topic = new(position.Topic);
        if (node.Find(topic, position.Partition)?.View?.HighWatermark.Value > position.Offset) return node.Id;
        return node.Locate(topic, position.Partition)?.Leader ?? NodeId.None;
    }

    private async Task LoadAsync(NodeId holder, ReadPosition[] positions)
    {
        IReadOnlyList<UnreadRecord?> found = holder == node.Id
            ? await Task.Run(() => UnreadRecords.Find(node, positions)).ConfigureAwait(false)
            : await AskAsync(holder, positions).ConfigureAwait(false);
        foreach ((ReadPosition position, UnreadRecord? record) in positions.Zip(found))
        {
            if (record is not null) _known[position] = record;
        }
    }

    private async Task<IReadOnlyList<UnreadRecord?>> AskAsync(NodeId holder, ReadPosition[] positions)
    {
        UnreadRequest request = new(UnreadRecords.RequestSubject, positions);
        JsonElement json = JsonSerializer.SerializeToElement(request, UnreadJson.Default.UnreadRequest);
        (JsonElement? answer, _) = await node.AskAsync(holder, json, RequestTimeout).ConfigureAwait(false);
        return answer?.Deserialize(UnreadJson.Default.UnreadAnswer)?.Unread ?? [];
    }
}
