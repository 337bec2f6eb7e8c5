using Chronik.Model;

namespace Chronik.Gateway.Clients;

internal enum ClientKind
{
    Client,

    /// <summary>The console or its API, for one of its users.</summary>
    Console,

    /// <summary>Another node, which forwards the requests of its clients.</summary>
    Node,

    /// <summary>A client whose login has failed. It has no user.</summary>
    Refused,
}

/// <summary>The key of a row in the <see cref="ClientTable"/>: connections with equal keys count as one client.</summary>
internal sealed record ClientKey(ClientKind Kind, string User, string ClientId, string Host, string Software, string Version)
{
    /// <summary>Cleans the names that a client has chosen: each may have 32 KiB.</summary>
    public static ClientKey Of(ClientKind kind, string user, string clientId, string host, (string Name, string Version) software) => new(
        kind, ClientText.Clean(user), ClientText.Clean(clientId), host, ClientText.Clean(software.Name),
        ClientText.Clean(software.Version));
}

/// <param name="Errors">Requests whose answer had an error, or that ended their connection.</param>
internal readonly record struct ClientCounts(long BytesIn, long BytesOut, long Requests, long Errors)
{
    /// <summary>A request weighs as much as this many bytes, so that a flood of small requests stands out, too.</summary>
    public const int RequestWeight = 1024;

    public long Load => BytesIn + BytesOut + (Requests * RequestWeight);

    public static ClientCounts operator +(ClientCounts a, ClientCounts b) =>
        new(a.BytesIn + b.BytesIn, a.BytesOut + b.BytesOut, a.Requests + b.Requests, a.Errors + b.Errors);

    public static ClientCounts operator -(ClientCounts a, ClientCounts b) =>
        new(a.BytesIn - b.BytesIn, a.BytesOut - b.BytesOut, a.Requests - b.Requests, a.Errors - b.Errors);
}

/// <summary>What a client has done on this node.</summary>
/// <param name="Key">Null for the sum of the clients that have fallen out of the table.</param>
/// <param name="Recent">The part of the total that falls into the last <paramref name="RecentTime"/>.</param>
/// <param name="PauseLeft">The time until a quota's pause ends; null if no quota has paused the client lately.</param>
internal sealed record ClientUse(
    ClientKey? Key, int Connections, ClientCounts Total, ClientCounts Recent, TimeSpan RecentTime, KafkaError LastError,
    TimeSpan SinceLastError, TimeSpan? PauseLeft);
