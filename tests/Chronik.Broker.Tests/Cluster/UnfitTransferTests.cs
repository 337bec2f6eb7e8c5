using Akka.Actor;
using Chronik.Broker.Fitness;
using Chronik.Broker.Leadership;
using Chronik.Broker.Liveness;
using Chronik.Broker.Partitions;
using Chronik.Broker.Transport;
using Chronik.Metadata;
using Chronik.Model;
using Xunit;

namespace Chronik.Broker.Tests.Cluster;

/// <summary>Nodes with real replicas and pings, of which the first has a slow disk or is demoted.</summary>
public sealed class UnfitTransferTests
{
    private static readonly NodeId One = new(1);
    private static readonly NodeId Two = new(2);
    private static readonly TimeSpan SyncTime = TimeSpan.FromMilliseconds(150);

    [Fact]
    [Trait("Tier", "2")]
    [Trait("Systems", "All")]
    public async Task A_slow_disk_leads_again_only_when_it_is_well()
    {
        await using ReplicaCluster cluster = await StartAsync(nodes: 3);
        await SlowDownAsync(cluster);
        await Eventually.TrueAsync(() => !cluster.At(One).PublishedView.IsLeader);
        await Eventually.TrueAsync(() => cluster[One].Lines.Any(line => line.StartsWith("the disk is slow", StringComparison.Ordinal)));
        await cluster.ProduceAsync("elsewhere");

        // Only probes write now. The replica catches up, and would then lead again within a few of them.
        await SyncsAsync(cluster, 4);
        LeaderEpoch epoch = cluster.At(One).PublishedView.Epoch;
        await SyncsAsync(cluster, 8);
        Assert.Equal((false, epoch), (cluster.At(One).PublishedView.IsLeader, cluster.At(One).PublishedView.Epoch));

        cluster[One].Disk.SyncTime = TimeSpan.Zero;
        await Eventually.TrueAsync(() => cluster.At(One).PublishedView.IsLeader && cluster[Two].Hub.IsFit(One));

        // The blocks of the probes do not end the log.
        await cluster.ProduceAsync("last");
        List<string> values = [.. NodeFixture.Values(await cluster.LeaderAsync())];
        await cluster.KillAsync(One);
        Partition restarted = await cluster.RestartAsync(One);
        Assert.Null(cluster[One].Storage.Damage);
        await Eventually.TrueAsync(() => NodeFixture.Values(restarted).SequenceEqual(values));
    }

    [Fact]
    [Trait("Tier", "2")]
    public async Task A_slow_disk_keeps_a_partition_that_has_no_majority_without_it()
    {
        await using ReplicaCluster cluster = await StartAsync(nodes: 2);
        await SlowDownAsync(cluster);
        LeaderEpoch epoch = cluster.At(One).PublishedView.Epoch;
        await SyncsAsync(cluster, 6);
        cluster[One].Disk.SyncTime = TimeSpan.Zero;
        Assert.Equal((true, epoch), (cluster.At(One).PublishedView.IsLeader, cluster.At(One).PublishedView.Epoch));
    }

    [Fact]
    [Trait("Tier", "2")]
    public async Task Demotions_do_not_lengthen_the_wait_for_leaderships()
    {
        const int Demotions = 15; // So many illnesses would lead to the longest wait, 10 minutes.

        // A transfer whose leadership comes back at once ends only after some election timeouts.
        await using ReplicaCluster cluster = await StartAsync(nodes: 3, judgesFitness: false, electionTimeoutMs: 100);
        for (int i = 0; i < Demotions; i++)
        {
            cluster[One].Context.Fitness.Set(One, new FitnessReport(UnfitReason.Demoted, "demoted"));
            await Eventually.TrueAsync(() => !cluster.At(One).PublishedView.IsLeader && cluster.Nodes.All(node => !node.Hub.IsFit(One)));
            cluster[One].Context.Fitness.Set(One, FitnessReport.Fit);
            await Eventually.TrueAsync(() => cluster.At(One).PublishedView.IsLeader);
        }
    }

    [Fact]
    public void A_ping_carries_the_verdict()
    {
        DiskReport disk = new(SyncTime);
        FitnessReport verdict = new(UnfitReason.Stalled, "größe-0") { IsStalled = true, Disk = disk, LongestWait = SyncTime };
        Ping ping = new(new PingTimes(1, 2, 5), Heard: 3, new KafkaOffset(4)) { Fitness = verdict };
        byte[] bytes = new byte[ping.Bytes];
        FrameWriter writer = new(bytes);
        ping.Write(ref writer);
        FrameReader whole = new(bytes);
        Assert.Equal(ping, Ping.Read(ref whole));
        FrameReader torn = new(bytes.AsSpan(0, bytes.Length - 1));
        Assert.Null(Ping.Read(ref torn));
    }

    /// <summary>Returns when the first node, which is the preferred leader, leads.</summary>
    private static async Task<ReplicaCluster> StartAsync(int nodes, bool judgesFitness = true, int electionTimeoutMs = 5000)
    {
        // Slow ticks, so that replicas start elections only when told to.
        ReplicaCluster cluster = await ReplicaCluster.StartAsync(nodes, new() { TickInterval = TimeSpan.FromMilliseconds(300) });
        foreach (ClusterNode node in cluster.Nodes)
        {
            PartitionLocator locator = new(node.Id, node.Replicas, node.Hub.Leaders);
            LeadershipsSetup setup = new(node.Context, node.Replicas, locator, new PublishedMetadata(), new PeerRegistry())
            {
                ElectionTimeout = TimeSpan.FromMilliseconds(electionTimeoutMs),
                InSyncTime = TimeSpan.FromMilliseconds(50),
                SteadyTime = TimeSpan.FromMilliseconds(50),
                CheckInterval = TimeSpan.FromMilliseconds(50),
            };
            setup.Published.Set(ReplicaCluster.Saying(cluster.Group, new PartitionImage([.. cluster.Ids])), new KafkaOffset(1));
            foreach (ClusterNode other in cluster.Nodes.Where(other => other != node))
                setup.Others.Set(new PeerEntry(other.Id, other.Directory, new Address("akka", "test"), ActorRefs.Nobody));
            node.ActorOf(Props.Create(() => new LeadershipsActor(setup)));
            if (!judgesFitness) continue;
            node.JudgeFitness(new FitnessLimits
            {
                InspectionInterval = TimeSpan.FromMilliseconds(50),
                StalledAfter = Eventually.Timeout,
                // With the usual factor, one sync of a peer that waited 30 ms for a processor would make the slow disk count as well.
                SlowDisk = new SlowDiskLimits { SlowAfter = SyncTime, HealthyAfter = SyncTime, Factor = 1 },
            });
        }

        await cluster.ProduceAsync("first");
        await Eventually.TrueAsync(() => cluster.At(One).PublishedView.IsLeader);
        return cluster;
    }

    private static Task SlowDownAsync(ReplicaCluster cluster)
    {
        cluster[One].Disk.SyncTime = SyncTime;
        return Eventually.TrueAsync(async () =>
        {
            await cluster.ProduceAsync("slowly");
            return cluster.Nodes.All(node => node.Context.Fitness.Of(One).Reason == UnfitReason.SlowDisk);
        });
    }

    /// <summary>Waits for more syncs of the slow disk.</summary>
    private static Task SyncsAsync(ReplicaCluster cluster, int count)
    {
        DurationCounts syncs = cluster[One].Storage.SyncTimes;
        long before = syncs.Picture().Sum();
        return Eventually.TrueAsync(() => syncs.Picture().Sum() >= before + count);
    }
}
