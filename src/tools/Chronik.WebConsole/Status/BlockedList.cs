using Chronik.Admin;
using Chronik.Broker;

namespace Chronik.WebConsole;

/// <summary>The blocked deliveries and held records of a node or of the cluster, by topic and group. The largest come first.</summary>
internal sealed record BlockedList(IReadOnlyList<BlockedDelivery> Rows, bool IsIncomplete)
{
    /// <summary>Null from a node of the last release.</summary>
    public IReadOnlyList<HeldRecords>? Held { get; init; }

    public static HeldRecords[] HeldOn(ChronikNode node) => Merge(node.LocalReplicas.SelectMany(
        replica => replica.Statistics.Holds, (replica, hold) => new HeldRecords(replica.Name.Topic, hold.Group, hold.Bytes)));

    public static async Task<BlockedList> OfNodeAsync(ChronikNode node)
    {
        BlockedDelivery[] all = Merge((await node.FindBlockedSendersAsync().ConfigureAwait(false))
            .Select(sender => new BlockedDelivery(sender.Topic, sender.Group, sender.Waiting, sender.Cause)));
        HeldRecords[] held = HeldOn(node);
        return new([.. all.Take(NodeAnswer.RowsMax)], IsIncomplete: Math.Max(all.Length, held.Length) > NodeAnswer.RowsMax)
        {
            Held = [.. held.Take(NodeAnswer.RowsMax)],
        };
    }

    /// <summary>
    /// Asks each node that can be reached. An unreachable node does not make the list incomplete, because other nodes take over its
    /// partitions and their deliveries.
    /// </summary>
    public static async Task<BlockedList> CollectAsync(ChronikNode node)
    {
        NodeReply[] replies = await node.RequestAllAsync(
            node.Metadata.Brokers.Keys.Where(node.IsSelfOrReachable),
            _ => new NodeRequest { About = NodeRequest.Blocked }).ConfigureAwait(false);
        BlockedList?[] lists = [.. replies.Select(reply => reply.Answer?.Blocked)];
        bool isIncomplete = !node.Controller.IsSome || lists.Any(list => list is null || list.IsIncomplete);
        return new(Merge(lists.SelectMany(list => list?.Rows ?? [])), isIncomplete)
        {
            Held = Merge(lists.SelectMany(list => list?.Held ?? [])),
        };
    }

    private static HeldRecords[] Merge(IEnumerable<HeldRecords> rows) =>
    [
        .. rows.GroupBy(row => (row.Topic, row.Group), (_, same) => same.First() with { Bytes = same.Sum(row => row.Bytes) })
            .OrderByDescending(row => row.Bytes).ThenBy(row => row.Topic, StringComparer.Ordinal),
    ];

    private static BlockedDelivery[] Merge(IEnumerable<BlockedDelivery> rows) =>
    [
        .. rows.GroupBy(row => (row.Topic, row.Group), (_, same) => same.First() with { Waiting = same.Sum(row => row.Waiting) })
            .OrderByDescending(row => row.Waiting).ThenBy(row => row.Topic, StringComparer.Ordinal),
    ];
}
