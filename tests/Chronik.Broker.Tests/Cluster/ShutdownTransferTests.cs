using System.Collections.Immutable;
using Akka.Actor;
using Chronik.Broker.Leadership;
using Chronik.Broker.Partitions;
using Chronik.Broker.Transport;
using Chronik.Metadata;
using Chronik.Model;
using Chronik.Replication;
using Xunit;

namespace Chronik.Broker.Tests.Cluster;

/// <summary>Nodes that stop and return: the new leaders, and the answers to producers meanwhile.</summary>
public sealed class ShutdownTransferTests
{
    private static readonly NodeId One = new(1);
    private static readonly NodeId Two = new(2);
    private static readonly NodeId Three = new(3);

    /// <summary>Slow ticks, so that replicas start elections only when told to.</summary>
    private static readonly ClusterOptions Slow = new() { TickInterval = TimeSpan.FromMilliseconds(500) };

    [Fact]
    public async Task A_stopping_node_transfers_all_leaderships()
    {
        await using World world = await World.StartAsync(LongTimeouts, options: Slow);
        List<PartitionId> groups = [world.Cluster.Group];
        for (int i = 1; i <= 30; i++) groups.Add(await world.Cluster.AddPartitionAsync(i, world.Cluster.Ids[i % 3]));
        await world.LedAsync(groups);
        List<PartitionId> led = groups.FindAll(partitionId => world.Leads(One, partitionId));
        Assert.NotEmpty(led);

        TransferReport report = await world.TransferAllAsync(One);
        Assert.Equal((led.Count, 0), (report.Moved, report.Kept.Count));
        Assert.All(groups, group => Assert.False(world.Leads(One, group)));
        // The stopping node can tell clients the new leader.
        Assert.All(led, group => Assert.NotEqual(One, world.LeaderAsSeenBy(One, group)));
        await Eventually.TrueAsync(() => world.Cluster[Two].Hub.IsStopping(One) && world.Cluster[Three].Hub.IsStopping(One));
        Assert.Equal(report, await world.TransferAllAsync(One));

        await world.Cluster.KillAsync(One);
        await Eventually.TrueAsync(() => !world.Cluster[Two].Hub.IsStopping(One));
        await Eventually.TrueAsync(() => led.TrueForAll(partitionId => world.Leads(Two, partitionId) || world.Leads(Three, partitionId)));
    }

    [Fact]
    public async Task Appends_during_a_transfer_succeed_or_learn_the_new_leader()
    {
        await using World world = await World.StartAsync(options: Slow);
        ReplicaCluster cluster = world.Cluster;
        int appended = 0;
        for (int round = 0; round < 20; round++)
        {
            Partition old = await cluster.LeaderAsync();
            List<Task<AppendResult>> answers = [];
            for (int i = 0; i < 20; i++)
            {
                answers.Add(cluster.Begin(old, ReplicaCluster.Batch($"{round}-{i}").Build()));
                if (i == 10) old.Replica.Tell(new TransferLeadership(NodeId.None), ActorRefs.NoSender);
                await Task.Yield();
            }

            AppendResult[] results = await Task.WhenAll(answers).WaitAsync(Eventually.Timeout);
            foreach (AppendResult result in results)
            {
                if (result.Error == KafkaError.None) appended++;
                else Assert.Equal(KafkaError.NotLeaderOrFollower, result.Error);
            }

            // Earlier appends were accepted. Refused ones were answered when the new leader was known.
            Assert.All(results[..10], result => Assert.Equal(KafkaError.None, result.Error));
            NodeId leader = old.View.Leader;
            if (Array.Exists(results, result => result.Error != KafkaError.None))
                Assert.True(leader.IsSome && leader != cluster.NodeOf(old));
            await Eventually.TrueAsync(() => !old.PublishedView.IsLeader);
        }

        foreach (NodeId id in cluster.Ids) await Eventually.TrueAsync(() => cluster.At(id).View.HighWatermark.Value == appended);
    }

    [Fact]
    public async Task Leadership_transfers_work_despite_lost_messages()
    {
        int seed = Random.Shared.Next();
        await using World world = await World.StartAsync();
        ReplicaCluster cluster = world.Cluster;
        List<string> values = [];
        await cluster.ProduceAllAsync(values, 10);
        Random random = new(seed);
        foreach (NodeId from in cluster.Ids)
            foreach (NodeId to in cluster.Ids)
                cluster.Link(from, to).Damage = Lose;
        try
        {
            for (int round = 0; round < 3; round++)
            {
                NodeId leads = cluster.NodeOf(await cluster.LeaderAsync());
                await world.MoveAsync(leads, NodeId.None);
                await cluster.ProduceAllAsync(values, 3);
            }
        }
        catch (Exception e)
        {
            throw new InvalidOperationException($"seed {seed}", e);
        }

        foreach (NodeId from in cluster.Ids)
            foreach (NodeId to in cluster.Ids)
                cluster.Link(from, to).Damage = null;
        await cluster.AllShowAsync(values);

        void Lose(byte[] frame)
        {
            bool isLost;
            lock (random) isLost = random.NextDouble() < 0.15;
            if (isLost) frame[^1] ^= 1; // The checksum shows the damage, and the frame is dropped.
        }
    }

    [Fact]
    [Trait("Tier", "2")]
    [Trait("Systems", "All")]
    public async Task A_stop_waits_for_a_replica_to_be_in_sync_but_not_forever()
    {
        // Slow ticks, so that the leader does not step down if the others answer late on a busy machine.
        await using World world = await World.StartAsync(
            setup => setup with { TransferTime = TimeSpan.FromSeconds(6) },
            options: new ClusterOptions { TickInterval = TimeSpan.FromMilliseconds(150) });
        ReplicaCluster cluster = world.Cluster;
        List<string> values = [];
        await cluster.ProduceAllAsync(values, 5);
        Partition leader = await cluster.LeaderAsync();
        NodeId leads = cluster.NodeOf(leader);
        NodeId[] others = [.. cluster.Ids.Where(id => id != leads)];
        await cluster.KillAsync(others[0]);
        cluster.Link(leads, others[1]).Hold();
        Task<AppendResult> append = cluster.Begin(leader, ReplicaCluster.Idempotent(5, "late").Build());
        await Eventually.TrueAsync(() => leader.View.LogEndOffset.Value == 6 || append.IsCompleted);

        Task<TransferReport> stop = world.TransferAllAsync(leads);
        await Eventually.TrueAsync(() => cluster.Link(leads, others[1]).Frames > 0);
        cluster.Link(leads, others[1]).LetGo();
        TransferReport report = await stop;
        AppendResult result = await append.WaitAsync(Eventually.Timeout);
        if (report.Moved == 1) Assert.Equal(KafkaError.None, result.Error); // The old leader has acknowledged its earlier records itself.
        else if (result.Error != KafkaError.None) await cluster.ProduceAsync(ReplicaCluster.Idempotent(5, "late"));
        await Eventually.TrueAsync(() => cluster.At(others[1]).View.HighWatermark.Value == 6);
    }

    [Fact]
    public async Task Partitions_that_no_other_node_can_lead_are_reported()
    {
        await using World world = await World.StartAsync(
            setup => setup with { TransferTime = Eventually.Timeout * 2 }, options: Slow);
        ReplicaCluster cluster = world.Cluster;
        await cluster.ProduceAsync("a");
        NodeId leads = cluster.NodeOf(await cluster.LeaderAsync());
        NodeId[] others = [.. cluster.Ids.Where(id => id != leads)];
        await cluster.KillAsync(others[0]);
        world.Peers(leads).OnNodeStopping(others[1]);
        TransferReport report = await world.TransferAllAsync(leads); // The stop does not wait for another node to start.
        Assert.Equal(0, report.Moved);
        Assert.StartsWith("t-0: no other running node", Assert.Single(report.Kept), StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_single_node_transfers_no_leadership()
    {
        await using World world = await World.StartAsync(nodes: 1);
        await world.Cluster.ProduceAsync("a");
        TransferReport report = await world.TransferAllAsync(One);
        Assert.Equal((0, 0), (report.Moved, report.Kept.Count));
    }

    [Fact]
    public async Task Two_of_three_nodes_may_stop_at_the_same_time()
    {
        // Neither node waits for the other until its time limit.
        await using World world = await World.StartAsync(setup => setup with { TransferTime = Eventually.Timeout * 2 });
        ReplicaCluster cluster = world.Cluster;
        List<PartitionId> groups = [cluster.Group];
        for (int i = 1; i <= 9; i++) groups.Add(await cluster.AddPartitionAsync(i, cluster.Ids[i % 3]));
        await world.LedAsync(groups);
        List<string> values = [];
        await cluster.ProduceAllAsync(values, 5);
        Task<TransferReport> one = world.TransferAllAsync(One);
        Task<TransferReport> two = world.TransferAllAsync(Two);
        TransferReport[] reports = await Task.WhenAll(one, two);
        await world.LedAsync(groups); // The leader may be one of the two, if the other one transferred its partitions late.
        await cluster.KillAsync(One);
        await cluster.KillAsync(Two);
        await cluster.RestartAsync(One);
        await cluster.ProduceAllAsync(values, 5);
        await cluster.RestartAsync(Two);
        await cluster.AllShowAsync(values);
    }

    [Fact]
    [Trait("Tier", "2")]
    [Trait("Systems", "All")]
    public async Task A_successor_continues_the_snapshots_of_a_stopping_node()
    {
        await using World world = await World.StartAsync(LongTimeouts, options: Slow);
        ReplicaCluster cluster = world.Cluster;
        List<string> values = [];
        await cluster.ProduceAllAsync(values, 5);
        NodeId leads = cluster.NodeOf(await cluster.LeaderAsync());
        NodeId behind = cluster.Ids.Last(id => id != leads);
        await cluster.KillAsync(behind);
        await cluster.ProduceAllAsync(values, 60, bytes: 30_000);
        await cluster.CheckpointAsync();
        Partition filled = await cluster.RestartAsync(behind);
        await Eventually.TrueAsync(() => filled.View.HighWatermark.Value > 0);
        TransferReport report = await world.TransferAllAsync(leads);
        Assert.Equal((1, 0), (report.Moved, report.Kept.Count));
        await cluster.KillAsync(leads);
        await cluster.ProduceAllAsync(values, 1);
        await cluster.AllShowAsync(values);
    }

    [Fact]
    public async Task Leadership_returns_to_a_stable_preferred_replica()
    {
        await using World world = await World.StartAsync(Quick);
        ReplicaCluster cluster = world.Cluster;
        List<PartitionId> groups = [cluster.Group];
        for (int i = 1; i <= 9; i++) groups.Add(await cluster.AddPartitionAsync(i, cluster.Ids[i % 3]));
        await world.LedAsync(groups);
        world.Publish(groups.Count, i => cluster.Ids[i % 3]);
        await Eventually.TrueAsync(() => Enumerable.Range(0, groups.Count).All(i => world.Leads(cluster.Ids[i % 3], groups[i])));

        await world.MoveAsync(One, Two);
        await Eventually.TrueAsync(() => world.Leads(One, cluster.Group));
    }

    [Fact]
    [Trait("Tier", "2")]
    [Trait("Systems", "All")]
    public async Task A_preferred_replica_leads_again_although_its_node_lags_in_another_partition()
    {
        ClusterOptions hasty = Slow with { Limits = new PartitionLimits { ReplicaLagMax = TimeSpan.FromSeconds(1) } };
        await using World world = await World.StartAsync(Quick, options: hasty);
        ReplicaCluster cluster = world.Cluster;
        await cluster.ProduceAsync("a");
        NodeId leads = cluster.NodeOf(await cluster.LeaderAsync());
        PartitionId other = await cluster.AddPartitionAsync(1, leads);
        await world.LedAsync([other]);
        leads = cluster.Ids.First(id => world.Leads(id, other));
        if (!world.Leads(leads, cluster.Group)) await world.MoveAsync(cluster.NodeOf(await cluster.LeaderAsync()), leads);
        NodeId preferred = cluster.Ids.First(id => id != leads);
        cluster[preferred].Tell(new UnassignReplicas([cluster.Group], AreElsewhere: true));
        await Eventually.TrueAsync(() => cluster[preferred].Find(cluster.Group) is null);
        await cluster.ProduceAsync("b");
        await Eventually.TrueAsync(() => !cluster.At(leads).PublishedView.Isr.Contains(preferred));

        world.Publish(2, _ => preferred);
        await Eventually.TrueAsync(() => world.Leads(preferred, other));
        Assert.True(world.Leads(leads, cluster.Group));
    }

    [Fact]
    [Trait("Tier", "2")]
    [Trait("Systems", "All")]
    public async Task A_damaged_preferred_replica_does_not_lead_again()
    {
        // Several of these ticks fit into the time that a replica may lag.
        ClusterOptions hasty = new()
        {
            TickInterval = TimeSpan.FromMilliseconds(250),
            Limits = new PartitionLimits { ReplicaLagMax = TimeSpan.FromSeconds(1) },
        };
        await using World world = await World.StartAsync(Quick, options: hasty);
        ReplicaCluster cluster = world.Cluster;
        await cluster.ProduceAsync("a");
        NodeId leads = cluster.NodeOf(await cluster.LeaderAsync());
        world.Publish(1, _ => leads);
        cluster.At(leads).ReportDamage("by a test");

        // Logged after another replica has led for a while.
        await Eventually.TrueAsync(() => cluster[leads].Lines.Any(line => line.Contains("so it stays", StringComparison.Ordinal)));
        Assert.False(world.Leads(leads, cluster.Group));
    }

    [Fact]
    public async Task A_refused_leadership_transfer_names_the_reason()
    {
        await using World world = await World.StartAsync(options: Slow);
        ReplicaCluster cluster = world.Cluster;
        await cluster.ProduceAsync("a");
        NodeId leads = cluster.NodeOf(await cluster.LeaderAsync());
        NodeId[] others = [.. cluster.Ids.Where(id => id != leads)];
        Assert.Equal(KafkaError.NotLeaderOrFollower, (await world.TryMoveAsync(others[0], others[1])).Error);
        Assert.Equal(KafkaError.ElectionNotNeeded, (await world.TryMoveAsync(leads, leads)).Error);
        Assert.Equal(KafkaError.PreferredLeaderNotAvailable, (await world.TryMoveAsync(leads, new NodeId(9))).Error);
        world.Peers(leads).OnNodeStopping(others[0]);
        ItemResult refused = await world.TryMoveAsync(leads, others[0]);
        Assert.Equal(KafkaError.PreferredLeaderNotAvailable, refused.Error);
        Assert.Equal($"node {others[0]} is not in sync, or about to stop", refused.Message);
        await world.MoveAsync(leads, NodeId.None);
        await Eventually.TrueAsync(() => world.Leads(others[1], cluster.Group));
    }

    /// <summary>Time limits for slow ticks on a busy machine.</summary>
    private static LeadershipsSetup LongTimeouts(LeadershipsSetup setup) => setup with
    {
        ElectionTimeout = Slow.TickInterval * 10,
        TransferTime = Eventually.Timeout / 2,
    };

    private static LeadershipsSetup Quick(LeadershipsSetup setup) => setup with
    {
        InSyncTime = TimeSpan.FromMilliseconds(50),
        SteadyTime = TimeSpan.FromMilliseconds(50),
        CheckInterval = TimeSpan.FromMilliseconds(20),
    };

    /// <summary>Nodes with one /leaderships actor each.</summary>
    private sealed class World(ReplicaCluster cluster, Func<LeadershipsSetup, LeadershipsSetup> configure) : IAsyncDisposable
    {
        private readonly Dictionary<NodeId, (IActorRef Leaderships, IActorRef Rpc, LeadershipsSetup Setup)> _nodes = [];

        public ReplicaCluster Cluster => cluster;

        public static async Task<World> StartAsync(
            Func<LeadershipsSetup, LeadershipsSetup>? configure = null, int nodes = 3, ClusterOptions? options = null)
        {
            World world = new(await ReplicaCluster.StartAsync(nodes, options), configure ?? (setup => setup));
            foreach (NodeId id in world.Cluster.Ids) world.Equip(id);
            foreach (NodeId id in world.Cluster.Ids)
                foreach (NodeId other in world.Cluster.Ids.Where(other => other != id))
                    world._nodes[id].Setup.Others.Set(
                        new PeerEntry(other, world.Cluster[other].Directory, new Address("akka", "test"), world._nodes[other].Rpc));
            await world.Cluster.LeaderAsync();
            await Eventually.TrueAsync(() => world.Cluster.Ids.All(id => world.Cluster.Ids.All(world.Cluster[id].Hub.IsAlive)));
            return world;
        }

        public PeerHub Peers(NodeId node) => cluster[node].Hub;

        public bool Leads(NodeId node, PartitionId partitionId) => cluster[node].Find(partitionId) is { PublishedView.IsLeader: true };

        public NodeId LeaderAsSeenBy(NodeId node, PartitionId partitionId) => _nodes[node].Setup.Locator.LeaderOf(partitionId);

        public Task LedAsync(List<PartitionId> groups) =>
            Eventually.TrueAsync(() => groups.TrueForAll(partitionId => cluster.Ids.Any(id => Leads(id, partitionId))));

        public Task<TransferReport> TransferAllAsync(NodeId node) =>
            _nodes[node].Leaderships.Ask<TransferReport>(new TransferAll((_, _) => { }), Eventually.Timeout);

        public async Task<ItemResult> TryMoveAsync(NodeId from, NodeId to)
        {
            TransferLeaders request = new([new LeaderMove(cluster.Group.Topic, 0, to)], Eventually.Timeout);
            return (await _nodes[from].Rpc.Ask<LeadersTransferred>(request, Eventually.Timeout)).Results.Single();
        }

        /// <summary>Moves the first partition's leadership, and retries until that succeeds.</summary>
        public Task MoveAsync(NodeId from, NodeId to) =>
            Eventually.GetAsync(() => TryMoveAsync(from, to), result => result.Error == KafkaError.None || !Leads(from, cluster.Group));

        /// <summary>Sets the preferred leader of each partition in every node's metadata.</summary>
        public void Publish(int partitions, Func<int, NodeId> preferred)
        {
            IEnumerable<PartitionImage> all = Enumerable.Range(0, partitions).Select(i =>
                new PartitionImage([preferred(i), .. cluster.Ids.Where(id => id != preferred(i))]));
            ImmutableSortedDictionary<string, string> configs = ImmutableSortedDictionary<string, string>.Empty;
            MetadataImage image = MetadataImage.Empty.Apply(new TopicCreated("t", cluster.Group.Topic, [.. all], configs));
            foreach ((IActorRef _, IActorRef _, LeadershipsSetup setup) in _nodes.Values) setup.Published.Set(image, new KafkaOffset(1));
        }

        public ValueTask DisposeAsync() => cluster.DisposeAsync();

        private void Equip(NodeId id)
        {
            ClusterNode node = cluster[id];
            PartitionLocator locator = new(id, node.Replicas, node.Hub.Leaders);
            LeadershipsSetup setup = configure(
                new LeadershipsSetup(node.Context, node.Replicas, locator, new PublishedMetadata(), new PeerRegistry()));
            IActorRef leaderships = node.ActorOf(Props.Create(() => new LeadershipsActor(setup)));
            RpcReceivers receivers = new(Controller: ActorRefs.Nobody, leaderships, node.Hub, Services: null!);
            IActorRef rpc = node.ActorOf(Props.Create(() => new RpcActor(receivers)));
            _nodes[id] = (leaderships, rpc, setup);
        }
    }
}
