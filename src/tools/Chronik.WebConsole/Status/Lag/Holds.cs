using System.Text.Json;
using Chronik.Broker;
using Chronik.Gateway;
using Chronik.Model;

namespace Chronik.WebConsole;

/// <summary>What the brokers know of a group's wait in one partition.</summary>
/// <param name="Transaction">The open transaction at which the group waits; null for none.</param>
/// <param name="IsThrottled">True if a quota pauses the fetches of the member that reads the partition.</param>
internal sealed record Hold(HoldingTransaction? Transaction, bool IsThrottled);

/// <summary>The open transactions and quotas that hold groups up in the whole cluster, at one moment.</summary>
internal sealed class Holds
{
    public static readonly Holds Unknown = new();

    private const int PositionsMax = 1000;
    private const int ProducersMax = 16; // A transactional id may have 32 KiB, and all must fit into one answer.

    private static readonly TimeSpan RequestTimeout = TimeSpan.FromSeconds(1);

    private readonly Dictionary<ReadPosition, long> _holders = [];
    private readonly Dictionary<long, HoldingTransaction> _transactions = [];
    private readonly HashSet<ClientName> _throttled = [];

    /// <summary>Asks about a limited number of positions, so the most important ones must come first.</summary>
    public static async Task<Holds> CollectAsync(ChronikNode node, IEnumerable<ReadPosition> positions)
    {
        ILookup<NodeId, ReadPosition> byLeader = positions.Distinct().Take(PositionsMax)
            .ToLookup(position => node.Locate(new TopicId(position.Topic), position.Partition)?.Leader ?? NodeId.None);
        if (byLeader.Count == 0) return Unknown;
        Holds holds = new();
        NodeId[] nodes = [.. node.Metadata.Brokers.Keys.Where(id => node.IsSelfOrReachable(id))];
        foreach ((NodeId id, HoldsAnswer answer) in await AskAsync(node, nodes, id => [.. byLeader[id]], []).ConfigureAwait(false))
        {
            holds._throttled.UnionWith(answer.Throttled);
            foreach ((ReadPosition position, long? holder) in byLeader[id].Zip(answer.Holders))
                if (holder is not null) holds._holders[position] = holder.Value;
        }

        // Only now, because a coordinator must search all its transactional ids.
        long[] producers = [.. holds._holders.Values.Where(holder => holder != UnreadRecords.NoHolder).Distinct().Take(ProducersMax)];
        if (producers.Length == 0) return holds;
        foreach ((_, HoldsAnswer answer) in await AskAsync(node, nodes, _ => [], producers).ConfigureAwait(false))
            foreach (HoldingTransaction open in answer.Transactions)
                holds._transactions[open.ProducerId] = open;
        return holds;
    }

    /// <summary>Null if the partition's leader has not told.</summary>
    public Hold? At(ReadPosition? position, ClientName? reader)
    {
        if (position is null || !_holders.TryGetValue(position.Value, out long holder)) return null;
        HoldingTransaction? open = holder == UnreadRecords.NoHolder ? null : _transactions.GetValueOrDefault(holder) ?? new(holder);
        return new Hold(open, IsThrottled: reader is { } client && _throttled.Contains(client));
    }

    private static Task<(NodeId, HoldsAnswer)[]> AskAsync(
        ChronikNode node, NodeId[] nodes, Func<NodeId, ReadPosition[]> positionsOf, long[] producers)
    {
        return Task.WhenAll(nodes.Select(AskOneAsync));

        async Task<(NodeId, HoldsAnswer)> AskOneAsync(NodeId id)
        {
            HoldsRequest request = new(HoldReports.RequestSubject, positionsOf(id), producers);
            JsonElement json = JsonSerializer.SerializeToElement(request, HoldsJson.Default.HoldsRequest);
            (JsonElement? answer, _) = await node.AskAsync(id, json, RequestTimeout).ConfigureAwait(false);
            return (id, answer?.Deserialize(HoldsJson.Default.HoldsAnswer) ?? new HoldsAnswer([], [], []));
        }
    }
}
