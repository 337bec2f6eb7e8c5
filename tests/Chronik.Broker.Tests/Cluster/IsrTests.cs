using System.Collections.Immutable;
using System.Diagnostics.Metrics;
using Chronik.Broker.Partitions;
using Chronik.Metadata;
using Chronik.Model;
using Chronik.Replication;
using Xunit;

namespace Chronik.Broker.Tests.Cluster;

/// <summary>The in-sync replicas of a partition on three nodes.</summary>
public sealed class IsrTests
{
    /// <summary>Slow ticks, so that the leader does not step down on a busy machine. Its group still falls asleep within seconds.</summary>
    private static readonly ClusterOptions Steady = new() { TickInterval = TimeSpan.FromMilliseconds(150) };

    private static readonly ClusterOptions Hasty = Steady with
    {
        Limits = new PartitionLimits { ReplicaLagMax = TimeSpan.FromSeconds(2) },
    };

    [Fact]
    [Trait("Tier", "2")]
    [Trait("Systems", "All")]
    public async Task A_short_silence_does_not_shrink_the_ISR()
    {
        await using ReplicaCluster cluster = await ReplicaCluster.StartAsync(options: new ClusterOptions
        {
            TickInterval = TimeSpan.FromMilliseconds(250), // The leader does not step down during this test.
            MinInsyncReplicas = 3,
            Limits = new PartitionLimits { ReplicaLagMax = TimeSpan.FromMinutes(10) },
        });
        await cluster.ProduceAsync("a");
        Partition leader = await cluster.LeaderAsync();
        NodeId other = cluster.Ids.First(id => id != cluster.NodeOf(leader));
        await cluster.KillAsync(other);
        Task<AppendResult> append = cluster.Begin(leader, ReplicaCluster.Batch("b").Build());
        await Eventually.TrueAsync(() => leader.View.HighWatermark.Value == 2);
        Assert.Equal(3, leader.View.Isr.Count);

        // Two nodes have the record, but three must. So the producer waits until the third one has it, or is out of sync.
        Assert.False(append.IsCompleted);
        await cluster.RestartAsync(other);
        Assert.Equal(KafkaError.None, (await append.WaitAsync(Eventually.Timeout)).Error);
        Assert.Equal(3, leader.View.Isr.Count);
        await cluster.AllShowAsync(["a", "b"]);
    }

    [Fact]
    [Trait("Tier", "2")]
    [Trait("Systems", "All")]
    public async Task A_dead_replica_leaves_the_ISR_and_returns_when_it_has_caught_up()
    {
        await using ReplicaCluster cluster = await ReplicaCluster.StartAsync(options: Hasty with { MinInsyncReplicas = 3 });
        await cluster.ProduceAsync("a");
        await Eventually.TrueAsync(() => cluster.Nodes.All(node => node.AwakeGroups == 0));
        Partition leader = await cluster.LeaderAsync();
        NodeId dead = cluster.Ids.First(id => id != cluster.NodeOf(leader));
        await cluster.KillAsync(dead);
        await Eventually.TrueAsync(() => leader.View.Isr.Count == 2);
        Assert.DoesNotContain(dead, leader.View.Isr);
        Assert.Equal(1, Gauge(cluster, "chronik.under.replicated.partitions"));
        Assert.Equal(1, Gauge(cluster, "chronik.under.min.isr.partitions"));
        await cluster.ProduceAsync(ReplicaCluster.Batch("b"), RequiredAcks.Leader);
        await cluster.RestartAsync(dead);
        await Eventually.TrueAsync(() => leader.View.Isr.Count == 3);
        await cluster.AllShowAsync(["a", "b"]);
        await Eventually.TrueAsync(() => cluster.Nodes.All(node => node.AwakeGroups == 0));
        Assert.Equal(3, leader.View.Isr.Count);
    }

    [Fact]
    public async Task A_new_leader_starts_with_the_last_leaders_ISR()
    {
        await using ReplicaCluster cluster = await ReplicaCluster.StartAsync(options: Steady);
        await cluster.ProduceAsync("a");
        Partition first = await cluster.LeaderAsync();
        NodeId old = cluster.NodeOf(first);
        NodeId[] others = [.. cluster.Ids.Where(id => id != old)];
        (NodeId next, NodeId behind) = (others[0], others[1]);
        foreach (NodeId id in cluster.Ids) Record(cluster, id, first.View.Epoch, old, next);
        foreach (NodeId id in cluster.Ids) cluster.Link(id, behind).Hold();
        await cluster.ProduceAsync("b");
        await cluster.LeadAsync(next);
        Partition second = cluster.At(next);
        Assert.Equal(cluster.Ids.Where(id => id != behind), second.View.Isr);
        foreach (NodeId id in cluster.Ids) cluster.Link(id, behind).LetGo();
        await Eventually.TrueAsync(() => second.View.Isr.Count == 3);
    }

    [Fact]
    [Trait("Tier", "2")]
    [Trait("Systems", "All")]
    public async Task The_leader_reports_since_when_a_follower_lags()
    {
        await using ReplicaCluster cluster = await ReplicaCluster.StartAsync(options: Steady);
        await cluster.ProduceAsync("a");
        Partition leader = await cluster.LeaderAsync();
        NodeId dead = cluster.Ids.First(id => id != cluster.NodeOf(leader));
        await Eventually.TrueAsync(() => cluster.Nodes.All(node => node.AwakeGroups == 0));
        await cluster.KillAsync(dead);
        await cluster.ProduceAsync("b");
        QuorumState state = await leader.DescribeQuorumAsync();
        QuorumReplica lost = state.Voters.Single(voter => voter.Node == dead);
        QuorumReplica self = state.Voters.Single(voter => voter.Node == cluster.NodeOf(leader));
        Assert.InRange(lost.LastCaughtUpMs, 1, self.LastCaughtUpMs);
        Assert.True(lost.LogEndOffset < self.LogEndOffset);
    }

    [Fact]
    public async Task A_replica_that_lost_its_disk_is_counted_until_it_is_restored()
    {
        await using ReplicaCluster cluster = await ReplicaCluster.StartAsync(options: Steady);
        await cluster.ProduceAsync("a");
        Partition leader = await cluster.LeaderAsync();
        NodeId wiped = cluster.Ids.First(id => id != cluster.NodeOf(leader));
        foreach (NodeId id in cluster.Ids) cluster.Link(id, wiped).Hold();
        Partition anew = await cluster.WipeAsync(wiped);
        Assert.True(anew.View.IsRecovering);
        Assert.Equal(1, Gauge(cluster, "chronik.partition.recovering"));
        foreach (NodeId id in cluster.Ids) cluster.Link(id, wiped).LetGo();
        await Eventually.TrueAsync(() => !anew.View.IsRecovering);
        await Eventually.TrueAsync(() => leader.View.Isr.Count == 3);
    }

    private static void Record(ReplicaCluster cluster, NodeId node, LeaderEpoch epoch, params NodeId[] isr)
    {
        MetadataImage image = MetadataImage.Empty
            .Apply(new TopicCreated(
                "t", cluster.Group.Topic, [new PartitionImage([.. cluster.Ids])], ImmutableSortedDictionary<string, string>.Empty))
            .Apply(new IsrChanged(cluster.Group.Topic, cluster.Group.Partition, epoch, [.. isr.OrderBy(id => id.Value)]));
        cluster[node].Metadata.Set(image, new KafkaOffset(3));
    }

    /// <summary>The highest value on any node.</summary>
    private static long Gauge(ReplicaCluster cluster, string name)
    {
        long highest = 0;
        using MeterListener listener = new();
        listener.InstrumentPublished = (instrument, self) =>
        {
            if (instrument.Name == name && cluster.Nodes.Any(node => node.Storage.Meters.Owns(instrument)))
                self.EnableMeasurementEvents(instrument);
        };
        listener.SetMeasurementEventCallback<int>((_, value, _, _) => highest = Math.Max(highest, value));
        listener.Start();
        listener.RecordObservableInstruments();
        return highest;
    }
}
