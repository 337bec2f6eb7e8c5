using Chronik.Broker;
using Chronik.Broker.Tls;
using Chronik.Gateway;
using Chronik.Gateway.Access;
using Chronik.Schemas;
using Chronik.Storage;

namespace Chronik.WebConsole;

/// <summary>Registers a schema as the caller of a request. The change has no records if the subject has that schema.</summary>
internal delegate Task<RegistryChange<StoredSchema>> SchemaRegistrar(HttpContext http, string subject, SchemaContent content, bool isDry);

/// <summary>All that the console knows of the broker in which it runs.</summary>
internal sealed record ConsoleHost
{
    public required ChronikNode Node { get; init; }

    public required NodeStorage Storage { get; init; }

    public required GatewayMetrics GatewayMetrics { get; init; }

    public required AccessSettings Access { get; init; }

    public required SearchLimits SearchLimits { get; init; }

    /// <summary>True if the console's port has TLS.</summary>
    public required bool HasTls { get; init; }

    public required IReadOnlyList<EntranceRow> Endpoints { get; init; }

    /// <summary>The certificates of the listeners; none without TLS.</summary>
    public required IReadOnlyCollection<CertificateStore> Certificates { get; init; }

    /// <summary>Why the node does not serve clients, or another problem of it; null if there is none.</summary>
    public required Func<NodeProblem?> Problem { get; init; }

    /// <summary>Opens a Kafka connection to this node without a socket, with the permissions of a user.</summary>
    public required Func<Security.Client, (Stream Requests, Stream Answers)> Connect { get; init; }

    /// <summary>Null without chronik.registry: another registry may then own the schemas.</summary>
    public SchemaRegistrar? RegisterSchema { get; init; }

    /// <summary>Completes when the node has stopped.</summary>
    public required Task Ended { get; init; }
}

/// <summary>An endpoint of the node that answers, and whom it admits. The type's name is part of the OpenAPI document.</summary>
/// <param name="Warning">Why it is weaker than the Kafka listeners, and which key to set; null if it is not.</param>
internal sealed record EntranceRow(string Name, string Address, bool HasTls, string Admits, string? Warning);
