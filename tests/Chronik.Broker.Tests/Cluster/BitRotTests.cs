using Chronik.Broker.Partitions;
using Chronik.Metadata;
using Chronik.Model;
using Chronik.Replication;
using Chronik.Storage;
using Xunit;

namespace Chronik.Broker.Tests.Cluster;

/// <summary>Bits that change on the disk of a running replica.</summary>
public sealed class BitRotTests
{
    private static readonly ClusterOptions Scrubbed = new()
    {
        Limits = new PartitionLimits
        {
            ScrubRate = 0,
            ScrubInterval = TimeSpan.FromMilliseconds(100),
            ReplicaLagMax = TimeSpan.FromMilliseconds(250),
        },
    };

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    [Trait("Tier", "2")]
    [Trait("Systems", "All")]
    public async Task A_flipped_bit_in_a_segment_is_found_logged_and_repaired(bool isLeader)
    {
        await using ReplicaCluster cluster = await ReplicaCluster.StartAsync(options: Scrubbed);
        List<string> values = await BeginAsync(cluster);
        NodeId leads = cluster.NodeOf(await cluster.LeaderAsync());
        NodeId victim = isLeader ? leads : cluster.Ids.First(id => id != leads);
        Partition damaged = cluster.At(victim);
        FlipBit(cluster, victim);
        await FilledAgainAsync(cluster, victim, damaged);
        await Eventually.TrueAsync(
            () => cluster[victim].Lines.Any(line => line.Contains("t-0 is damaged", StringComparison.Ordinal)));
        await cluster.ProduceAllAsync(values, 1);
        await cluster.AllShowAsync(values);
    }

    [Fact]
    [Trait("Tier", "2")]
    [Trait("Systems", "All")]
    public async Task A_damaged_leader_transfers_its_leadership_before_it_is_restored()
    {
        await using ReplicaCluster cluster = await ReplicaCluster.StartAsync(nodes: 2, options: Scrubbed);
        List<string> values = await BeginAsync(cluster);
        Partition damaged = await cluster.LeaderAsync();
        NodeId victim = cluster.NodeOf(damaged);
        FlipBit(cluster, victim);
        // One of two nodes cannot elect a leader, so the other one was elected while both could vote.
        await FilledAgainAsync(cluster, victim, damaged);
        await cluster.ProduceAllAsync(values, 1);
        await cluster.AllShowAsync(values);
    }

    [Fact]
    [Trait("Tier", "2")]
    [Trait("Systems", "All")]
    public async Task A_damaged_replica_keeps_serving_readable_records_while_another_is_away()
    {
        await using ReplicaCluster cluster = await ReplicaCluster.StartAsync(options: Scrubbed);
        List<string> values = await BeginAsync(cluster);
        NodeId leads = cluster.NodeOf(await cluster.LeaderAsync());
        NodeId[] others = [.. cluster.Ids.Where(id => id != leads)];
        Partition damaged = cluster.At(others[0]);
        await cluster.KillAsync(others[1]);
        FlipBit(cluster, others[0]);
        await StaysAsync(cluster, others[0]);
        await cluster.ProduceAllAsync(values, 1);

        await cluster.RestartAsync(others[1]);
        await FilledAgainAsync(cluster, others[0], damaged);
        await cluster.ProduceAllAsync(values, 1);
        await cluster.AllShowAsync(values);
    }

    [Fact]
    [Trait("Tier", "2")]
    [Trait("Systems", "All")]
    public async Task A_damaged_leader_stays_until_the_follower_has_the_records_from_another_replica()
    {
        ClusterOptions unscrubbed = new() { Limits = new PartitionLimits { ReplicaLagMax = TimeSpan.FromMilliseconds(500) } };
        await using ReplicaCluster cluster = await ReplicaCluster.StartAsync(options: unscrubbed);
        List<string> values = await BeginAsync(cluster);
        await cluster.CheckpointAsync();
        Partition damaged = await cluster.LeaderAsync();
        NodeId leads = cluster.NodeOf(damaged);
        NodeId[] others = [.. cluster.Ids.Where(id => id != leads)];
        (NodeId lacks, NodeId whole) = (others[0], others[1]);
        await cluster.KillAsync(lacks);
        FlipBit(cluster, leads);
        Cut(true);
        Partition lacking = await cluster.WipeAsync(lacks);
        cluster.Inform(lacks);
        await StaysAsync(cluster, leads);
        Assert.Same(damaged, cluster.At(leads));
        Assert.Null(damaged.View.Failure);
        Assert.True(lacking.View.IsRecovering);
        Assert.Contains(cluster[leads].Lines, line => line.Contains("cannot be sent", StringComparison.Ordinal));

        Cut(false);
        await Eventually.TrueAsync(() => !lacking.View.IsRecovering);
        await Eventually.TrueAsync(() => cluster[leads].Hub.Leaders.Locate(cluster.Group) is { Isr.Length: 3 });
        damaged.ReportDamage("by a test"); // Every reader of the damaged part reports it.
        await FilledAgainAsync(cluster, leads, damaged);
        await cluster.ProduceAllAsync(values, 1);
        await cluster.AllShowAsync(values);

        void Cut(bool isCut) => cluster.Link(lacks, whole).IsCut = cluster.Link(whole, lacks).IsCut = isCut;
    }

    /// <summary>Disposing of the cluster checks that all buffers were released.</summary>
    [Fact]
    public async Task A_leader_releases_entries_it_has_read_when_a_later_one_is_damaged()
    {
        await using ReplicaCluster cluster = await ReplicaCluster.StartAsync();
        await BeginAsync(cluster);
        Partition damaged = await cluster.LeaderAsync();
        NodeId leads = cluster.NodeOf(damaged);
        NodeId away = cluster.Ids.First(id => id != leads);
        await cluster.KillAsync(away);
        await cluster.ProduceAsync("whole");
        await cluster.ProduceAsync("damaged");
        FlipBitOf("damaged", cluster, leads);
        await cluster.RestartAsync(away);
        cluster.Inform(away);
        await FilledAgainAsync(cluster, leads, damaged);
    }

    [Fact]
    [Trait("Tier", "2")]
    [Trait("Systems", "All")]
    public async Task A_damaged_replica_stays_while_another_one_is_not_in_sync()
    {
        await using ReplicaCluster cluster = await ReplicaCluster.StartAsync(options: Scrubbed);
        List<string> values = await BeginAsync(cluster);
        NodeId leads = cluster.NodeOf(await cluster.LeaderAsync());
        NodeId[] others = [.. cluster.Ids.Where(id => id != leads)];
        Partition damaged = cluster.At(others[0]);
        cluster.Inform(others[0], new PartitionImage([.. cluster.Ids]) { Isr = [.. cluster.Ids.Where(id => id != others[1])] });
        FlipBit(cluster, others[0]);
        await StaysAsync(cluster, others[0]);
        Assert.Same(damaged, cluster.At(others[0]));

        cluster.Inform(others[0]);
        await FilledAgainAsync(cluster, others[0], damaged);
        await cluster.ProduceAllAsync(values, 1);
        await cluster.AllShowAsync(values);
    }

    [Fact]
    public async Task Consumers_are_not_sent_to_a_damaged_replica_of_an_idle_partition()
    {
        await using ReplicaCluster cluster = await ReplicaCluster.StartAsync();
        List<string> values = await BeginAsync(cluster);
        Partition leader = await cluster.LeaderAsync();
        NodeId follower = cluster.Ids.First(id => id != cluster.NodeOf(leader));
        await Eventually.TrueAsync(() => leader.EndOf(follower).Value == values.Count);
        cluster.At(follower).ReportDamage("by a test");
        await Eventually.TrueAsync(() => leader.EndOf(follower) == KafkaOffset.Unknown);
    }

    [Fact]
    [Trait("Tier", "2")]
    [Trait("Systems", "All")]
    public async Task Two_damaged_replicas_are_restored_one_after_the_other()
    {
        await using ReplicaCluster cluster = await ReplicaCluster.StartAsync(options: Scrubbed);
        List<string> values = await BeginAsync(cluster);
        NodeId leads = cluster.NodeOf(await cluster.LeaderAsync());
        NodeId[] others = [.. cluster.Ids.Where(id => id != leads)];
        Partition[] damaged = [.. others.Select(cluster.At)];
        foreach (NodeId id in others) FlipBit(cluster, id);
        await Eventually.TrueAsync(() =>
        {
            // Checks the first one twice, because it may return just before the second one leaves.
            Assert.False(IsAway(others[0]) && IsAway(others[1]) && IsAway(others[0]));
            return others.Zip(damaged).All(pair => IsFilledAgain(cluster, pair.First, pair.Second));
        });
        await cluster.ProduceAllAsync(values, 1);
        await cluster.AllShowAsync(values);

        bool IsAway(NodeId id) => cluster.TryAt(id) is not { View: { Failure: null, IsRecovering: false } };
    }

    [Fact]
    public async Task The_only_replica_keeps_its_records_and_reports_the_damage()
    {
        await using ReplicaCluster cluster = await ReplicaCluster.StartAsync(nodes: 1, options: Scrubbed);
        List<string> values = await BeginAsync(cluster);
        Partition only = await cluster.LeaderAsync();
        FlipBit(cluster, cluster.Ids[0]);
        await StaysAsync(cluster, cluster.Ids[0]);
        await cluster.ProduceAllAsync(values, 1);
        Assert.Same(only, cluster.At(cluster.Ids[0]));
        Assert.Null(only.View.Failure);
    }

    [Fact]
    public void The_scrubber_does_not_use_the_threads_that_serve_clients() =>
        Assert.Equal(SnapshotActor.Dispatcher, ScrubberActor.Props(null!, null!).Dispatcher);

    /// <summary>Writes 20 records to all replicas, on nodes that know each other from the metadata.</summary>
    private static async Task<List<string>> BeginAsync(ReplicaCluster cluster)
    {
        List<string> values = [];
        await cluster.ProduceAllAsync(values, 20);
        await cluster.AllShowAsync(values);
        foreach (NodeId id in cluster.Ids) cluster.Inform(id);
        return values;
    }

    /// <summary>Flips a bit of a value in the write-ahead log.</summary>
    private static void FlipBitOf(string value, ReplicaCluster cluster, NodeId node)
    {
        foreach (DiskEntry file in cluster[node].Disk.List("/data/wal"))
        {
            string path = $"/data/wal/{file.Name}";
            using IDiskFile wal = cluster[node].Disk.Open(path, DiskOpen.Read);
            byte[] bytes = new byte[wal.Length];
            wal.Read(bytes, 0);
            if (bytes.AsSpan().IndexOf(System.Text.Encoding.UTF8.GetBytes(value)) is >= 0 and int position)
                cluster[node].Disk.FlipBit(path, position, 3);
        }
    }

    /// <summary>Flips a bit in the middle of a record's value.</summary>
    private static void FlipBit(ReplicaCluster cluster, NodeId node)
    {
        cluster.TryAt(node)?.View.Log.FlushTails();
        cluster[node].Disk.FlipBit($"/data/logs/{cluster.Group}/{0:D20}.log", 120, 3);
    }

    private static Task FilledAgainAsync(ReplicaCluster cluster, NodeId node, Partition damaged) =>
        Eventually.TrueAsync(() => IsFilledAgain(cluster, node, damaged));

    private static bool IsFilledAgain(ReplicaCluster cluster, NodeId node, Partition damaged) =>
        cluster.TryAt(node) is { View: { Failure: null, IsRecovering: false } } anew && anew != damaged;

    private static Task StaysAsync(ReplicaCluster cluster, NodeId node) => Eventually.TrueAsync(
        () => cluster[node].Lines.Any(line => line.Contains("so it stays", StringComparison.Ordinal)));
}
