using System.Net.Security;
using System.Security.Authentication;
using Chronik.Protocol.Clients;

namespace Chronik.Cli;

/// <summary>The keys of a Java client that change a TLS handshake, apart from certificates. Each is followed, or refused by name.</summary>
internal sealed class ClientTlsKeys
{
    public const string HostCheck = "ssl.endpoint.identification.algorithm";

    private const SslProtocols BothVersions = SslProtocols.Tls12 | SslProtocols.Tls13;

    /// <summary>Keys with the only values that a command can follow.</summary>
    private static readonly (string Key, string[] Values)[] Choices =
    [
        (HostCheck, ["https"]),
        ("ssl.protocol", ["TLSv1.3", "TLSv1.2", "TLS", "SSL"]),
        ("ssl.keystore.type", ["PEM", "PKCS12", "JKS"]), // Java also reads PKCS#12 as JKS, which is its default.
        ("ssl.truststore.type", ["PEM", "PKCS12", "JKS"]),
        ("ssl.keymanager.algorithm", ["SunX509", "NewSunX509", "PKIX"]),
        ("ssl.trustmanager.algorithm", ["PKIX", "SunX509", "X509"]),
        ("ssl.provider", ["SunJSSE"]),
        ("ssl.engine.factory.class", ["org.apache.kafka.common.security.ssl.DefaultSslEngineFactory"]),
    ];

    /// <exception cref="FormatException">A key cannot be followed; the message names it.</exception>
    public ClientTlsKeys(ClientProperties properties)
    {
        foreach ((string key, string[] values) in Choices)
        {
            if (properties.Find(key) is { } value && !values.Contains(value, StringComparer.OrdinalIgnoreCase))
                throw new FormatException($"{key}={value}: must be {string.Join(", ", values)}, or empty");
        }

        ChecksHost = !properties.IsEmpty(HostCheck);
        Versions = VersionsOf(properties);
        CipherSuites = CipherSuitesOf(properties);
    }

    /// <summary>Whether a broker's certificate must name the host that the command connects to.</summary>
    public bool ChecksHost { get; }

    /// <summary>None: the system chooses, because not every system has TLS 1.3.</summary>
    public SslProtocols Versions { get; }

    /// <summary>Null: those of the system.</summary>
    public CipherSuitesPolicy? CipherSuites { get; }

    private static SslProtocols VersionsOf(ClientProperties properties)
    {
        const string Key = "ssl.enabled.protocols";
        string text = properties.Find(Key) ?? "TLSv1.2,TLSv1.3";

        // Many files also list older versions, which Java no longer uses either.
        string[] names = ListOf(text);
        SslProtocols versions = names.Contains("TLSv1.2") ? SslProtocols.Tls12 : SslProtocols.None;
        if (names.Contains("TLSv1.3") && properties.Find("ssl.protocol") != "TLSv1.2") versions |= SslProtocols.Tls13;
        if (versions == SslProtocols.None) throw new FormatException($"{Key}={text}: needs TLSv1.2, or TLSv1.3 if ssl.protocol allows it");
        return versions == BothVersions ? SslProtocols.None : versions;
    }

    private static CipherSuitesPolicy? CipherSuitesOf(ClientProperties properties)
    {
        const string Key = "ssl.cipher.suites";
        if (properties.Find(Key) is not { } text) return null;
        if (OperatingSystem.IsWindows()) throw new FormatException($"{Key}: Windows chooses the cipher suites itself; remove the key");
        return new CipherSuitesPolicy(ListOf(text).Select(name =>
            Enum.TryParse(name, out TlsCipherSuite suite) ? suite : throw new FormatException($"{Key}: there is no cipher suite {name}")));
    }

    private static string[] ListOf(string text) => text.Split(',', StringSplitOptions.TrimEntries | StringSplitOptions.RemoveEmptyEntries);
}
