using System.Globalization;
using System.Net;
using Akka.Actor;
using Akka.Configuration;
using Chronik.Broker.Partitions;
using Chronik.Broker.Tls;
using Chronik.Broker.Transport;
using Chronik.Gateway;
using Chronik.Gateway.Access;
using Chronik.Groups;
using Chronik.Metadata;
using Chronik.Model;
using Chronik.ObjectStore;
using Chronik.Replication;
using Chronik.Server.Configuration.Hocon;
using Chronik.Server.Endpoints;
using Chronik.Server.Hosting;
using Chronik.Storage;
using Chronik.WebConsole;

namespace Chronik.Server.Configuration;

/// <summary>Reads and checks the value of every key of reference.conf.</summary>
/// <remarks>
/// The methods that read one value, such as <c>Int</c> and <c>Size</c>, take its key and its allowed range. They also keep the value under
/// Kafka's name for the key, so that DescribeConfigs can show it.
/// </remarks>
internal sealed class OptionsReader(ConfigurationLayers layers)
{
    private const int KiB = 1 << 10;
    private const int MiB = 1 << 20;
    private const int ClusterRebalanceDelayMs = 3_000;
    private const string DefaultAkkaPort = "2552";
    private const string RegistryKey = "chronik.registry";

    private readonly AddressReader _addresses = new(layers);

    // Kafka's names for settings that have their own key here. DescribeConfigs shows them with that key's value.
    private readonly Dictionary<string, string> _kafkaValues = new(StringComparer.Ordinal);

    private bool HasRegistry => Text(RegistryKey).Length > 0;

    public ChronikOptions Read()
    {
        BrokerKeysReader broker = new(layers);
        List<BrokerKey> all = broker.Read();
        int node = Int("chronik.node-id", 0, int.MaxValue);
        string data = KeepForKafka("chronik.data", DataFolder.Read(layers));
        string rack = Text("chronik.rack");
        string dataCenter = Text("chronik.datacenter");
        ListenerKeys keys = new(all);
        TlsReader tls = new(keys, layers.Warnings);
        BearerReader bearer = new(keys);
        LoginReader logins = new(keys, bearer, layers.Warnings);
        AccessSettings access = new AccessReader(layers).Read();
        ListenersReader reader = new(layers, _addresses, tls, logins);
        IReadOnlyList<Listener> listeners = Listeners(reader);
        bool forwards = Switch("chronik.gateway.forward");
        string interBroker = reader.ReadInterBroker(listeners, forwards);
        ListenerInfo? plain = listeners.Select(listener => listener.Info).FirstOrDefault(info => info.Name == ListenerInfo.PlaintextName);
        ClusterSettings? cluster = WithTls(Cluster(), tls, interBroker);
        ObjectStoreSettings? store = ObjectStore();
        ChronikOptions options = new()
        {
            NodeId = new NodeId(node),
            Data = data,
            Kafka = listeners,
            Http = Http("chronik.http", tls, logins),
            Registry = HasRegistry ? Http(RegistryKey, tls, logins) : null,
            HttpHosts = HttpHosts(),
            InsecureEndpoints = InsecureEndpoints(),
            Searches = new SearchLimits(
                Int(SearchLimits.AtOnceKey, 1, 1000), Size(SearchLimits.BytesKey, MiB), Duration(SearchLimits.TimeKey)),
            AdminPasswordFile = FileOf(FirstAdmin.Key),
            LogLevel = LevelOfLog(),
            LogsJson = LogsJson(),
            Gateway = new GatewaySettings
            {
                AdvertisedHost = plain?.AdvertisedHost,
                AdvertisedPort = plain?.AdvertisedPort,
                InterBrokerListener = interBroker,
                InterBrokerLogin = listeners.FirstOrDefault(listener => listener.Info.Name == interBroker) is { } nodes
                    ? logins.ReadForNodes(nodes, forwards, access)
                    : null,
                Mechanisms = [.. listeners.SelectMany(listener => listener.Info.Login?.Mechanisms ?? []).Distinct()],
                Rack = rack.Length > 0 ? rack : null,
                DataCenter = dataCenter.Length > 0 ? dataCenter : null,
                FollowerReads = FollowerReads(),
                Forward = forwards,
                Access = access,
                Tokens = logins.ReadTokens(),
                ClientMetrics = new ClientMetricsReader(layers).Read(),
                Limits = Gateway(),
                Connections = new ConnectionsReader(layers).Read(listeners, interBroker),
            },
            Storage = Storage(data) with { AwaitsCluster = cluster is not null },
            Partitions = new PartitionLimits
            {
                PartitionInflightBytes = Size("chronik.limits.partition-inflight-bytes", MiB),
                PartitionProducers = Int("chronik.limits.partition-producers", 1, int.MaxValue),
                ProducerMemory = Size(PartitionLimits.ProducerMemoryKey, 0),
                ShareMemory = Size(ShareLimits.MemoryKey, 0),
                ScheduleMemory = Size(ScheduleMemory.Key, 0),
                KeyIndexMemory = Size(KeyMemory.Key, 0),
                ReadIndexTimeout = Duration("chronik.follower-read.read-index-timeout"),
                ProducerExpiration = Duration("chronik.producer-expiration"),
                RetentionCheckInterval = Duration("chronik.retention-check-interval"),
                SnapshotRate = Size("chronik.snapshot.rate", 0),
                CompactionMemory = Size("chronik.compaction.memory", MiB),
                CompactionRate = Size("chronik.compaction.rate", 0),
            },
            Groups = Groups(isAlone: cluster is null),
            Broker = Broker(store is not null, broker.Check(all, [TlsReader.HttpName, .. listeners.Select(port => port.Info.Name)])),
            ObjectStore = store,
            Cluster = cluster,
            Balances = Switch("chronik.balancer.enabled"),
            ElectionTimeout = Duration("chronik.raft.election-timeout"),
            Akka = layers.Akka,
            BearerKeys = bearer.KeySets,
        };
        new IneffectiveKeys(layers, options).Warn(all, keys.Unused);
        return options with
        {
            Warnings = layers.Warnings.Lines,
            Partitions = options.Partitions with
            {
                ReplicaLagMax = BrokerConfigs.OwnDuration(options.Broker, BrokerConfigs.ReplicaLagTimeMaxMs),
            },
        };
    }

    private string? FileOf(string key)
    {
        string file = Text(key);
        try
        {
            return file.Length == 0 ? null : UserPath.Full(file);
        }
        catch (Exception e) when (e is FormatException or ArgumentException or PathTooLongException)
        {
            throw new ChronikStartException($"{key} = {file}: {e.Message}", e);
        }
    }

    private string DataDirectory(string data)
    {
        try
        {
            return UserPath.Full(data);
        }
        catch (Exception e) when (e is FormatException or ArgumentException or PathTooLongException)
        {
            throw Wrong("chronik.data", e.Message);
        }
    }

    private StorageOptions Storage(string data)
    {
        const string ReserveKey = "chronik.storage.reserve-bytes";
        const string QueueKey = "chronik.storage.wal-queue-bytes";
        StorageOptions options = new()
        {
            DataDirectory = DataDirectory(data),
            ReserveBytes = Size(ReserveKey, 0),
            CheckpointBytes = Size("chronik.snapshot.threshold", MiB),
            WalQueueBytes = Size(QueueKey, 64 * KiB),
            WalMaxBytes = Size("chronik.storage.wal-max-bytes", 2 * MiB),
            DirectBytes = Size("chronik.storage.direct-bytes", 0),
            DirectQueueBytes = Size("chronik.storage.direct-queue-bytes", 0),
        };
        return options.ReserveBytes >= options.WalQueueBytes
            ? options
            : throw Wrong(ReserveKey, $"must not be below {QueueKey} = {options.WalQueueBytes}, which may still have to be written when "
                + "produce is refused");
    }

    /// <summary>Null for a single node: the user gave neither an address for other nodes nor a node to join.</summary>
    private ClusterSettings? Cluster()
    {
        const string ExpectKey = "chronik.cluster.bootstrap-expect";
        Config akka = layers.Akka;
        int expect = Int(ExpectKey, 0, 1000);
        string host = akka.HasPath(ClusterSettings.HostKey) ? akka.GetString(ClusterSettings.HostKey) : string.Empty;
        IList<string> seeds = akka.HasPath(ClusterSettings.SeedsKey) ? akka.GetStringList(ClusterSettings.SeedsKey) : [];
        DiscoverySettings? discovery = Discovery(expect, seeds.Count > 0);
        if (host.Length == 0)
        {
            if (seeds.Count == 0 && expect <= 1 && discovery is null) return null;
            string reason = ExpectKey;
            if (seeds.Count > 0) reason = ClusterSettings.SeedsKey;
            else if (discovery is not null) reason = $"{DiscoverySettings.NameKey} = {discovery.Name}";
            throw new ChronikStartException(
                $"{reason} says that there are other nodes, "
                + $"but not where they reach this one: --akka HOST:PORT, or {ClusterSettings.HostKey} and .port, is needed too");
        }

        string port = akka.HasPath(ClusterSettings.PortKey) ? akka.GetString(ClusterSettings.PortKey) : DefaultAkkaPort;
        const string Key = "akka.remote.dot-netty.tcp";
        if (!ushort.TryParse(port, NumberStyles.None, CultureInfo.InvariantCulture, out ushort number))
        {
            throw new ChronikStartException($"{Key} = {host}:{port}: must be HOST:PORT with a port from 0 to 65535");
        }

        foreach (string seed in seeds)
        {
            if (!Akka.Actor.Address.TryParse(seed, out Address? address)
                || address.System != ClusterSettings.SystemName || address.Port is null)
            {
                throw new ChronikStartException(
                    $"{ClusterSettings.SeedsKey} names {seed}, which is not akka.tcp://{ClusterSettings.SystemName}@HOST:PORT");
            }
        }

        return new ClusterSettings
        {
            Listener = new Listener(new IPEndPoint(AddressReader.AddressOf(Key, $"{host}:{port}", host), number), Key, $"{host}:{port}"),
            Seeds = [.. seeds],
            BootstrapExpect = expect > 0 ? expect : Math.Max(1, seeds.Count),
            Discovery = discovery,
        };
    }

    private ClusterSettings? WithTls(ClusterSettings? cluster, TlsReader tls, string interBroker)
    {
        PeerTlsMode mode = ClusterTls();
        if (cluster is null || mode == PeerTlsMode.Off) return cluster;
        if (FileOf(ClusterSecret.Key) is { } file)
        {
            _ = NodeCertificates.ReadSecrets(file); // Finds a mistake before the node starts.
            return cluster with { TlsMode = mode, SecretFile = file };
        }

        TlsSettings settings = tls.ReadForNodes(interBroker, $"{ClusterSettings.TlsKey} = {Text(ClusterSettings.TlsKey)}");
        return cluster with { TlsMode = mode, Listener = cluster.Listener with { Tls = settings } };
    }

    private PeerTlsMode ClusterTls()
    {
        if (layers.Akka.GetBoolean(ClusterSettings.SslKey))
            throw new ChronikStartException(
                $"{ClusterSettings.SslKey} has no effect: set {ClusterSettings.TlsKey} (docs/operate/security.md)");
        return Text(ClusterSettings.TlsKey) switch
        {
            "" => Text(ClusterSecret.Key).Length > 0 ? PeerTlsMode.Require : PeerTlsMode.Off,
            "off" => PeerTlsMode.Off,
            "accept" => PeerTlsMode.Accept,
            "send" => PeerTlsMode.Send,
            "require" => PeerTlsMode.Require,
            _ => throw Wrong(ClusterSettings.TlsKey, "must be off, accept, send or require"),
        };
    }

    private DiscoverySettings? Discovery(int expect, bool hasSeeds)
    {
        string name = Text(DiscoverySettings.NameKey);
        string text = Text(DiscoverySettings.ServerKey);
        IPEndPoint? server = null;
        if (text.Length > 0)
        {
            (string host, int port) = _addresses.HostAndPort(DiscoverySettings.ServerKey, text, portMin: 1);
            if (host == "localhost") server = new IPEndPoint(IPAddress.Loopback, port);
            else if (IPAddress.TryParse(host, out IPAddress? address)) server = new IPEndPoint(address, port);
            else throw Wrong(DiscoverySettings.ServerKey, "must be the IP address and port of a DNS server, such as 127.0.0.1:53");
        }

        if (name.Length == 0) return null;
        if (!DiscoverySettings.IsName(name))
            throw Wrong(DiscoverySettings.NameKey, "must be the name of SRV records, such as _chronik._tcp.kafka.example");

        // DNS may not know all nodes yet, so their number must be configured.
        int least = hasSeeds ? 1 : 2;
        return expect >= least
            ? new DiscoverySettings(name.TrimEnd('.'), server)
            : throw Wrong(
                DiscoverySettings.NameKey,
                $"needs chronik.cluster.bootstrap-expect, the number of nodes that create the cluster, at least {least}");
    }

    private GatewayLimits Gateway() => new()
    {
        MaxConnections = Int("chronik.gateway.max-connections", 1, int.MaxValue),
        MaxRequestBytes = (int)Size("chronik.gateway.max-request-bytes", KiB, int.MaxValue - MiB),
        MaxRequestMemory = Size("chronik.gateway.max-request-memory", MiB),
        MaxInFlightBytesPerConnection = (int)Size("chronik.gateway.max-in-flight-bytes-per-connection", KiB, int.MaxValue),
        MaxInFlightRequestsPerConnection = Int("chronik.gateway.max-in-flight-requests-per-connection", 1, int.MaxValue),
        MaxIdle = Duration("chronik.gateway.max-idle"),
        MaxFetchBytes = (int)Size("chronik.gateway.max-fetch-bytes", KiB, int.MaxValue),
        FollowerFetchWait = Duration("chronik.follower-read.max-wait"),
        FetchSessions = Int("chronik.gateway.fetch-sessions", 0, int.MaxValue),
        AdminTimeout = Duration("chronik.gateway.admin-timeout"),
    };

    private FollowerReadPolicy FollowerReads()
    {
        const string Key = "chronik.follower-read.policy";
        FollowerReadPolicy policy = Text(Key) switch
        {
            "safe" => FollowerReadPolicy.Safe,
            "unsafe" => FollowerReadPolicy.Unsafe,
            "none" => FollowerReadPolicy.None,
            _ => throw Wrong(Key, "must be safe, unsafe or none"),
        };
        return Switch("chronik.follower-read.enabled") ? policy : FollowerReadPolicy.None;
    }

    private GroupLimits Groups(bool isAlone)
    {
        const string RetentionKey = "chronik.groups.offsets-retention";
        GroupLimits limits = new()
        {
            InitialRebalanceDelayMs = InitialRebalanceDelay(isAlone),
            SessionTimeoutMinMs = Milliseconds("chronik.groups.session-timeout-min"),
            SessionTimeoutMaxMs = Milliseconds("chronik.groups.session-timeout-max"),
            GroupSizeMax = Int("chronik.groups.max-size", 1, int.MaxValue),
            Memory = new GroupMemory(Size(GroupMemory.Key, MiB)),
            OffsetsRetentionMs = (long)Duration(RetentionKey, TimeSpan.FromDays(36_500)).TotalMilliseconds,
        };
        _ = KeepForKafka(RetentionKey, Math.Max(1, limits.OffsetsRetentionMs / 60_000)); // Kafka counts this one in minutes.
        return limits.SessionTimeoutMinMs <= limits.SessionTimeoutMaxMs
            ? limits
            : throw Wrong("chronik.groups.session-timeout-min", "must not be above chronik.groups.session-timeout-max");
    }

    private int InitialRebalanceDelay(bool isAlone)
    {
        const string Key = "chronik.groups.initial-rebalance-delay";
        return layers.Get(Key).Text == "auto" ? KeepForKafka(Key, isAlone ? 0 : ClusterRebalanceDelayMs) : Milliseconds(Key);
    }

    private ObjectStoreSettings? ObjectStore()
    {
        const string StoreKey = "chronik.remote.store";
        string store = Text(StoreKey);
        ObjectStoreSettings settings = new(store, Duration("chronik.remote.upload-interval"), Size("chronik.remote.cache", 0))
        {
            KeepDeleted = DurationOrZero("chronik.remote.keep-deleted", TimeSpan.FromDays(3650)),
            Transfers = Int("chronik.remote.transfers", 1, 1_024),
            TransferBytes = Size("chronik.remote.transfer-memory", 0),
            FlushTimeout = DurationOrZero("chronik.remote.flush-timeout", TimeSpan.FromDays(24)),
            MaxPointDelay = Duration("chronik.remote.max-point-delay", TimeSpan.FromDays(3650)),
        };
        if (store.Length > 0 && StoreLocation.Refusal(store) is { } refusal) throw Wrong(StoreKey, refusal);
        return store.Length > 0 ? settings : null;
    }

    private BrokerSettings Broker(bool hasObjectStore, Dictionary<string, string> configured) => new(_kafkaValues.Concat(configured))
    {
        HasObjectStore = hasObjectStore,
        HasRegistry = HasRegistry,
        SchemaMemory = Size(Schemas.SchemaMemory.Key, 0),
        OffsetMemory = Size(GroupLimits.OffsetMemoryKey, 0),
        TransactionMemory = Size(Transactions.TransactionLimits.MemoryKey, 0),
        MaxPartitionsPerBroker = Int("chronik.limits.partitions-per-broker", 1, int.MaxValue),
    };

    private IReadOnlyList<Listener> Listeners(ListenersReader reader)
    {
        IReadOnlyList<Listener> listeners = reader.Read(ClusterTls() == PeerTlsMode.Require);
        _kafkaValues["listeners"] = string.Join(',', listeners.Select(listener => $"{listener.Info.Name}://{listener.Text}"));
        IEnumerable<string> advertised = listeners.Select(listener => listener.Info).Where(info => info.AdvertisedHost is not null)
            .Select(info => $"{info.Name}://{HostPortOf(info)}").Distinct();
        if (advertised.Any()) _kafkaValues["advertised.listeners"] = string.Join(',', advertised);
        return listeners;
    }

    private static string HostPortOf(ListenerInfo info) => info.AdvertisedHost!.Contains(':', StringComparison.Ordinal)
        ? $"[{info.AdvertisedHost}]:{info.AdvertisedPort}"
        : $"{info.AdvertisedHost}:{info.AdvertisedPort}";

    private Listener Http(string key, TlsReader tls, LoginReader logins)
    {
        string text = layers.Get(key).Text;
        bool hasTls = text.StartsWith(AddressReader.HttpsScheme, StringComparison.OrdinalIgnoreCase);
        Listener listener = _addresses.Listener(key, text);
        return !hasTls ? listener : logins.Read(listener with
        {
            Info = new ListenerInfo(TlsReader.HttpName, ListenerProtocol.Ssl),
            Tls = tls.Read(TlsReader.HttpName, $"{key} = {text}"),
        });
    }

    private List<string> HttpHosts()
    {
        const string Key = "chronik.http-hosts";
        List<HoconValue> list = layers.Get(Key).Value.List ?? throw Wrong(Key, "must be a list of names, [\"NAME\"]");
        List<string?> names = [.. list.Select(name => name.Text)];
        return names.TrueForAll(name => Uri.CheckHostName(name) != UriHostNameType.Unknown)
            ? [.. names.Select(name => name!)]
            : throw Wrong(Key, "must be a list of names without http:// and without port");
    }

    private List<string> InsecureEndpoints()
    {
        const string Key = NodeEndpoints.InsecureKey;
        const string Form = "must be a list of names, such as [PLAINTEXT, nodes]";
        return [.. (layers.Get(Key).Value.List ?? throw Wrong(Key, Form)).Select(name => name.Text ?? throw Wrong(Key, Form))];
    }

    private LogLevel LevelOfLog()
    {
        const string Key = "chronik.log.level";
        return Text(Key).ToLowerInvariant() switch
        {
            "error" => LogLevel.Error,
            "warning" => LogLevel.Warning,
            "info" => LogLevel.Information,
            "debug" => LogLevel.Debug,
            _ => throw Wrong(Key, "must be error, warning, info or debug"),
        };
    }

    private bool LogsJson()
    {
        const string Key = "chronik.log.format";
        return Text(Key) switch
        {
            "json" => true,
            "text" => false,
            _ => throw Wrong(Key, "must be text or json"),
        };
    }

    private string Text(string key) => KeepForKafka(key, layers.Get(key).Value.Text ?? throw Wrong(key, "must be a text"));

    private bool Switch(string key) => layers.Get(key).Text.ToLowerInvariant() switch
    {
        "true" or "on" or "yes" => true,
        "false" or "off" or "no" => false,
        _ => throw Wrong(key, "must be true or false"),
    };

    private int Int(string key, int min, int max)
    {
        string text = layers.Get(key).Text;
        if (!int.TryParse(text, NumberStyles.AllowLeadingSign, CultureInfo.InvariantCulture, out int value) || value < min || value > max)
        {
            throw Wrong(key, max == int.MaxValue ? $"must be a whole number from {min}" : $"must be a whole number from {min} to {max}");
        }

        return KeepForKafka(key, value);
    }

    private long Size(string key, long min, long max = long.MaxValue)
    {
        long? value = HoconUnits.Size(layers.Get(key).Text);
        string most = max == long.MaxValue ? string.Empty : $" and at most {max}";
        return value >= min && value <= max
            ? KeepForKafka(key, value.Value)
            : throw Wrong(key, $"must be a size such as 64 MiB, at least {min}{most} bytes");
    }

    private TimeSpan Duration(string key) => Duration(key, TimeSpan.FromDays(24));

    private TimeSpan Duration(string key, TimeSpan most)
    {
        if (HoconUnits.Duration(layers.Get(key).Text) is not { } value || value <= TimeSpan.Zero || value > most)
            throw Wrong(key, $"must be a duration such as 500 ms, 10 s or 5 m, longer than nothing and at most {most.TotalDays:0} days");
        _ = KeepForKafka(key, (long)value.TotalMilliseconds);
        return value;
    }

    private TimeSpan DurationOrZero(string key, TimeSpan most) =>
        HoconUnits.Duration(layers.Get(key).Text) is { } value && value >= TimeSpan.Zero && value <= most
            ? value
            : throw Wrong(key, $"must be a duration such as 0, 10 s or 7 d, and at most {most.TotalDays:0} days");

    private int Milliseconds(string key) =>
        layers.Get(key).Text.Trim() is "0" or "0s" or "0 s" or "0 ms" ? KeepForKafka(key, 0) : (int)Duration(key).TotalMilliseconds;

    /// <summary>Keeps a value under Kafka's names for its key, for DescribeConfigs. Returns the value.</summary>
    private T KeepForKafka<T>(string key, T value)
    {
        foreach (string name in KafkaAliases.NamesOf(key)) _kafkaValues[name] = string.Create(CultureInfo.InvariantCulture, $"{value}");
        return value;
    }

    private ChronikStartException Wrong(string key, string what) => layers.InvalidValue(key, what);
}
