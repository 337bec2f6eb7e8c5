using Chronik.Broker;
using Chronik.Clients;
using Chronik.Security;
using Chronik.Server.Configuration;
using Chronik.Server.Page;

namespace Chronik.Server.Api;

/// <summary>The parts that all requests of the API share. A node creates them for its first request.</summary>
internal sealed class ConsoleApi
{
    private readonly ChronikHost _host;

    public ConsoleApi(ChronikHost host, ChronikNode node, ClusterPage page, ChronikOptions options)
    {
        (_host, Node, Page, Options) = (host, node, page, options);
        Searches = new SearchSlots(options.Searches);
        Relays = new Relays(host);
        Lags = new LagWatches(this, host.Ended);
        AllLogs = new(() => ClusterLogs.CollectAsync(node, null), TimeSpan.FromSeconds(1));
    }

    public ChronikNode Node { get; }

    public ClusterPage Page { get; }

    public ChronikOptions Options { get; }

    public SearchSlots Searches { get; }

    public Relays Relays { get; }

    public LagWatches Lags { get; }

    /// <summary>The figures of all partitions, for lists that are sorted by them.</summary>
    public Recent<Dictionary<string, LogFigures?[]>> AllLogs { get; }

    /// <summary>A Kafka client with the rights of a user.</summary>
    public KafkaCluster Connect(Client caller, TimeSpan patience, CancellationToken stop) =>
        new(new NodeDialer(_host, Node, caller), patience, stop);
}
