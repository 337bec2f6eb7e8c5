using System.Security.Authentication;

namespace Chronik.Broker.Tls;

/// <summary>Whether clients of a port need a certificate. Kafka: ssl.client.auth.</summary>
public enum ClientCertificates
{
    /// <summary>They are not asked for one.</summary>
    None,

    /// <summary>They may have one.</summary>
    Requested,

    /// <summary>They are refused without one.</summary>
    Required,
}

/// <summary>How a port uses TLS: Kafka's ssl.* keys.</summary>
public sealed record TlsSettings
{
    /// <summary>The key that names the certificate, for messages.</summary>
    public required string Key { get; init; }

    /// <summary>The certificate and the trusted authorities.</summary>
    public required CertificateFiles Files { get; init; }

    /// <summary>Whether clients need a certificate.</summary>
    public ClientCertificates Clients { get; init; }

    /// <summary>The versions of TLS that are allowed.</summary>
    public SslProtocols Protocols { get; init; } = SslProtocols.Tls12 | SslProtocols.Tls13;

    /// <summary>Puts the setting before a problem of the files, which begins with the file's path.</summary>
    internal string Blame(string problem) =>
        Files.TrustStore is { } trusted && trusted != Files.KeyStore && problem.StartsWith(trusted, StringComparison.Ordinal)
            ? $"the truststore beside {Key}: {problem}"
            : $"{Key}: {problem}";
}

/// <summary>The files of a certificate.</summary>
public sealed record CertificateFiles
{
    /// <summary>The node's certificate, its chain and its private key.</summary>
    public required string KeyStore { get; init; }

    /// <summary>The password of a PKCS#12 file; null for none.</summary>
    public string? KeyStorePassword { get; init; }

    /// <summary>The password of the private key in a PEM file; null for none.</summary>
    public string? KeyPassword { get; init; }

    /// <summary>The authorities that certificates of the other end must come from; null: those of the system.</summary>
    public string? TrustStore { get; init; }

    /// <summary>The password of that file; null for none.</summary>
    public string? TrustStorePassword { get; init; }

    /// <summary>Names one file only: the passwords must not reach a log.</summary>
    public override string ToString() => KeyStore;
}
