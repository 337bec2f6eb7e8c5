using Chronik.Server.Configuration;

namespace Chronik.Testing;

/// <summary>
/// A cluster of several Kafka brokers in the process of a test. Stores everything in memory. Nodes have the numbers 1, 2, 3 and so on. A
/// test can kill a node and start it again. Thread-safe, but nodes are killed and started one at a time.
/// </summary>
public sealed class ChronikCluster : IAsyncDisposable
{
    private static readonly TimeSpan OperationTimeout = TimeSpan.FromSeconds(60);

    private readonly TestClock _clock = new();
    private readonly AnswerFaults _faults = new();
    private readonly SemaphoreSlim _changing = new(1);
    private readonly TestCertificates? _certificates;
    private readonly TestNode[] _nodes;

    private ChronikCluster(int nodes, ChronikBrokerOptions options)
    {
        _certificates = options.Tls ? new TestCertificates() : null;
        _nodes = [.. Enumerable.Range(1, nodes).Select(id => new TestNode(id, options, _certificates, _clock, _faults))];
    }

    /// <summary>The addresses of all nodes for Kafka clients (bootstrap.servers), including nodes that are not running.</summary>
    public string BootstrapServers => string.Join(',', _nodes.Select(node => node.Endpoint));

    /// <summary>The addresses of the schema registry on all nodes (schema.registry.url), separated by commas.</summary>
    /// <exception cref="InvalidOperationException"><see cref="ChronikBrokerOptions.SchemaRegistry"/> is not set.</exception>
    public string SchemaRegistryUrl => string.Join(',', _nodes.Select(node => node.RegistryUrl));

    /// <inheritdoc cref="ChronikBroker.CaPem"/>
    public string CaPem => TestCertificates.Require(_certificates).AuthorityPem;

    /// <summary>
    /// Starts a cluster. The task completes when all nodes serve clients. New topics get three replicas, or fewer if there are fewer nodes.
    /// </summary>
    /// <param name="nodes">The number of nodes. Use an odd number, because writes need a majority of the nodes.</param>
    /// <param name="configure">Changes the options of all nodes.</param>
    /// <exception cref="ChronikStartException">A node cannot start. The message says what to change.</exception>
    public static async Task<ChronikCluster> StartAsync(int nodes = 3, Action<ChronikBrokerOptions>? configure = null)
    {
        ArgumentOutOfRangeException.ThrowIfLessThan(nodes, 1);
        ChronikBrokerOptions options = new();
        configure?.Invoke(options);
        if (options.Port != 0)
        {
            throw new ChronikStartException(
                $"{nameof(options.Port)} = {options.Port} is one port, and each node of a cluster needs its own: leave it at 0, and read "
                + $"{nameof(BootstrapServers)}.");
        }

        ChronikCluster cluster = new(nodes, options);
        try
        {
            foreach (TestNode node in cluster._nodes) await cluster.StartNodeAsync(node).ConfigureAwait(false);
            await Task.WhenAll(cluster._nodes.Select(node => node.ReadyAsync(OperationTimeout))).ConfigureAwait(false);
            await cluster.WaitForBrokersAsync(nodes).ConfigureAwait(false);
            return cluster;
        }
        catch
        {
            await cluster.DisposeAsync().ConfigureAwait(false);
            throw;
        }
    }

    /// <inheritdoc cref="ChronikBroker.CreateClientCertificate"/>
    public ClientCertificate CreateClientCertificate(string name) => TestCertificates.IssueToClient(_certificates, name);

    /// <summary>Creates a topic. Clients can use it as soon as the task completes.</summary>
    /// <param name="name">The name of the topic.</param>
    /// <param name="partitions">The number of partitions.</param>
    /// <param name="settings">Kafka's settings for the topic, such as ("min.insync.replicas", "2").</param>
    /// <exception cref="InvalidOperationException">The topic exists already, or a value is wrong. The message says why.</exception>
    public Task CreateTopicAsync(string name, int partitions = 1, params IReadOnlyCollection<(string Key, string Value)> settings) =>
        Running.First().CreateTopicAsync(name, partitions, settings, OperationTimeout);

    /// <inheritdoc cref="ChronikBroker.ConfigureGroupAsync"/>
    public async Task ConfigureGroupAsync(string group, params IReadOnlyCollection<(string Key, string Value)> settings)
    {
        await GroupSettings.ChangeAsync(_nodes, group, settings, OperationTimeout).ConfigureAwait(false);

        // A member that starts next may ask any node.
        await UntilAsync(() => GroupSettings.AreSameOn(_nodes, group), $"not all nodes got the settings of {group}").ConfigureAwait(false);
    }

    /// <summary>Writes a record with acks=all, and waits for the answer.</summary>
    /// <param name="topic">An existing topic.</param>
    /// <param name="key">The record's key; null for none.</param>
    /// <param name="value">The record's value.</param>
    /// <param name="partition">The partition to write to.</param>
    /// <returns>The record's offset.</returns>
    /// <exception cref="InvalidOperationException">The cluster has refused the record. The message says why.</exception>
    public async Task<long> ProduceAsync(string topic, string? key, string value, int partition = 0)
    {
        TestNode leader = Find(await LeaderOfAsync(topic, partition).ConfigureAwait(false));
        return await Sender.SendAsync(leader, topic, partition, key, value).ConfigureAwait(false);
    }

    /// <inheritdoc cref="ChronikBroker.ReadAsync"/>
    public Task<IReadOnlyList<BrokerRecord>> ReadAsync(string topic, int atLeast = 0, TimeSpan? timeout = null) =>
        new TopicReader(_nodes, topic, atLeast).ReadAsync(timeout);

    /// <summary>Returns the node that leads a partition. Waits if there is an election.</summary>
    /// <param name="topic">An existing topic.</param>
    /// <param name="partition">One of its partitions.</param>
    public async Task<int> LeaderOfAsync(string topic, int partition = 0)
    {
        int leader = 0;
        await UntilAsync(
            () =>
            {
                leader = Running.FirstOrDefault(node => node.Leads(topic, partition))?.Id ?? 0;
                return leader > 0;
            },
            $"{topic}-{partition} has no leader: does it exist, and does a majority of the nodes run?").ConfigureAwait(false);
        return leader;
    }

    /// <summary>The requests that a node has received from clients, in the order of their answers; at most the last 10,000.</summary>
    /// <param name="node">The number of the node, which need not be running.</param>
    public IReadOnlyList<BrokerRequest> RequestsOf(int node) => Find(node).Requests.All;

    /// <summary>
    /// Kills a node. It does not transfer its leaderships, so the other nodes elect new leaders. Acknowledged records are on its disk, and
    /// on those of other nodes.
    /// </summary>
    /// <param name="node">The number of the node.</param>
    /// <exception cref="InvalidOperationException">The node is not running.</exception>
    public async Task LoseNodeAsync(int node)
    {
        TestNode lost = Find(node);
        await _changing.WaitAsync().ConfigureAwait(false);
        try
        {
            if (!lost.IsRunning) throw new InvalidOperationException($"Node {node} is lost already: bring it back first.");
            await lost.LoseAsync().ConfigureAwait(false);
        }
        finally
        {
            _changing.Release();
        }
    }

    /// <summary>
    /// Starts a killed node again, with the same port and disk. The task completes when the node serves clients. While most nodes are still
    /// lost, it cannot, so the task completes once the node has started.
    /// </summary>
    /// <param name="node">The number of the node.</param>
    /// <exception cref="InvalidOperationException">The node is running.</exception>
    public async Task BringBackAsync(int node)
    {
        TestNode back = Find(node);
        await _changing.WaitAsync().ConfigureAwait(false);
        try
        {
            if (back.IsRunning) throw new InvalidOperationException($"Node {node} runs: only a node that was lost can be brought back.");
            await StartNodeAsync(back).ConfigureAwait(false);
            if (Running.Count() <= _nodes.Length / 2) return;
            await Task.WhenAll(Running.Select(one => one.ReadyAsync(OperationTimeout))).ConfigureAwait(false);
            await WaitForBrokersAsync(Running.Count()).ConfigureAwait(false);
        }
        finally
        {
            _changing.Release();
        }
    }

    /// <summary>
    /// Cuts the network between two nodes. Clients still reach both. If one of the nodes is killed and started again, it reaches all nodes.
    /// </summary>
    /// <param name="node">The number of a running node.</param>
    /// <param name="other">The number of another running node.</param>
    public void CutLink(int node, int other) => SetLink(node, other, isBroken: true);

    /// <summary>Restores the network between two nodes. They may need some seconds to reconnect.</summary>
    /// <param name="node">The number of a running node.</param>
    /// <param name="other">The number of another running node.</param>
    public void MendLink(int node, int other) => SetLink(node, other, isBroken: false);

    /// <inheritdoc cref="ChronikBroker.DropNextAnswer"/>
    public void DropNextAnswer(string api) => _faults.DropNext(api);

    /// <summary>Slows down the disk of a node.</summary>
    /// <param name="node">The number of the node.</param>
    /// <param name="time">How long each write takes; zero for the normal speed.</param>
    public void SlowDisk(int node, TimeSpan time) => Find(node).SlowDisk(time);

    /// <summary>Makes the disk of a node fail. The node cannot store anything until it is killed and started again.</summary>
    /// <param name="node">The number of the node.</param>
    public void FailDisk(int node) => Find(node).FailDisk();

    /// <inheritdoc cref="ChronikBroker.AdvanceTime"/>
    public void AdvanceTime(TimeSpan time)
    {
        _clock.Advance(time);
        foreach (TestNode node in Running) node.OnClockAdvanced();
    }

    /// <summary>Stops all nodes, and deletes their data. Dispose of your Kafka clients first.</summary>
    public async ValueTask DisposeAsync()
    {
        await _changing.WaitAsync().ConfigureAwait(false);
        try
        {
            await Task.WhenAll(Running.Select(node => node.StopAsync())).ConfigureAwait(false);
            _certificates?.Dispose();
        }
        finally
        {
            _changing.Release();
        }
    }

    private IEnumerable<TestNode> Running => _nodes.Where(node => node.IsRunning);

    private void SetLink(int node, int other, bool isBroken)
    {
        if (node == other) throw new ArgumentException($"Node {node} has no link to itself.", nameof(other));
        Find(node).SetLink(Find(other), isBroken);
        Find(other).SetLink(Find(node), isBroken);
    }

    private TestNode Find(int node) => node >= 1 && node <= _nodes.Length
        ? _nodes[node - 1]
        : throw new ArgumentOutOfRangeException(nameof(node), node, $"The nodes are 1 to {_nodes.Length}.");

    private Task StartNodeAsync(TestNode node)
    {
        string seeds = string.Join(
            ", ", Running.Select(other => $"\"akka.tcp://{ClusterSettings.SystemName}@127.0.0.1:{other.Host.AkkaPort}\""));
        return node.StartAsync(
            ("chronik.cluster.bootstrap-expect", $"{_nodes.Length}"),
            ("akka.remote.dot-netty.tcp.hostname", "127.0.0.1"),
            ("akka.remote.dot-netty.tcp.port", "0"),
            ("akka.cluster.seed-nodes", $"[{seeds}]"));
    }

    private Task WaitForBrokersAsync(int live) => UntilAsync(
        () => Running.All(node => node.Host.Node is { Controller.IsSome: true } known && known.Metadata.LiveCount >= live),
        "the nodes did not find each other");

    private static async Task UntilAsync(Func<bool> condition, string timeoutMessage)
    {
        long began = TimeProvider.System.GetTimestamp();
        while (!condition())
        {
            if (TimeProvider.System.GetElapsedTime(began) > OperationTimeout) throw new TimeoutException(timeoutMessage);
            await Task.Delay(5).ConfigureAwait(false);
        }
    }
}
