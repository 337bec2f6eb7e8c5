using System.Security.Authentication;
using Chronik.Broker.Tls;

namespace Chronik.Server.Configuration;

/// <summary>Reads Kafka's ssl.* keys. A key below listener.name.NAME takes precedence for the port of that name.</summary>
/// <remarks><c>keys.Find</c> marks a key as used, and <c>keys.Peek</c> does not. The start warns about unused keys.</remarks>
internal sealed class TlsReader(ListenerKeys keys, ConfigurationWarnings warnings)
{
    /// <summary>The HTTP port's name in such keys.</summary>
    public const string HttpName = "HTTP";

    public const string ClientsName = "ssl.client.auth";

    private const string KeyStoreName = "ssl.keystore.location";
    private const string TrustStoreName = "ssl.truststore.location";
    private const string TrustPasswordName = "ssl.truststore.password";

    /// <summary>The settings of a port that uses TLS. Its files are read, to find mistakes before the node starts.</summary>
    /// <param name="port">The port's name.</param>
    /// <param name="reason">The setting that turns TLS on, for messages.</param>
    /// <param name="isBetweenBrokers">True if this node connects to that port of other brokers, and checks their certificates.</param>
    /// <exception cref="ChronikStartException">A setting is missing or wrong.</exception>
    public TlsSettings Read(string port, string reason, bool isBetweenBrokers = false)
    {
        TlsSettings settings = ReadCommon(port, reason) with { Clients = Clients(port) };
        if (isBetweenBrokers || settings.Clients != ClientCertificates.None) MarkTrustStoreUsed(port);
        if (settings.Clients != ClientCertificates.None && settings.Files.TrustStore is null)
            throw new ChronikStartException(
                $"{keys.Find(port, ClientsName)!.Full} = {settings.Clients.ToString().ToLowerInvariant()} needs the authorities of "
                + $"client certificates: {ConfigurationLayers.BrokerSection}.{TrustStoreName}");
        return Checked(settings);
    }

    /// <summary>
    /// The settings of connections between nodes. They come from the inter-broker listener, and both ends need a certificate.
    /// </summary>
    /// <exception cref="ChronikStartException">A setting is missing or wrong.</exception>
    public TlsSettings ReadForNodes(string port, string reason)
    {
        TlsSettings settings = Checked(ReadCommon(port, reason));
        MarkTrustStoreUsed(port);
        return settings.Files.TrustStore is not null
            ? settings with { Clients = ClientCertificates.Required }
            : throw new ChronikStartException(
                $"{reason} needs the authority of the nodes' certificates: {ConfigurationLayers.BrokerSection}.{TrustStoreName}");
    }

    /// <summary>Whether a port has its own trust store, but no ssl.client.auth of its own.</summary>
    public bool HasOnlyOwnAuthorities(string port) =>
        keys.Peek(port, TrustStoreName)?.Listener is not null && keys.Peek(port, ClientsName)?.Listener is null;

    private static TlsSettings Checked(TlsSettings settings)
    {
        try
        {
            CertificateStore.Check(settings.Files);
            return settings;
        }
        catch (InvalidDataException e)
        {
            throw new ChronikStartException(settings.Blame(e.Message), e);
        }
    }

    private static string Path(BrokerKey file)
    {
        try
        {
            return UserPath.Full(file.Text);
        }
        catch (FormatException e)
        {
            throw new ChronikStartException($"{file.Full} = {file.Text}: {e.Message}", e);
        }
    }

    private TlsSettings ReadCommon(string port, string reason)
    {
        if (keys.Find(port, KeyStoreName) is not { } keyStore)
            throw new ChronikStartException($"{reason} needs a certificate: {ConfigurationLayers.BrokerSection}.{KeyStoreName}");
        _ = keys.Find(port, "ssl.keystore.type"); // Only marks the key as used: the file's content shows its type.
        return new TlsSettings
        {
            Key = keyStore.Full,
            Files = new CertificateFiles
            {
                KeyStore = Path(keyStore),
                KeyStorePassword = keys.Find(port, "ssl.keystore.password")?.Text,
                KeyPassword = keys.Find(port, "ssl.key.password")?.Text,
                TrustStore = keys.Peek(port, TrustStoreName) is { } trustStore ? Path(trustStore) : null,
                TrustStorePassword = keys.Peek(port, TrustPasswordName)?.Text,
            },
            Protocols = Protocols(port),
        };
    }

    /// <summary>A trust store has an effect only where certificates of the other end are checked.</summary>
    private void MarkTrustStoreUsed(string port)
    {
        foreach (string name in (string[])[TrustStoreName, TrustPasswordName, "ssl.truststore.type"]) _ = keys.Find(port, name);
    }

    private SslProtocols Protocols(string port)
    {
        if (keys.Find(port, "ssl.enabled.protocols") is not { } key) return TlsVersions.OfSystem;
        if (ListText.Items(key.Text).Intersect(TlsVersions.Obsolete).ToList() is { Count: > 0 } obsolete)
            warnings.Add($"{key.Full} names {string.Join(" and ", obsolete)}, which this broker does not serve");
        return TlsVersions.Choose((key.Full, key.Text), TlsVersions.OfSystem);
    }

    private ClientCertificates Clients(string port)
    {
        if (keys.Find(port, ClientsName) is not { } key) return ClientCertificates.None;
        bool isNumber = char.IsAsciiDigit(key.Text[0]); // Enum.TryParse would accept it.
        bool isKnown = Enum.TryParse(key.Text, ignoreCase: true, out ClientCertificates clients) && Enum.IsDefined(clients);
        if (isKnown && !isNumber) return clients;
        throw new ChronikStartException($"{key.Full} = {key.Text}: must be none, requested or required");
    }
}
