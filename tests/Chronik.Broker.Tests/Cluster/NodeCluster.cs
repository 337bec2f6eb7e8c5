using Akka.Actor;
using Chronik.Broker.Bootstrap;
using Chronik.Broker.Partitions;
using Chronik.Broker.Tests.Transport;
using Chronik.Broker.Transport;
using Chronik.Metadata;
using Chronik.Model;
using Chronik.Protocol.RecordBatches;
using Chronik.Replication;
using Chronik.Storage;
using Chronik.Storage.Testing;
using Xunit;

namespace Chronik.Broker.Tests.Cluster;

/// <summary>Complete nodes in one process that form a cluster, each with its own actor system and disk.</summary>
internal sealed class NodeCluster : IAsyncDisposable
{
    private readonly Dictionary<Address, NodeFixture> _running = [];
    private readonly Dictionary<int, MemoryDisk> _disks = [];
    private readonly Lock _lock = new();
    private int _sequence;
    private bool _balances;
    private ObjectStoreOptions? _objectStore;

    /// <summary>The expected records of every partition, in order.</summary>
    public List<string> Acknowledged { get; } = [];

    public ChronikNode this[int id] => Get(id)!.Node;

    public IReadOnlyList<ChronikNode> Nodes
    {
        get
        {
            lock (_lock) return [.. _running.Values.Select(running => running.Node)];
        }
    }

    public IEnumerable<MemoryDisk> Disks => Nodes.Select(node => Get(node.Id.Value)!.Disk);

    public MetadataImage Image => Nodes.Select(node => node.Metadata).MaxBy(image => image.Version)!;

    /// <summary>Creates a cluster of nodes 1 to <paramref name="count"/>.</summary>
    public static async Task<NodeCluster> FoundAsync(int count, bool balances = false, ObjectStoreOptions? objectStore = null)
    {
        NodeCluster cluster = new() { _balances = balances, _objectStore = objectStore };
        for (int id = 1; id <= count; id++) cluster.Boot(id, count, seeds: count);
        NodeFixture[] all = [.. cluster._running.Values];
        // Its siblings exist when this actor does.
        foreach (NodeFixture one in all) await one.Node.ActorOfAsync(Props.Create(() => new Idle()), "idle");
        foreach (NodeFixture one in all)
        {
            foreach (NodeFixture other in all.Where(other => other != one)) BootstrapOf(one).Tell(new MemberSeen(AddressOf(other)));
            BootstrapOf(one).Tell(new MemberSeen(AddressOf(one)));
        }

        await cluster.RegisteredAsync([.. Enumerable.Range(1, count)]);
        return cluster;
    }

    /// <summary>Starts a node that joins, on its former disk or an empty one.</summary>
    public async Task JoinAsync(int id, bool isWiped = false)
    {
        if (isWiped) _disks.Remove(id);
        await JoinTogetherAsync(id);
    }

    /// <summary>Starts several nodes on their former disks at the same time.</summary>
    public async Task JoinTogetherAsync(params int[] ids)
    {
        foreach (int id in ids) Begin(id);
        foreach (int id in ids) await StartedAsync(id);
    }

    /// <summary>Starts a node on its former disk, without waiting for it.</summary>
    public void Begin(int id) => Boot(id, 1, seeds: 4);

    private async Task StartedAsync(int id)
    {
        await Eventually.TrueAsync(
            () => this[id].Metadata.Brokers.TryGetValue(new NodeId(id), out BrokerImage? own)
                && own.IsLive && own.Directory == DirectoryOf(id));
        await this[id].Ready.WaitAsync(Eventually.Timeout);
    }

    /// <summary>Kills the node's process; its disk loses all writes that were not synced.</summary>
    public async Task KillAsync(int id)
    {
        NodeFixture killed = Get(id)!;
        lock (_lock) _running.Remove(AddressOf(killed));
        _disks[id] = killed.Disk.Crash();
        foreach (NodeFixture other in _running.Values) BootstrapOf(other).Tell(new AssociationLost(AddressOf(killed)));
        await killed.TerminateAsync();
    }

    /// <summary>Removes a broker as an operator does, and waits until the metadata no longer contains it.</summary>
    public async Task RemoveAsync(int id)
    {
        DrainBroker remove = new(new NodeId(id), IsDraining: true) { ThenRemove = true };
        Assert.Equal(KafkaError.None, (await DoAsync(remove)).Error);
        await this[id].Left.WaitAsync(Eventually.Timeout);
        await KillAsync(id);
        await Eventually.TrueAsync(() => !Image.Brokers.ContainsKey(new NodeId(id)));
    }

    public async Task RegisteredAsync(params int[] ids)
    {
        foreach (ChronikNode node in Nodes)
            await Eventually.TrueAsync(() => ids.All(id => node.Metadata.Brokers.ContainsKey(new NodeId(id))));
    }

    /// <summary>
    /// Sends a command to any node, and repeats it while there is no controller. An earlier try may have succeeded without an answer.
    /// </summary>
    public Task<ItemResult> DoAsync(MetadataCommand command)
    {
        bool isRepeated = false;
        return Eventually.SucceedsAsync(async () =>
        {
            try
            {
                ItemResult result = (await Nodes[0].SubmitAsync(command, TimeSpan.FromSeconds(5))).Single();
                return isRepeated && IsDone(command, result.Error) ? new ItemResult(KafkaError.None, null) : result;
            }
            catch (Exception e) when (e is TimeoutException or Controller.MetadataAppendException)
            {
                isRepeated = true;
                throw new RetryException($"{command} has no result", e);
            }
        });

        static bool IsDone(MetadataCommand command, KafkaError error) => (command, error) is
            (CreateTopics, KafkaError.TopicAlreadyExists)
            or (AlterReassignments, KafkaError.NoReassignmentInProgress)
            or (UnregisterBroker or DrainBroker { ThenRemove: true }, KafkaError.BrokerIdNotRegistered);
    }

    public async Task CreateAsync(params int[] replicas)
    {
        NewTopic topic = new() { Name = "t", Assignments = [new PartitionAssignment(0, Ids(replicas))] };
        Assert.Equal((KafkaError.None, null), Show(await DoAsync(new CreateTopics([topic]))));
    }

    /// <summary>Moves the partition, and waits until it is only on the target nodes.</summary>
    public async Task MoveAsync(params int[] target)
    {
        Assert.Equal((KafkaError.None, null), Show(await DoAsync(new AlterReassignments([new("t", 0, Ids(target))]))));
        await ThereAsync(target);
    }

    public async Task ThereAsync(params int[] target)
    {
        NodeId[] wanted = Ids(target);
        foreach (ChronikNode node in Nodes)
        {
            await Eventually.TrueAsync(
                () => node.Metadata.Topics["t"].Partitions[0] is { IsMoving: false } there && there.Replicas.SequenceEqual(wanted));
            bool isHere = wanted.Contains(node.Id);
            await Eventually.TrueAsync(() => node.Find(new TopicPartition("t", 0)) is not null == isHere);
        }
    }

    /// <summary>Waits until the metadata has these voters, according to its leader.</summary>
    public async Task VotesAsync(params int[] expected)
    {
        string wanted = string.Join(',', expected);
        await Eventually.GetAsync(VotersAsync, voters => voters == wanted, $"the voters are {wanted}");

        // The first command is committed after the joint state, the second after its end.
        for (int i = 0; i < 2; i++) Assert.Equal(KafkaError.None, (await DoAsync(new AllocateProducerIds(1))).Error);

        async Task<string> VotersAsync() =>
            string.Join(',', (await Nodes[0].DescribeMetadataQuorumAsync()).Voters.Select(voter => voter.Node.Value).Order());
    }

    /// <summary>Appends one record like an idempotent producer, and retries until it is acknowledged.</summary>
    public async Task ProduceAsync()
    {
        string value = $"value-{_sequence}";
        Assert.Equal(_sequence, await AppendAsync(ReplicaCluster.Idempotent(_sequence, value)));
        _sequence++;
        Acknowledged.Add(value);
    }

    /// <summary>Retries until the batch is acknowledged, and returns its offset.</summary>
    public async Task<long> AppendAsync(RecordBatchBuilder batch)
    {
        byte[] bytes = batch.Build();
        AppendResult? result = await Eventually.GetAsync(() => TryAppendAsync(bytes), answer => !IsRetriable(answer));
        Assert.Equal(KafkaError.None, result!.Value.Error);
        return result.Value.BaseOffset.Value;

        static bool IsRetriable(AppendResult? answer) => answer is null or
        { Error: KafkaError.NotLeaderOrFollower or KafkaError.NotEnoughReplicas or KafkaError.NotEnoughReplicasAfterAppend };
    }

    /// <summary>Appends records until a task ends.</summary>
    public async Task ProduceDuringAsync(Task work)
    {
        while (!work.IsCompleted) await ProduceAsync();
        await work;
        for (int i = 0; i < 10; i++) await ProduceAsync();
    }

    /// <summary>Waits until a node may vote in the partition, which takes one round of messages after it has all records.</summary>
    public Task RecoveredAsync(int id) =>
        Eventually.TrueAsync(() => this[id].Find(new TopicPartition("t", 0)) is { View.IsRecovering: false });

    /// <summary>Waits until the replicas on these nodes show exactly the acknowledged records.</summary>
    public async Task ShowsAsync(params int[] ids)
    {
        foreach (int id in ids)
        {
            Partition? Here() => this[id].Find(new TopicPartition("t", 0));
            await Eventually.TrueAsync(() => Here()?.View.HighWatermark.Value >= Acknowledged.Count);
            Assert.Equal(Acknowledged, NodeFixture.Values(Here()!));
        }
    }

    public async ValueTask DisposeAsync()
    {
        foreach (NodeFixture running in _running.Values) await running.TerminateAsync();
    }

    public static NodeId[] Ids(params int[] ids) => [.. ids.Select(id => new NodeId(id))];

    private static (KafkaError, string?) Show(ItemResult result) => (result.Error, result.Message);

    private async Task<AppendResult?> TryAppendAsync(byte[] bytes)
    {
        foreach (ChronikNode node in Nodes)
        {
            if (node.Find(new TopicPartition("t", 0)) is { View.IsLeader: true } leader)
                return await leader.AppendAsync(Get(node.Id.Value)!.Buffers, bytes).WaitAsync(Eventually.Timeout);
        }

        return null;
    }

    private static Address AddressOf(NodeFixture node) => BootstrapWorld.AddressOf(7000 + node.Node.Id.Value);

    private static ActorSelection BootstrapOf(NodeFixture node) => node.Actors.ActorSelection("/user/chronik/forming");

    private Guid DirectoryOf(int id) => Get(id)!.Storage.Identity.DirectoryId;

    private NodeFixture? Get(int id)
    {
        lock (_lock) return _running.GetValueOrDefault(BootstrapWorld.AddressOf(7000 + id));
    }

    private void Boot(int id, int expect, int seeds)
    {
        MemoryDisk disk = _disks.TryGetValue(id, out MemoryDisk? left) ? left : new MemoryDisk();
        StorageOptions storage = NodeFixture.DefaultStorage with { AwaitsCluster = true };
        Address address = BootstrapWorld.AddressOf(7000 + id);
        NodeFixture node = new(new NodeId(id), disk, storage, new ChronikNodeOptions
        {
            Endpoints = [new BrokerEndpoint("PLAINTEXT", "localhost", 9000 + id)],
            Balances = _balances,
            ObjectStore = _objectStore,
            Settings = new BrokerSettings { HasObjectStore = _objectStore is not null },
            Cluster = new Broker.ClusterOptions
            {
                BootstrapExpect = expect,
                Self = address,
                Reach = Reach,
                Seeds = [.. Enumerable.Range(1, seeds).Select(other => $"{BootstrapWorld.AddressOf(7000 + other)}")],
                FenceAfter = TimeSpan.FromSeconds(1),
            },
        });
        lock (_lock) _running[address] = node;
    }

    private ICanTell Reach(Address address, string path)
    {
        ActorSystem? system;
        lock (_lock) system = _running.GetValueOrDefault(address)?.Actors;
        if (system is null) return ActorRefs.Nobody;
        ActorSelection there = system.ActorSelection($"/user/{path}");
        return path.StartsWith("chronik/peers/", StringComparison.Ordinal) ? new CopyingLink(there) : there;
    }

    /// <summary>Passes frames on as copies, like a socket.</summary>
    private sealed class CopyingLink(ActorSelection there) : ICanTell
    {
        public void Tell(object message, IActorRef sender) =>
            there.Tell(new PeerFrame(Frames.BytesOf(message)), ActorRefs.NoSender);
    }

    private sealed class Idle : ReceiveActor;
}
