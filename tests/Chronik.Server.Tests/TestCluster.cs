using Chronik.Broker;
using Chronik.Broker.Controller;
using Chronik.Broker.Partitions;
using Chronik.Metadata;
using Chronik.Model;
using Chronik.Server.Configuration;
using Chronik.Server.Hosting;
using Chronik.Storage;

namespace Chronik.Server.Tests;

/// <summary>Starts brokers in this process: one alone, or nodes that reach each other over loopback, like processes.</summary>
internal sealed class TestCluster : IAsyncDisposable
{
    private const int Alone = -1; // Stands for the broker without a cluster, whose id only its settings tell.
    private const string Seeds = "akka.cluster.seed-nodes";
    private const string AkkaPort = "akka.remote.dot-netty.tcp.port";

    private readonly string _folder = Directory.CreateTempSubdirectory("chronik-nodes-").FullName;
    private readonly List<(int Id, ChronikHost Host)> _hosts = [];

    /// <summary>True when the nodes have the first one as their seed node.</summary>
    public bool NamesSeeds { get; init; } = true;

    /// <summary>Gives each node its disk; null for real ones.</summary>
    public Func<int, IDisk>? Disks { get; init; }

    /// <summary>Gives each node its machine's clock; null for the real one.</summary>
    public Func<int, TimeProvider>? Clocks { get; init; }

    /// <summary>Changes each node's options in ways that no setting can.</summary>
    public Func<ChronikOptions, ChronikOptions> Adjust { get; init; } = options => options;

    /// <summary>For tests that place partitions unevenly: the balancer would move them, or their leaders, after a few seconds.</summary>
    public static (string Key, string Value) NoBalancer => ("chronik.balancer.enabled", "false");

    public ChronikHost this[int id] => _hosts.Find(node => node.Id == id).Host;

    public IReadOnlyList<ChronikHost> Hosts => [.. _hosts.Select(node => node.Host)];

    /// <summary>Starts nodes, and waits until each is ready and knows all others.</summary>
    public static async Task<TestCluster> StartAsync(int nodes, params (string Key, string Value)[] more)
    {
        TestCluster cluster = new();
        try
        {
            for (int id = 1; id <= nodes; id++) await cluster.BeginAsync(id, nodes, more: more);
            foreach (ChronikHost host in cluster.Hosts) await host.Ready.WaitAsync(Eventually.Timeout);
            await Eventually.TrueAsync(
                () => cluster.Hosts.All(host => host.Node!.Metadata.LiveCount == nodes && host.Node.Controller.IsSome));
            return cluster;
        }
        catch
        {
            await cluster.DisposeAsync();
            throw;
        }
    }

    /// <summary>Starts or restarts a node, without waiting until it is ready. Its seed node is the oldest one.</summary>
    public async Task<ChronikHost> BeginAsync(
        int id, int expect, TextWriter? progress = null, string? folder = null, params (string Key, string Value)[] more)
    {
        List<(string Key, string Value)> values =
        [
            ("chronik.node-id", $"{id}"),
            ("chronik.cluster.bootstrap-expect", $"{expect}"),
            ("chronik.broker.offsets.topic.num.partitions", "4"),
            ("akka.remote.dot-netty.tcp.hostname", "127.0.0.1"),
            (AkkaPort, $"{FreePort.Next()}"), // Tests restart nodes on their former ports.
            .. more,
        ];
        if (NamesSeeds && _hosts is [var seed, ..] && !more.Any(one => one.Key == Seeds))
            values.Add(SeedAt(seed.Host.AkkaPort));
        HostParts parts = Disks is null ? new() : new() { Disk = Disks(id) };
        if (Clocks is not null) parts = parts with { Time = HostParts.CreateClusterClock(Clocks(id)) };
        return await LaunchAsync(id, folder ?? $"{id}", values, progress, parts);
    }

    /// <summary>Starts or restarts a broker without the settings of a cluster, and waits until it is ready.</summary>
    public async Task<ChronikHost> StartAloneAsync(
        IEnumerable<(string Key, string Value)> settings, TextWriter? progress = null, HostParts? parts = null)
    {
        ChronikHost host = await BeginAloneAsync(settings, progress, parts);
        await host.Ready.WaitAsync(Eventually.Timeout);
        return host;
    }

    /// <summary>As <see cref="StartAloneAsync"/>, without waiting until the broker is ready.</summary>
    public async Task<ChronikHost> BeginAloneAsync(
        IEnumerable<(string Key, string Value)> settings, TextWriter? progress = null, HostParts? parts = null)
    {
        if (_hosts.Exists(node => node.Id == Alone)) await StopAsync(Alone);
        return await LaunchAsync(Alone, "data", settings, progress, parts ?? new HostParts());
    }

    /// <summary>The setting with one seed node.</summary>
    public static (string Key, string Value) SeedAt(int? akkaPort) => (Seeds, $"[\"akka.tcp://chronik@127.0.0.1:{akkaPort}\"]");

    /// <summary>The setting of the port for other nodes.</summary>
    public static (string Key, string Value) AkkaAt(int? port) => (AkkaPort, $"{port}");

    /// <summary>The controller, once all nodes name the same one.</summary>
    public static async Task<ChronikHost> ControllerAsync(IReadOnlyList<ChronikHost> hosts)
    {
        NodeId controller = NodeId.None;
        await Eventually.TrueAsync(() =>
        {
            controller = hosts[0].Node!.Controller;
            return controller.IsSome && hosts.All(host => host.Node!.Controller == controller);
        });
        return hosts.Single(host => host.Node!.Id == controller);
    }

    /// <summary>The node that leads a topic's first partition, once there is one.</summary>
    public async Task<ChronikHost> LeaderAsync(string topic)
    {
        ChronikHost? leader = null;
        await Eventually.TrueAsync(() => (leader = Hosts.FirstOrDefault(Leads)) is not null);
        return leader!;

        bool Leads(ChronikHost host) => host.Node!.Find(new TopicPartition(topic, 0)) is { View.IsLeader: true };
    }

    /// <summary>Cuts the links between a node and all others, or restores them.</summary>
    public void CutOff(ChronikHost node, bool isBroken = true)
    {
        foreach (ChronikHost other in Hosts.Where(other => other != node)) SetLink(node, other, isBroken);
    }

    /// <summary>Cuts the link between two nodes, or restores it.</summary>
    public static void SetLink(ChronikHost one, ChronikHost other, bool isBroken)
    {
        Set(one, other);
        Set(other, one);

        void Set(ChronikHost from, ChronikHost to)
        {
            string address = $"127.0.0.1:{to.AkkaPort}";
            if (isBroken) from.BrokenLinks.Break(address);
            else from.BrokenLinks.Mend(address);
        }
    }

    /// <summary>
    /// Creates a topic. If the controller is lost meanwhile, the request fails and is repeated, as clients do. The topic may exist by then.
    /// </summary>
    public static async Task CreateTopicAsync(
        IBrokerNode node, string name, int partitions, short replicas, params IReadOnlyList<KeyValuePair<string, string?>> configs)
    {
        NewTopic topic = new() { Name = name, PartitionCount = partitions, ReplicationFactor = replicas, Configs = configs };
        await ApplyAsync(node, new CreateTopics([topic]), KafkaError.TopicAlreadyExists);
        await Eventually.TrueAsync(() => node.Metadata.Topics.ContainsKey(name));
    }

    /// <summary>Carries out a command that may be repeated, and repeats it while it has no result, as clients do.</summary>
    public static async Task ApplyAsync(IBrokerNode node, MetadataCommand command, KafkaError errorIfDone = KafkaError.None)
    {
        int attempts = 0;
        IReadOnlyList<ItemResult>? results = await Eventually.GetAsync(AttemptAsync, answer => answer is not null, $"{command} is done");

        // An earlier attempt may have succeeded without an answer.
        if (attempts > 1 && results!.All(result => result.Error == errorIfDone)) return;
        Assert.All(results!, result => Assert.Equal((KafkaError.None, null), (result.Error, result.Message)));

        Task<IReadOnlyList<ItemResult>?> AttemptAsync()
        {
            attempts++;
            return SubmitAsync(node, command);
        }
    }

    /// <summary>Waits until the node would know its present metadata after a restart.</summary>
    public static Task CheckpointMetadataAsync(ChronikHost host)
    {
        Partition metadata = host.Node!.Find(PartitionId.Metadata.Topic, PartitionId.Metadata.Partition)!;
        long known = metadata.View.HighWatermark.Value;
        metadata.Replica.Tell(StartCheckpoint.Instance, sender: null);
        return Eventually.TrueAsync(() => metadata.View.Log.DurableTo >= known);
    }

    /// <summary>The result of a command; null where clients would retry.</summary>
    public static async Task<IReadOnlyList<ItemResult>?> SubmitAsync(IBrokerNode node, MetadataCommand command)
    {
        try
        {
            return await node.SubmitAsync(command, Eventually.Timeout);
        }
        catch (Exception e) when (e is TimeoutException or MetadataAppendException)
        {
            return null;
        }
    }

    /// <summary>Stops a node, and keeps its disk.</summary>
    public async Task StopAsync(int id)
    {
        ChronikHost host = this[id];
        _hosts.Remove((id, host));
        await host.StopAsync();
    }

    public string FolderOf(int id) => Path.Combine(_folder, $"{id}");

    public async ValueTask DisposeAsync()
    {
        foreach (ChronikHost host in Hosts) await host.StopAsync();
        Directory.Delete(_folder, recursive: true);
    }

    private async Task<ChronikHost> LaunchAsync(
        int id, string folder, IEnumerable<(string Key, string Value)> settings, TextWriter? progress, HostParts parts)
    {
        List<(string Key, string Value)> values =
        [
            ("chronik.data", Path.Combine(_folder, folder)),
            ("chronik.kafka.listeners", "[\"127.0.0.1:0\"]"),
            ("chronik.http", "127.0.0.1:0"),
            ("chronik.storage.reserve-bytes", "64 MiB"),
            .. settings,
        ];
        ChronikHost host = await ChronikHost.StartAsync(Adjust(ChronikOptions.Load(values)), progress ?? TextWriter.Null, parts);
        _hosts.Add((id, host));
        return host;
    }
}
