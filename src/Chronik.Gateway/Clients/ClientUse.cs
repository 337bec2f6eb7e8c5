using Chronik.Model;

namespace Chronik.Gateway.Clients;

internal enum ClientKind
{
    Client,

    /// <summary>The console or its API, for one of its users.</summary>
    Console,

    /// <summary>Another node, which forwards the requests of its clients.</summary>
    Node,
}

/// <summary>Connections with equal names count as one client.</summary>
internal sealed record ClientLabel(ClientKind Kind, string User, string ClientId, string Host, string Software, string Version)
{
    /// <summary>Clients choose their names, and each may have 32 KiB.</summary>
    public const int LengthMax = 128;

    public static string Cut(string text)
    {
        if (text.Length <= LengthMax) return text;
        int length = char.IsHighSurrogate(text[LengthMax - 1]) ? LengthMax - 1 : LengthMax;
        return string.Concat(text.AsSpan(0, length), "…");
    }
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
/// <param name="Name">Null for the sum of the clients that have fallen out of the table.</param>
/// <param name="Recent">The part of the total that falls into the last <paramref name="RecentTime"/>.</param>
internal sealed record ClientUse(
    ClientLabel? Name, int Connections, ClientCounts Total, ClientCounts Recent, TimeSpan RecentTime, KafkaError LastError,
    TimeSpan SinceLastError);
