namespace Chronik.Admin;

/// <summary>One page of the clients of a cluster.</summary>
/// <param name="Total">How many clients there are on all pages.</param>
/// <param name="Offset">How many were skipped.</param>
/// <param name="Others">The sum of the light clients that the nodes have no room to name; null if there are none.</param>
/// <param name="Silent">The nodes whose clients are missing.</param>
internal sealed record ClientPage(
    int Total, int Offset, IReadOnlyList<ClientRow> Rows, ClientLoad? Others, IReadOnlyList<SilentNode> Silent)
{
    /// <summary>The first one is the default.</summary>
    public static readonly string[] Orders = ["load", "name", "connections", "bytes-in", "bytes-out", "requests", "errors", "throttled"];
}

internal sealed record SilentNode(int Node, string Why);

/// <summary>All connections with the same names.</summary>
/// <param name="Kind">
/// client; console for the console's own connections; node for requests that another node forwards; refused for failed logins.
/// </param>
/// <param name="Software">The client's library, as it calls itself; empty if it does not.</param>
internal sealed record ClientRow(string Kind, string User, string ClientId, string Host, string Software, string Version, ClientLoad Load);

/// <param name="Nodes">The nodes that the client has used.</param>
/// <param name="Connections">Those that are open now.</param>
/// <param name="PerSecond">The average of the last 5 to 10 s.</param>
/// <param name="Total">Since the client came into the nodes' lists.</param>
/// <param name="LastError">Null if there was none.</param>
/// <param name="PauseSeconds">
/// The seconds until the longest pause of a quota ends. 0 for 30 s after a pause; null if the client is not throttled.
/// </param>
internal sealed record ClientLoad(
    IReadOnlyList<int> Nodes, int Connections, ClientFigures PerSecond, ClientFigures Total, ClientError? LastError, long? PauseSeconds)
{
    /// <summary>Null for an empty list.</summary>
    public static ClientLoad? Sum(IReadOnlyList<ClientLoad> loads) => loads.Count == 0 ? null : new(
        [.. loads.SelectMany(load => load.Nodes).Distinct().Order()], loads.Sum(load => load.Connections),
        ClientFigures.Sum([.. loads.Select(load => load.PerSecond)]), ClientFigures.Sum([.. loads.Select(load => load.Total)]),
        loads.Select(load => load.LastError).OfType<ClientError>().MinBy(error => error.SecondsAgo),
        loads.Max(load => load.PauseSeconds));
}

/// <param name="Errors">Requests whose answer had an error, also for only one partition, or that ended their connection.</param>
internal sealed record ClientFigures(double BytesIn, double BytesOut, double Requests, double Errors)
{
    private const int Decimals = 2;

    public static ClientFigures Sum(IReadOnlyList<ClientFigures> all) => Rounded(
        all.Sum(one => one.BytesIn), all.Sum(one => one.BytesOut), all.Sum(one => one.Requests), all.Sum(one => one.Errors));

    public static ClientFigures Rounded(double bytesIn, double bytesOut, double requests, double errors) =>
        new(Math.Round(bytesIn), Math.Round(bytesOut), Math.Round(requests, Decimals), Math.Round(errors, Decimals));
}

/// <param name="Name">The name of Kafka's error code.</param>
internal sealed record ClientError(string Name, long SecondsAgo);
