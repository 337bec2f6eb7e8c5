using System.Globalization;
using Chronik.Client;
using Chronik.Server.Configuration;

namespace Chronik.Hosting;

/// <summary>The options of the broker that an application runs.</summary>
public sealed class ChronikHostingOptions
{
    private const string Listeners = "chronik.kafka.listeners";
    private const int DefaultPort = 9092;

    /// <summary>The port for Kafka clients on 127.0.0.1. Null means 9092; 0 chooses a free port.</summary>
    public int? Port { get; set; }

    /// <summary>The folder for all data of the broker. Each broker needs its own.</summary>
    public string Data { get; set; } = "data";

    /// <summary>The address where other brokers of the cluster reach this one, as HOST:PORT; null for a single broker.</summary>
    public string? ClusterAddress { get; set; }

    /// <summary>Brokers of the cluster to join, as HOST:PORT. Use the same list for all brokers.</summary>
    public IList<string> Seeds { get; } = [];

    /// <summary>The broker's id. Each broker of a cluster needs its own.</summary>
    public int NodeId { get; set; } = 1;

    /// <summary>
    /// The name of this application's members in share groups, which the console shows. It need not be unique, and is shortened to 27
    /// characters. Null means the machine's name with the process id.
    /// </summary>
    public string? WorkerName { get; set; }

    /// <summary>Topics that the broker creates at its start if they do not exist, with their number of partitions.</summary>
    public IDictionary<string, int> Topics { get; } = new Dictionary<string, int>();

    /// <summary>
    /// The settings with which some of <see cref="Topics"/> are created, such as cleanup.policy. Existing topics keep theirs.
    /// </summary>
    public IDictionary<string, Dictionary<string, string>> TopicSettings { get; } = new Dictionary<string, Dictionary<string, string>>();

    /// <summary>Further settings, such as <c>chronik.http</c>. docs/reference/configuration.md lists all keys.</summary>
    public IDictionary<string, string> Settings { get; } = new Dictionary<string, string>();

    /// <exception cref="ChronikStartException">Two options contradict each other, or one does not exist.</exception>
    internal ChronikOptions Load()
    {
        WorkerNames.Check(WorkerName);
        if (Settings.ContainsKey("chronik.data")) throw new ChronikStartException($"Set {nameof(Data)} instead of chronik.data.");
        if (Port is < 0 or > ushort.MaxValue)
            throw new ChronikStartException($"{nameof(Port)} = {Port} is not a port: use 0 for a free one, or a number up to 65535.");
        if (Port is not null && Settings.ContainsKey(Listeners))
            throw new ChronikStartException($"{nameof(Port)} and {Listeners} both say where clients connect: leave one of them out.");
        if (ClusterAddress is null && Seeds.Count > 0)
            throw new ChronikStartException($"{nameof(Seeds)} need a {nameof(ClusterAddress)}: where the other brokers reach this one.");
        string port = (Port ?? DefaultPort).ToString(CultureInfo.InvariantCulture);
        return ChronikOptions.Load(
        [
            ("chronik.data", Data),
            (Listeners, $"[\"127.0.0.1:{port}\"]"),
            ("chronik.http", "127.0.0.1:0"),
            ("chronik.node-id", NodeId.ToString(CultureInfo.InvariantCulture)),
            ("chronik.groups.initial-rebalance-delay", "0"), // Actors get their first record at once.
            .. Cluster(),
            .. Settings.Select(setting => (setting.Key, SettingSpelling.ForBroker(setting.Key, setting.Value))),
        ]);
    }

    private IEnumerable<(string Key, string Value)> Cluster()
    {
        if (ClusterAddress is null) yield break;
        int colon = ClusterAddress.LastIndexOf(':');
        if (colon <= 0) throw new ChronikStartException($"{nameof(ClusterAddress)} = {ClusterAddress}: must be HOST:PORT");
        yield return ("chronik.gateway.forward", "true"); // Actors send everything to the broker in their process.
        yield return ("akka.remote.dot-netty.tcp.hostname", ClusterAddress[..colon]);
        yield return ("akka.remote.dot-netty.tcp.port", ClusterAddress[(colon + 1)..]);
        yield return ("akka.cluster.seed-nodes", $"[{string.Join(", ", Seeds.Select(seed => $"\"akka.tcp://chronik@{seed}\""))}]");
    }
}
