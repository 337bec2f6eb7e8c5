using System.Net;
using Chronik.Server.Configuration;

namespace Chronik.Server.Endpoints;

/// <summary>A port of a node, and whom it admits.</summary>
/// <param name="Name">The name of a Kafka listener, HTTP, or nodes.</param>
/// <param name="Port">Its address and its settings.</param>
/// <param name="Proof">The callers that the endpoint admits, in words; null if it admits anonymous callers.</param>
/// <param name="IsEncrypted">True if it takes no connection without TLS.</param>
internal sealed record NodeEndpoint(string Name, Listener Port, string? Proof, bool IsEncrypted)
{
    /// <summary>True if only callers on this machine are served.</summary>
    public bool IsLocal { get; init; } = IPAddress.IsLoopback(Port.Endpoint.Address);

    /// <summary>Why it is weaker than the Kafka listeners beside it, and which key to set; null if it is not.</summary>
    /// <remarks>The node does not start with it, except on the way to a secure cluster.</remarks>
    public string? Warning { get; init; }

    public bool NeedsProof => Proof is not null;

    /// <summary>Whom it admits, in words.</summary>
    public string Admits => $"{Proof ?? "anybody"}{(IsLocal ? " on this machine" : "")}";

    /// <summary>Its row in the table that the log and --check show.</summary>
    public override string ToString() => $"endpoint {Name} at {Port.Text}, {(IsEncrypted ? "with" : "without")} TLS, admits {Admits}";
}
