using System.Collections.Concurrent;
using Akka.Actor;
using Akka.Configuration;
using Chronik.Broker.Bootstrap;
using Chronik.Broker.Liveness;
using Chronik.Broker.Partitions;
using Chronik.Broker.Transport;
using Chronik.Metadata;
using Chronik.Model;
using Chronik.Replication;
using Chronik.Storage;
using Chronik.Storage.Testing;

namespace Chronik.Broker.Tests;

/// <summary>Several nodes in one actor system that find each other, each with its own disk.</summary>
internal sealed class BootstrapWorld : IAsyncDisposable
{
    private readonly ActorSystem _system = ActorSystem.Create("forming", ConfigurationFactory.ParseString("akka.loglevel = ERROR"));
    private readonly ConcurrentDictionary<Address, BootstrapNode> _running = new();
    private readonly Random _random;
    private int _actors;

    public BootstrapWorld(int seed = 0) => _random = new Random(seed);

    /// <summary>The share of messages between nodes that are lost.</summary>
    public double Loss { get; init; }

    /// <summary>After this silence, a node counts as lost. For nodes started from now on.</summary>
    public TimeSpan SilenceTimeout { get; set; } = TimeSpan.FromMilliseconds(300);

    /// <summary>True if every cluster counts as having a controller.</summary>
    public bool HaveControllers { get; set; }

    /// <summary>The ids of the brokers that the metadata on each disk list. For nodes started from now on.</summary>
    public int[] StoredBrokers { get; set; } = [];

    public int[] Standbys { get; set; } = [];

    public static Address AddressOf(int port) => new("akka.tcp", "chronik", "127.0.0.1", port);

    /// <summary>Starts a node, maybe on an earlier disk. It knows no other node at first.</summary>
    public BootstrapNode Start(
        int id, int expect = 3, MemoryDisk? disk = null, int? port = null, ProtocolVersions? protocol = null, bool alone = false,
        bool discovers = false, params int[] seeds)
    {
        BootstrapNode node = new(disk ?? new MemoryDisk(), new NodeId(id), AddressOf(port ?? 7000 + id), alone);
        NodeContext context = new(
            new NodeId(id), node.Storage, new BufferPool(), TimeProvider.System, node.Ticker, new PartitionLimits(), node.Meters, node.Hub)
        {
            StandsAlone = false,
        };
        ClusterBootstrapSetup setup = new(
            context, node.Address, Guid.NewGuid(), expect, Reach, node.Others, node.Progress.Enqueue,
            HasMembership: false, reason => node.Refused.TrySetResult(reason))
        {
            Seeds = [.. seeds.Select(AddressOf)],
            Discovers = discovers,
            Protocol = protocol ?? ProtocolVersions.Current,
            GreetInterval = TimeSpan.FromMilliseconds(20),
            SilenceTimeout = SilenceTimeout,
            Stored = new ClusterMembers(KafkaOffset.Unknown, [.. StoredBrokers.Select(MemberOf)]),
            LastLive = [.. StoredBrokers.DefaultIfEmpty(id).Except(Standbys).Select(broker => new NodeId(broker))],
            IsLed = () => HaveControllers,
        };
        IActorRef partitions = _system.ActorOf(Props.Create(() => new Sink(node)));
        node.Bootstrap = _system.ActorOf(Props.Create(() => new BootstrapActor(setup, partitions)), $"bootstrap-{++_actors}");
        _running[node.Address] = node;
        return node;
    }

    /// <summary>Tells each node about all others, as Akka.Cluster does.</summary>
    public void Introduce(params BootstrapNode[] nodes)
    {
        foreach (BootstrapNode node in nodes)
        {
            foreach (BootstrapNode other in nodes.Where(other => other != node)) node.Bootstrap.Tell(new MemberSeen(other.Address));
            node.Bootstrap.Tell(new MemberSeen(node.Address));
        }
    }

    /// <summary>Stops a node. The others are told that it is unreachable or gone, or nothing.</summary>
    public async Task StopAsync(BootstrapNode node, bool isGone = false, bool isNoticed = true)
    {
        _running.TryRemove(KeyValuePair.Create(node.Address, node));
        await node.Bootstrap.GracefulStop(Eventually.Timeout);
        node.Dispose();
        foreach (BootstrapNode other in _running.Values.Where(_ => isNoticed))
        {
            other.Bootstrap.Tell(new AssociationLost(node.Address));
            other.Bootstrap.Tell(new MemberUnreachable(node.Address));
            if (isGone) other.Bootstrap.Tell(new MemberGone(node.Address));
        }
    }

    public static Task FormedAsync(params BootstrapNode[] nodes) =>
        Eventually.TrueAsync(() => nodes.All(node => node.Storage.Identity.IsFormed && node.Assigned is not null));

    public async ValueTask DisposeAsync()
    {
        await _system.Terminate().WaitAsync(Eventually.Timeout);
        foreach (BootstrapNode node in _running.Values) node.Dispose();
    }

    private static ClusterMember MemberOf(int id) => new(new NodeId(id), Guid.Empty, $"{AddressOf(7000 + id)}");

    private ICanTell Reach(Address address, string path)
    {
        bool isLost;
        lock (_random) isLost = _random.NextDouble() < Loss;
        if (isLost || path != "chronik/forming") return ActorRefs.Nobody;
        return _running.TryGetValue(address, out BootstrapNode? node) ? node.Bootstrap : ActorRefs.Nobody;
    }

    private sealed class Sink : ReceiveActor
    {
        public Sink(BootstrapNode node) => Receive<AssignReplicas>(assign => node.Assigned = assign.Replicas.Single());
    }
}

internal sealed class BootstrapNode : IDisposable
{
    private volatile ReplicaAssigned? _assigned;

    public BootstrapNode(MemoryDisk disk, NodeId id, Address address, bool alone)
    {
        Disk = disk;
        Address = address;
        StorageOptions options = new() { DataDirectory = "/data", WalFileBytes = 1 << 20, AwaitsCluster = !alone };
        Storage = NodeStorage.Open(options, id, null, disk, new BufferPool(), TimeProvider.System);
        Hub = new PeerHub(id, Storage.Identity.DirectoryId, TimeProvider.System, new BufferPool(), new PeerOptions());
        Ticker = new Ticker(TimeProvider.System, new LivenessOptions(TimeSpan.FromSeconds(10)));
        Meters = new PartitionMeters(new NodeMeters(), NodeId.None, new LocalPartitions());
    }

    public MemoryDisk Disk { get; }

    public Address Address { get; }

    public NodeStorage Storage { get; }

    public PeerHub Hub { get; }

    public Ticker Ticker { get; }

    public PartitionMeters Meters { get; }

    public PeerRegistry Others { get; } = new();

    public ConcurrentQueue<string> Progress { get; } = new();

    public TaskCompletionSource<string> Refused { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);

    public IActorRef Bootstrap { get; set; } = ActorRefs.Nobody;

    /// <summary>The assignment of the metadata's replica to /partitions.</summary>
    public ReplicaAssigned? Assigned
    {
        get => _assigned;
        set => _assigned = value;
    }

    public string ClusterId => Storage.Identity.ClusterId;

    public int[] Founders => [.. Storage.Identity.MetadataVoters.Select(voter => voter.Id.Value)];

    public void Dispose()
    {
        Hub.Dispose();
        Ticker.Dispose();
        Meters.Dispose();
        Storage.Dispose();
    }
}
