using Chronik.Broker.Tls;
using Chronik.Gateway;

namespace Chronik.Server.Configuration;

/// <summary>Reads the listeners for Kafka clients: their names, protocols, and addresses.</summary>
internal sealed class ListenersReader(ConfigurationLayers layers, AddressReader addresses, TlsReader tls, LoginReader logins)
{
    private const string Key = "chronik.kafka.listeners";
    private const string AdvertiseKey = "chronik.kafka.advertise";
    private const string MapName = "listener.security.protocol.map";
    private const string InterBrokerKey = $"{ConfigurationLayers.BrokerSection}.inter.broker.listener.name";

    /// <summary>The prefixes before :// that count as no listener name. People copy http:// from a browser.</summary>
    private static readonly string[] Unnamed = ["", "HTTP"];

    private static readonly Dictionary<string, ListenerProtocol> Protocols = new(StringComparer.OrdinalIgnoreCase)
    {
        [ListenerInfo.PlaintextName] = ListenerProtocol.Plaintext,
        ["SSL"] = ListenerProtocol.Ssl,
        ["SASL_PLAINTEXT"] = ListenerProtocol.SaslPlaintext,
        ["SASL_SSL"] = ListenerProtocol.SaslSsl,
    };

    private string InterBroker => layers.Find(InterBrokerKey)?.Text.ToUpperInvariant() ?? ListenerInfo.PlaintextName;

    /// <summary>The listeners of Kafka's controllers. They are not opened: here they would serve clients, often without a login.</summary>
    public static string[] ControllerNames(ConfigurationLayers layers) =>
        ListText.Items(layers.Find($"{ConfigurationLayers.BrokerSection}.controller.listener.names")?.Text.ToUpperInvariant());

    /// <summary>Where to listen, with the address that clients of each listener are told; at least one.</summary>
    /// <param name="nodesNeedCertificates">True with chronik.cluster.tls = require.</param>
    /// <exception cref="ChronikStartException">An address, a name or a protocol is wrong.</exception>
    public IReadOnlyList<Listener> Read(bool nodesNeedCertificates)
    {
        Dictionary<string, ListenerProtocol> protocols = ReadProtocols();
        List<Listener> listeners = [];
        foreach (string text in TextsOf(Key))
        {
            (string name, string address) = Split(text);
            if (ControllerNames(layers).Contains(name))
            {
                layers.Warnings.Add($"the listener {name} is for Kafka's controllers, and is not opened; nodes meet at --akka HOST:PORT");
                continue;
            }

            RefuseProtectedHttp(text, protocols);
            if (!protocols.TryGetValue(name, out ListenerProtocol protocol))
                throw layers.InvalidValue(Key,
                    $"{name} is no protocol; say which one it has, as {ConfigurationLayers.BrokerSection}.{MapName} = "
                    + $"\"{name}:SSL\"");
            if (name != ListenerInfo.PlaintextName && listeners.Exists(other => other.Info.Name == name))
                throw layers.InvalidValue(Key, $"{name} is there twice; give each listener a name of its own");
            ListenerInfo info = new(name, protocol);
            TlsSettings? settings = info.HasTls ? tls.Read(name, $"{Key} = {text}", name == InterBroker) : null;
            listeners.Add(addresses.Listener(Key, address) with { Info = info, Tls = settings });
        }

        if (listeners.Count == 0) throw layers.InvalidValue(Key, "must be a list of HOST:PORT or NAME://HOST:PORT with at least one");
        if (nodesNeedCertificates) ReserveForNodes(listeners);
        return Advertise(listeners.ConvertAll(logins.Read));
    }

    /// <summary>The listener on which brokers forward requests to each other.</summary>
    /// <exception cref="ChronikStartException">It is none of this node's.</exception>
    public string ReadInterBroker(IReadOnlyList<Listener> listeners, bool forwards)
    {
        const string ForwardKey = "chronik.gateway.forward";
        string name = InterBroker;
        Listener? listener = listeners.FirstOrDefault(candidate => candidate.Info.Name == name);
        if (listener is null && layers.Find(InterBrokerKey) is not null)
            throw layers.InvalidValue(InterBrokerKey, $"is none of the names in {Key}");
        if (!forwards) return name;
        if (listener is null) throw layers.InvalidValue(ForwardKey, $"there is no listener {name} in {Key}");
        if (listener.Tls is { Files.TrustStore: null })
            throw layers.InvalidValue(ForwardKey, $"the listener {name} needs ssl.truststore.location, to check brokers");
        return name;
    }

    private static (string Name, string Address) Split(string text)
    {
        int end = text.IndexOf("://", StringComparison.Ordinal);
        if (end < 0) return (ListenerInfo.PlaintextName, text);
        string name = text[..end].ToUpperInvariant();
        string address = text[(end + 3)..].TrimEnd('/');
        return (Unnamed.Contains(name) ? ListenerInfo.PlaintextName : name, address);
    }

    /// <summary>
    /// Makes the inter-broker listener require certificates if clients could use it to avoid the authentication of other listeners. Does so
    /// only if that listener has its own trust store and no ssl.client.auth of its own. The trust store shows that it is for nodes alone; a
    /// listener that shares the clients' settings may have clients without a certificate.
    /// </summary>
    private void ReserveForNodes(List<Listener> listeners)
    {
        int at = listeners.FindIndex(listener => listener.Info.Name == InterBroker);
        if (at < 0 || listeners[at] is not { Tls: { } settings, Info.HasLogin: false } nodes) return;
        bool bypassesAuthentication =
            listeners.Exists(other => other.Info.HasLogin || other.Tls is { Clients: ClientCertificates.Required });
        if (bypassesAuthentication && tls.HasOnlyOwnAuthorities(InterBroker))
            listeners[at] = nodes with { Tls = settings with { Clients = ClientCertificates.Required } };
    }

    /// <summary>Refuses a Kafka listener named HTTP that asks for TLS or SASL: the name is reserved, so it would be PLAINTEXT.</summary>
    private void RefuseProtectedHttp(string listener, Dictionary<string, ListenerProtocol> protocols)
    {
        if (!listener.StartsWith($"{TlsReader.HttpName}://", StringComparison.OrdinalIgnoreCase)) return;
        if (protocols.GetValueOrDefault(TlsReader.HttpName, ListenerProtocol.Plaintext) == ListenerProtocol.Plaintext) return;
        throw layers.InvalidValue(Key, $"{TlsReader.HttpName} names the HTTP port; give the listener another name, here and in {MapName}");
    }

    /// <summary>A list, or a text with commas as Kafka writes it.</summary>
    private IEnumerable<string> TextsOf(string key)
    {
        ConfigurationLayers.Entry entry = layers.Get(key);
        return entry.Value.List is { } items
            ? items.Select(item => item.Text ?? throw layers.InvalidValue(key, "must be a list of HOST:PORT or NAME://HOST:PORT"))
            : entry.Text.Split(',', StringSplitOptions.TrimEntries | StringSplitOptions.RemoveEmptyEntries);
    }

    private Dictionary<string, ListenerProtocol> ReadProtocols()
    {
        const string MapKey = $"{ConfigurationLayers.BrokerSection}.{MapName}";
        Dictionary<string, ListenerProtocol> protocols = new(Protocols, StringComparer.OrdinalIgnoreCase);
        string map = layers.Find(MapKey)?.Text ?? string.Empty;
        foreach (string pair in map.Split(',', StringSplitOptions.TrimEntries | StringSplitOptions.RemoveEmptyEntries))
        {
            if (pair.Split(':') is not [var name, var text] || !Protocols.TryGetValue(text.Trim(), out ListenerProtocol protocol))
                throw layers.InvalidValue(MapKey, $"{pair} is not NAME:PROTOCOL with one of {string.Join(", ", Protocols.Keys)}");
            protocols[name.Trim()] = protocol;
        }

        return protocols;
    }

    private List<Listener> Advertise(List<Listener> listeners)
    {
        HashSet<string> advertised = [];
        foreach (string text in TextsOf(AdvertiseKey))
        {
            (string name, string address) = Split(text);
            if (ControllerNames(layers).Contains(name)) continue;
            (string host, int port) = addresses.HostAndPort(AdvertiseKey, address, portMin: 1);

            // In Kafka, an empty host means "this machine". Here, each client is then told the address that it used.
            if (host.Length == 0 && listeners.Exists(listener => listener.Info.Name == name && listener.Endpoint.Port == port)) continue;
            if (host.Length == 0) throw layers.InvalidValue(AdvertiseKey, "must be HOST:PORT");
            if (AddressReader.IsAny(host))
                throw layers.InvalidValue(AdvertiseKey, $"no client can connect to {host}; name an address of this machine");
            if (!advertised.Add(name)) throw layers.InvalidValue(AdvertiseKey, $"{name} is there twice");
            if (!listeners.Exists(listener => listener.Info.Name == name))
                throw layers.InvalidValue(AdvertiseKey,
                    $"there is no listener {name} in {Key}; write NAME://HOST:PORT with one of its names");
            for (int i = 0; i < listeners.Count; i++)
            {
                if (listeners[i].Info.Name != name) continue;
                listeners[i] = listeners[i] with { Info = listeners[i].Info with { AdvertisedHost = host, AdvertisedPort = port } };
            }
        }

        return listeners;
    }
}
