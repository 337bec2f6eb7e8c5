using Chronik.EndToEnd.Tests.Clusters.Wire;
using Chronik.Model;

namespace Chronik.EndToEnd.Tests.Clusters.Processes;

/// <summary>A cluster of real processes with their own folders. Disposing of it removes all of them.</summary>
internal sealed class TestCluster : IAsyncDisposable
{
    private readonly string _folder = Directory.CreateTempSubdirectory("chronik-cluster-").FullName;
    private readonly List<NodeProcess> _nodes = [];
    private readonly string[] _extra;
    private readonly List<string> _mounts = [];
    private readonly int _expected;

    /// <summary>Describes a cluster without starting it.</summary>
    /// <param name="nodes">Number of nodes that create the cluster.</param>
    /// <param name="places">The nodes' addresses; null for the loopback interface.</param>
    /// <param name="extra">Additional arguments for every node.</param>
    public TestCluster(int nodes = 3, Func<int, NodePlace>? places = null, params string[] extra)
    {
        _expected = nodes;
        _extra = extra;
        for (int i = 1; i <= nodes; i++) Add(i, places?.Invoke(i) ?? OnLoopback());
        Client = new ClusterClient([.. _nodes.Select(node => node.Kafka)]);
    }

    public IReadOnlyList<NodeProcess> Nodes => _nodes;

    public ClusterClient Client { get; }

    /// <summary>The value for bootstrap.servers.</summary>
    public string Brokers => string.Join(',', _nodes.Select(node => $"{node.Kafka.Host}:{node.Kafka.Port}"));

    /// <summary>Runs a command, and repeats it only if a change of the controller has left its result unknown.</summary>
    public async Task ChangeAsync(params string[] arguments)
    {
        (int code, string output, string error) = await Eventually.GetAsync(
            () => Shell.ResultOfAsync(Shell.Chronik, [.. arguments, "-b", Brokers], input: null, limit: null),
            result => !result.Error.Contains($"({KafkaError.RequestTimedOut})", StringComparison.Ordinal));
        Assert.True(code == 0, $"{string.Join(' ', arguments)}: exit code {code}\n{output}\n{error}");
    }

    public NodeProcess this[NodeId id] => _nodes.Find(node => node.Id == id) ?? throw new ArgumentException($"there is no node {id}");

    /// <summary>Starts a cluster, and waits until it is ready.</summary>
    public static async Task<TestCluster> StartAsync(int nodes = 3, params string[] extra)
    {
        TestCluster cluster = new(nodes, null, extra);
        await cluster.StartAllAsync();
        return cluster;
    }

    /// <summary>Starts all stopped nodes, and waits until all are ready.</summary>
    public async Task StartAllAsync()
    {
        foreach (NodeProcess node in _nodes.Where(node => !node.IsRunning)) node.Start();
        try
        {
            foreach (NodeProcess node in _nodes) await node.ReadyAsync();
        }
        catch (Exception e)
        {
            throw new InvalidOperationException($"the cluster did not start: {e.Message}\n{Story()}", e);
        }
    }

    /// <summary>Adds a node with the first ones as its seed nodes, without starting it.</summary>
    public NodeProcess Add(int id, NodePlace? place = null, string name = "", IReadOnlyList<string>? arguments = null)
    {
        NodeProcess node = new(
            new NodeId(id), place ?? OnLoopback(), Path.Combine(_folder, $"{id}{name}"), () => arguments ?? Arguments());
        Directory.CreateDirectory(Path.GetDirectoryName(node.Data)!);
        _nodes.Add(node);
        return node;
    }

    public NodeProcess AnyNode() => _nodes[Random.Shared.Next(_nodes.Count)];

    /// <summary>Mounts a separate disk for a node's data, before its first start.</summary>
    public async Task MountAsync(NodeProcess node, string size)
    {
        Directory.CreateDirectory(node.Data);
        await Shell.RunAsync("mount", "-t", "tmpfs", "-o", $"size={size}", "tmpfs", node.Data);
        _mounts.Add(node.Data);
    }

    /// <summary>The latest output of all nodes, for a failed test.</summary>
    public string Story() => string.Join(
        '\n', _nodes.Select(node => $"== node {node.Id} at {node.Kafka.Port}\n{string.Join('\n', node.Lines.TakeLast(30))}"));

    public async ValueTask DisposeAsync()
    {
        foreach (NodeProcess node in _nodes) node.Kill();
        foreach (string mount in _mounts) await Shell.RunAsync("umount", mount);
        Directory.Delete(_folder, recursive: true);
    }

    /// <summary>Addresses on the loopback interface, with ports that stay reserved even while the node is stopped.</summary>
    public static NodePlace OnLoopback() => new("127.0.0.1", FreePort.Next(), FreePort.Next(), FreePort.Next(), []);

    private List<string> Arguments()
    {
        List<string> arguments = ["--bootstrap-expect", $"{_expected}"];
        foreach (NodeProcess seed in _nodes.Take(_expected)) arguments.AddRange(["--seed", seed.Akka]);
        arguments.AddRange(_extra);
        return arguments;
    }
}
