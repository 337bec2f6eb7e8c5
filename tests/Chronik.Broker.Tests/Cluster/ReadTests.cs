using Chronik.Broker.Partitions;
using Chronik.Model;
using Chronik.Replication;
using Xunit;

namespace Chronik.Broker.Tests.Cluster;

/// <summary>Linearizable reads from every replica: each shows all records that were acknowledged before, or fails.</summary>
public sealed class ReadTests
{
    private static readonly ClusterOptions LongTimeouts = new() { Limits = new PartitionLimits { ReadIndexTimeout = Eventually.Timeout } };

    private static readonly ClusterOptions ShortTimeouts = new()
    {
        Limits = new PartitionLimits { ReadIndexTimeout = TimeSpan.FromMilliseconds(500) },
    };

    [Fact]
    public async Task Every_replica_shows_what_was_acknowledged_before_the_read_began()
    {
        await using ReplicaCluster cluster = await ReplicaCluster.StartAsync(options: LongTimeouts);
        for (int i = 0; i < 50; i++)
        {
            Assert.Equal(KafkaError.None, (await cluster.ProduceAsync($"{i}")).Error);
            foreach (NodeId id in cluster.Ids) Assert.Equal(i + 1, await ReadAsync(cluster.At(id)));
        }
    }

    [Fact]
    public async Task A_read_from_a_late_replica_waits_for_the_confirmed_records()
    {
        await using ReplicaCluster cluster = await ReplicaCluster.StartAsync(options: LongTimeouts);
        Partition leader = await cluster.LeaderAsync();
        NodeId leads = cluster.NodeOf(leader);
        NodeId lags = cluster.Ids.First(id => id != leads);
        await cluster.ProduceAsync("a");
        await Eventually.TrueAsync(() => cluster.At(lags).View.HighWatermark.Value == 1);
        cluster.Link(leads, lags).Hold();
        await cluster.ProduceAsync("b");
        Task<long?> read = ReadAsync(cluster.At(lags));
        Assert.Equal(1, cluster.At(lags).View.HighWatermark.Value);
        Assert.False(read.IsCompleted);
        cluster.Link(leads, lags).LetGo();
        Assert.Equal(2, await read);
    }

    [Fact]
    [Trait("Tier", "2")]
    [Trait("Systems", "All")]
    public async Task An_isolated_replica_confirms_no_read()
    {
        await using ReplicaCluster cluster = await ReplicaCluster.StartAsync(options: ShortTimeouts);
        await cluster.ProduceAsync("a");
        foreach (bool isLeader in new[] { false, true })
        {
            NodeId leads = cluster.NodeOf(await cluster.LeaderAsync());
            NodeId cutOff = isLeader ? leads : cluster.Ids.First(id => id != leads);
            Partition old = cluster.At(cutOff);
            cluster.Isolate(cutOff);
            if (isLeader) await Eventually.TrueAsync(() => !old.View.IsLeader);
            KafkaOffset end = (await cluster.ProduceAsync("b")).BaseOffset + 1;
            Assert.Null(await ReadAsync(old));
            foreach (NodeId id in cluster.Ids.Where(id => id != cutOff)) Assert.Equal(end.Value, await UntilConfirmedAsync(cluster.At(id)));
            cluster.Isolate(cutOff, isCut: false);
            Assert.Equal(end.Value, await UntilConfirmedAsync(old));
        }
    }

    [Fact]
    public async Task Waiting_reads_are_confirmed_by_the_next_leader()
    {
        await using ReplicaCluster cluster = await ReplicaCluster.StartAsync(options: LongTimeouts);
        await cluster.ProduceAsync("a");
        NodeId dead = cluster.NodeOf(await cluster.LeaderAsync());
        NodeId alive = cluster.Ids.First(id => id != dead);
        cluster.Link(dead, alive).IsCut = true;
        Task<long?> read = ReadAsync(cluster.At(alive));
        await cluster.KillAsync(dead);
        cluster.Link(dead, alive).IsCut = false;
        Assert.Equal(1, await read);
    }

    [Fact]
    public async Task A_quiet_partition_is_woken_by_a_read_and_sleeps_again()
    {
        await using ReplicaCluster cluster = await ReplicaCluster.StartAsync(options: LongTimeouts);
        await cluster.ProduceAsync("a");
        await Eventually.TrueAsync(() => cluster.Nodes.All(node => node.AwakeGroups == 0));
        foreach (NodeId id in cluster.Ids) Assert.Equal(1, await ReadAsync(cluster.At(id)));
        await Eventually.TrueAsync(() => cluster.Nodes.All(node => node.AwakeGroups == 0));
    }

    private static Task<long?> UntilConfirmedAsync(Partition partition) =>
        Eventually.GetAsync(() => ReadAsync(partition), end => end is not null);

    /// <summary>The high watermark after a confirmed read; null for a failed one.</summary>
    private static async Task<long?> ReadAsync(Partition partition) =>
        await partition.ConfirmReadAsync().WaitAsync(Eventually.Timeout) ? partition.View.HighWatermark.Value : null;
}
