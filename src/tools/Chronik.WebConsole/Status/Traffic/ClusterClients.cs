using Chronik.Admin;
using Chronik.Broker;
using Chronik.Gateway.Clients;
using Chronik.Model;

namespace Chronik.WebConsole;

/// <summary>A node's first clients in an order.</summary>
/// <param name="Others">The sum of those that do not fit into the answer or into the node's table; null if there are none.</param>
internal sealed record ClientList(IReadOnlyList<ClientRow> Rows, ClientLoad? Others);

/// <summary>Collects the clients of all nodes with one request to each.</summary>
internal static class ClusterClients
{
    private const int RowBytes = 475; // The estimated size of a row in JSON, without its names.
    private const int EscapeBytes = 6; // The size of \u0000.

    public static async Task<ClientPage> PageAsync(ChronikNode node, ListQuery query)
    {
        NodeRequest request = new() { About = NodeRequest.Clients, Filter = query.Filter, Order = query.Order, Most = NodeAnswer.RowsMax };
        return Merge(await node.RequestAllAsync(node.Metadata.Brokers.Keys, _ => request).ConfigureAwait(false), query);
    }

    public static ClientPage Merge(IReadOnlyList<NodeReply> replies, ListQuery query)
    {
        ClientList[] lists = [.. replies.Select(reply => reply.Answer?.Clients).OfType<ClientList>()];
        ClientRow[] rows =
        [
            .. lists.SelectMany(list => list.Rows).GroupBy(row => (row.Kind, row.User, row.ClientId, row.Host, row.Software, row.Version))
                .Select(same => same.First() with { Load = ClientLoad.Sum([.. same.Select(row => row.Load)])! }),
        ];
        IEnumerable<SilentNode> silent = replies.Where(reply => reply.Answer?.Clients is null)
            .Select(reply => new SilentNode(reply.Node.Value, reply.Why ?? "its version does not list clients")).OrderBy(one => one.Node);
        return new ClientPage(
            rows.Length, query.Offset, query.PageOf(Sorted(rows, query.Order)),
            ClientLoad.Sum([.. lists.Select(list => list.Others).OfType<ClientLoad>()]), [.. silent]);
    }

    /// <summary>The clients of one node that match a request, as many as fit into one answer.</summary>
    public static ClientList OfNode(NodeId node, IReadOnlyList<ClientUse> uses, NodeRequest request, int most)
    {
        List<ClientRow> rows = [];
        List<ClientLoad> others = [.. uses.Where(use => use.Key is null).Select(use => LoadOf(node, use))];
        IEnumerable<ClientRow> matching = uses.Where(use => use.Key is not null).Select(use => RowOf(use.Key!, LoadOf(node, use)))
            .Where(row => NamesOf(row).Any(name => name.Contains(request.Filter, StringComparison.OrdinalIgnoreCase)));
        long bytes = 0;
        foreach (ClientRow row in Sorted(matching, request.Order))
        {
            bytes += RowBytes + NamesOf(row).Sum(name => name.Sum(letter => char.IsAsciiLetterOrDigit(letter) ? 1 : EscapeBytes));
            if (rows.Count < most && bytes <= NodeAnswer.BytesMax) rows.Add(row);
            else others.Add(row.Load);
        }

        return new ClientList(rows, ClientLoad.Sum(others));
    }

    private static string[] NamesOf(ClientRow row) => [row.User, row.ClientId, row.Host, row.Software, row.Version];

    /// <summary>Clients with equal rates are sorted by their totals, so one that has just stopped comes before the idle ones.</summary>
    private static IEnumerable<ClientRow> Sorted(IEnumerable<ClientRow> rows, string? order)
    {
        return rows.OrderByDescending(row => RankOf(row.Load))
            .ThenByDescending(row => FigureOf(row.Load.PerSecond)).ThenByDescending(row => FigureOf(row.Load.Total))
            .ThenBy(row => row.ClientId, StringComparer.Ordinal).ThenBy(row => string.Join(' ', NamesOf(row)), StringComparer.Ordinal);

        long RankOf(ClientLoad load) => order switch
        {
            "connections" => load.Connections,
            "throttled" => load.PauseSeconds ?? -1,
            _ => 0,
        };

        double FigureOf(ClientFigures figures) => order switch
        {
            "name" => 0,
            "bytes-in" => figures.BytesIn,
            "bytes-out" => figures.BytesOut,
            "requests" => figures.Requests,
            "errors" => figures.Errors,
            _ => figures.BytesIn + figures.BytesOut + (figures.Requests * ClientCounts.RequestWeight),
        };
    }

    private static ClientRow RowOf(ClientKey key, ClientLoad load) =>
        new(key.Kind.ToString().ToLowerInvariant(), key.User, key.ClientId, key.Host, key.Software, key.Version, load);

    private static ClientLoad LoadOf(NodeId node, ClientUse use) => new(
        [node.Value], use.Connections, FiguresOf(use.Recent, NodeTraffic.SecondsOf(use.RecentTime)), FiguresOf(use.Total, divisor: 1),
        use.LastError == KafkaError.None ? null : new ClientError(use.LastError.ToString(), (long)use.SinceLastError.TotalSeconds),
        use.PauseLeft is { } left ? (long)Math.Ceiling(left.TotalSeconds) : null);

    private static ClientFigures FiguresOf(ClientCounts counts, double divisor) =>
        ClientFigures.Rounded(counts.BytesIn / divisor, counts.BytesOut / divisor, counts.Requests / divisor, counts.Errors / divisor);
}
