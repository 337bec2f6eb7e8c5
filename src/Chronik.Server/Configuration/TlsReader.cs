using Chronik.Broker.Tls;

namespace Chronik.Server.Configuration;

/// <summary>Reads Kafka's ssl.* keys. A key below listener.name.NAME takes precedence for the port of that name.</summary>
internal sealed class TlsReader(ListenerKeys keys)
{
    /// <summary>The HTTP port's name in such keys.</summary>
    public const string HttpName = "HTTP";

    private const string KeyStoreName = "ssl.keystore.location";
    private const string TrustStoreName = "ssl.truststore.location";
    private const string ClientsName = "ssl.client.auth";

    /// <summary>The settings of a port that uses TLS. Its files are read, to find mistakes before the node starts.</summary>
    /// <param name="port">The port's name.</param>
    /// <param name="reason">The setting that needs them, for messages.</param>
    /// <exception cref="ChronikStartException">One is missing, or wrong.</exception>
    public TlsSettings Read(string port, string reason)
    {
        if (keys.Find(port, KeyStoreName) is not { } keyStore)
            throw new ChronikStartException($"{reason} needs a certificate: {ConfigurationLayers.BrokerSection}.{KeyStoreName}");
        TlsSettings settings = new()
        {
            Key = keyStore.Key,
            Files = new CertificateFiles
            {
                KeyStore = Path(keyStore),
                KeyStorePassword = keys.Find(port, "ssl.keystore.password")?.Text,
                KeyPassword = keys.Find(port, "ssl.key.password")?.Text,
                TrustStore = keys.Find(port, TrustStoreName) is { } trustStore ? Path(trustStore) : null,
                TrustStorePassword = keys.Find(port, "ssl.truststore.password")?.Text,
            },
            Clients = Clients(port),
            Protocols = TlsVersions.Choose(keys.Find(port, "ssl.enabled.protocols"), TlsVersions.OfSystem),
        };
        if (settings.Clients != ClientCertificates.None && settings.Files.TrustStore is null)
            throw new ChronikStartException(
                $"{keys.Find(port, ClientsName)!.Value.Key} = {settings.Clients.ToString().ToLowerInvariant()} needs the authorities of "
                + $"client certificates: {ConfigurationLayers.BrokerSection}.{TrustStoreName}");
        try
        {
            CertificateStore.Check(settings.Files);
            return settings;
        }
        catch (InvalidDataException e)
        {
            throw new ChronikStartException($"{settings.Key}: {e.Message}", e);
        }
    }

    /// <summary>
    /// The settings of connections between nodes, which both ends need a certificate for: those of the listener on which brokers forward
    /// requests.
    /// </summary>
    /// <exception cref="ChronikStartException">One is missing, or wrong.</exception>
    public TlsSettings ReadForNodes(string port, string reason) => Read(port, reason) is { Files.TrustStore: not null } settings
        ? settings with { Clients = ClientCertificates.Required }
        : throw new ChronikStartException(
            $"{reason} needs the authority of the nodes' certificates: {ConfigurationLayers.BrokerSection}.{TrustStoreName}");

    private ClientCertificates Clients(string port) => keys.Find(port, ClientsName) is not { } said ? ClientCertificates.None
        : Enum.TryParse(said.Text, ignoreCase: true, out ClientCertificates clients) && !char.IsAsciiDigit(said.Text[0]) ? clients
        : throw new ChronikStartException($"{said.Key} = {said.Text}: must be none, requested or required");

    private static string Path((string Key, string Text) file)
    {
        try
        {
            return UserPath.Full(file.Text);
        }
        catch (FormatException e)
        {
            throw new ChronikStartException($"{file.Key} = {file.Text}: {e.Message}", e);
        }
    }
}
