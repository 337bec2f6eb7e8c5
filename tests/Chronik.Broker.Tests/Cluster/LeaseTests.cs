using Chronik.Broker.Partitions;
using Chronik.Model;
using Chronik.Replication;
using Xunit;

namespace Chronik.Broker.Tests.Cluster;

/// <summary>Reads from a leader while it loses connections.</summary>
public sealed class LeaseTests
{
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_replaced_leader_shows_no_old_data_as_current(bool sleeps)
    {
        await using ReplicaCluster cluster = await ReplicaCluster.StartAsync();
        await cluster.ProduceAsync("a");
        Partition old = await cluster.LeaderAsync();
        NodeId leads = cluster.NodeOf(old);
        if (sleeps) await Eventually.TrueAsync(() => cluster.Nodes.All(node => node.AwakeGroups == 0));
        NodeId[] others = [.. cluster.Ids.Where(id => id != leads)];
        foreach (NodeId other in others) cluster[other].Hub.Disconnect(leads); // The leader's node does not notice.
        Partition? next = null;
        await Eventually.TrueAsync(() => (next = others.Select(cluster.At).FirstOrDefault(at => at.View.IsLeader)) is not null);
        Assert.Equal(new KafkaOffset(1), (await cluster.AppendAsync(next!, ReplicaCluster.Batch("b").Build())).BaseOffset);
        Assert.False(old.View.IsLeader);
        foreach (NodeId other in others)
            cluster[other].Hub.Connect(leads, cluster[leads].Directory, cluster.Link(other, leads), cluster.Link(other, leads));
        await Eventually.TrueAsync(() =>
        {
            PartitionView view = old.View;
            Assert.False(view.IsLeader && view.HighWatermark.Value < 2);
            return view.HighWatermark.Value == 2;
        });
    }

    /// <summary>All other links work: the third node reaches both, and the leader hears the follower that cannot hear the leader.</summary>
    [Fact]
    [Trait("Tier", "2")]
    [Trait("Systems", "All")]
    public async Task A_sleeping_leader_stays_when_one_follower_cannot_hear_it()
    {
        await using ReplicaCluster cluster = await ReplicaCluster.StartAsync(options: new ClusterOptions
        {
            Limits = new PartitionLimits { ReplicaLagMax = TimeSpan.FromSeconds(3) }, // Several election timeouts.
        });
        await cluster.ProduceAsync("a");
        Partition leader = await cluster.LeaderAsync();
        NodeId leads = cluster.NodeOf(leader);
        LeaderEpoch epoch = leader.View.Epoch;
        await Eventually.TrueAsync(() => cluster.Nodes.All(node => node.AwakeGroups == 0));
        NodeId deaf = cluster.Ids.Last(id => id != leads);
        cluster.Link(leads, deaf).IsCut = true;
        await Eventually.TrueAsync(() => !leader.PublishedView.Isr.Contains(deaf));
        Assert.Equal(new KafkaOffset(1), (await cluster.AppendAsync(leader, ReplicaCluster.Batch("b").Build())).BaseOffset);
        Assert.Equal(epoch, leader.View.Epoch);
        cluster.Link(leads, deaf).IsCut = false;
        await cluster.AllShowAsync(["a", "b"]);
    }
}
