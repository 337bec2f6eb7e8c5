using System.Security.Cryptography.X509Certificates;
using Chronik.Security;
using Microsoft.AspNetCore.Http.Features;

namespace Chronik.Gateway.Tls;

/// <summary>A connection's TLS state. It is a feature of the connection.</summary>
/// <param name="client">The client's certificate, which was checked; null if it has none.</param>
internal sealed class TlsSession(X509Certificate2? client) : ITlsConnectionFeature
{
    /// <inheritdoc/>
    public X509Certificate2? ClientCertificate { get; set; } = client;

    /// <summary>The name in the client's certificate as Java writes it, which rules for principals expect; null if it has none.</summary>
    public string? ClientName { get; } = client is null ? null : DistinguishedName.TextOf(client.SubjectName.RawData);

    /// <inheritdoc/>
    public Task<X509Certificate2?> GetClientCertificateAsync(CancellationToken cancellationToken) => Task.FromResult(ClientCertificate);
}
