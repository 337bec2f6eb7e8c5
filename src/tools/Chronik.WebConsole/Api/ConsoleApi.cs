using Chronik.Broker;
using Chronik.Client;

namespace Chronik.WebConsole;

/// <summary>The parts that all requests of the API share. A node creates them for its first request.</summary>
internal sealed class ConsoleApi
{
    public ConsoleApi(ConsoleHost host, ClusterView view)
    {
        Host = host;
        View = view;
        Searches = new SearchSlots(host.SearchLimits);
        Tunnels = new Tunnels(host);
        Lags = new LagWatches(this, host.Ended);
        Failures = new FailureWatches(this);
        AllLogs = new(() => ClusterLogs.CollectAsync(host.Node, topics: null), TimeSpan.FromSeconds(1));
        Traffic = new(() => ClusterTraffic.CollectAsync(host.Node), TimeSpan.FromSeconds(1));
    }

    public ConsoleHost Host { get; }

    public ChronikNode Node => Host.Node;

    public ClusterView View { get; }

    public SearchSlots Searches { get; }

    public Tunnels Tunnels { get; }

    public FailureWatches Failures { get; }

    public LagWatches Lags { get; }

    /// <summary>The figures of all partitions, for lists that are sorted by them.</summary>
    public CachedValue<Dictionary<string, LogFigures?[]>> AllLogs { get; }

    public CachedValue<ClusterTraffic> Traffic { get; }

    /// <summary>A Kafka client with the permissions of a user.</summary>
    public KafkaCluster Connect(Security.Client caller, TimeSpan timeout, CancellationToken stop) =>
        new(new ConsoleConnector(Host, caller), timeout, stop);
}
