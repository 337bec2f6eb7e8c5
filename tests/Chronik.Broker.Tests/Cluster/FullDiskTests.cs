using Akka.Actor;
using Chronik.Broker.Partitions;
using Chronik.Model;
using Chronik.Replication;
using Chronik.Storage;
using Chronik.Storage.Testing;
using Xunit;

namespace Chronik.Broker.Tests.Cluster;

/// <summary>A node without space for its logs, while its write-ahead log still has room.</summary>
public sealed class FullDiskTests
{
    // As in the disk's reserve, or when the tails have no room left: the replica meets the full disk with its first batch.
    private static readonly ClusterOptions WithoutTails = new() { TailBytes = 0 };

    [Fact]
    public async Task A_leader_whose_tail_the_disk_has_refused_transfers_its_leadership_with_the_next_batch()
    {
        await using ReplicaCluster cluster = await ReplicaCluster.StartAsync();
        Partition leader = await cluster.LeaderAsync();
        NodeId full = cluster.NodeOf(leader);
        Fill(cluster, full);
        await cluster.ProduceAsync(ReplicaCluster.Idempotent(0, "a"));
        await cluster.AllShowAsync(["a"]);
        await Eventually.TrueAsync(() => leader.View.Log.Segments[0].Tail!.LacksSpace);
        await cluster.ProduceAsync(ReplicaCluster.Idempotent(1, "b"));
        Assert.NotEqual(full, cluster.NodeOf(await cluster.LeaderAsync()));
        cluster[full].Disk.Fault = null;
        await cluster.AllShowAsync(["a", "b"]);
    }

    [Fact]
    public async Task Neither_leadership_nor_consumers_are_sent_to_a_replica_that_cannot_write_its_log()
    {
        await using ReplicaCluster cluster = await ReplicaCluster.StartAsync(options: WithoutTails);
        await cluster.ProduceAsync("a");
        await cluster.AllShowAsync(["a"]);
        Partition leader = await cluster.LeaderAsync();
        NodeId full = cluster.Ids.First(id => id != cluster.NodeOf(leader));
        Fill(cluster, full);
        await cluster.ProduceAsync("b");
        await Eventually.TrueAsync(() => leader.EndOf(full) == KafkaOffset.Unknown);
        TransferAnswer refused = await leader.Replica.Ask<TransferAnswer>(new TransferLeadership(full), Eventually.Timeout);
        Assert.Equal(KafkaError.PreferredLeaderNotAvailable, refused.Error);

        cluster[full].Disk.Fault = null;
        await Eventually.TrueAsync(() => leader.EndOf(full).Value == 2);
        await cluster.LeadAsync(full);
        await cluster.AllShowAsync(["a", "b"]);
    }

    [Fact]
    public async Task A_leader_without_disk_space_transfers_its_leadership()
    {
        await using ReplicaCluster cluster = await ReplicaCluster.StartAsync(options: WithoutTails);
        await cluster.ProduceAsync("a");
        await cluster.AllShowAsync(["a"]);
        NodeId full = cluster.NodeOf(await cluster.LeaderAsync());
        Fill(cluster, full);
        await cluster.ProduceAsync(ReplicaCluster.Idempotent(0, "b"));
        Assert.NotEqual(full, cluster.NodeOf(await cluster.LeaderAsync()));
        cluster[full].Disk.Fault = null;
        await cluster.AllShowAsync(["a", "b"]);
    }

    [Fact]
    public async Task A_new_leader_without_disk_space_transfers_its_leadership_when_another_replica_is_complete()
    {
        await using ReplicaCluster cluster = await ReplicaCluster.StartAsync(options: WithoutTails);
        await cluster.ProduceAsync("a");
        await cluster.AllShowAsync(["a"]);
        NodeId leads = cluster.NodeOf(await cluster.LeaderAsync());
        NodeId[] others = [.. cluster.Ids.Where(id => id != leads)];
        (NodeId full, NodeId late) = (others[0], others[1]);
        Fill(cluster, full);
        cluster.Isolate(late);
        await cluster.ProduceAsync(ReplicaCluster.Batch("b"), RequiredAcks.Leader);
        await Eventually.TrueAsync(() => cluster.At(leads).View.HighWatermark.Value == 2);
        await cluster.KillAsync(leads);
        cluster.Isolate(late, isCut: false); // It lacks a record, so the other node is elected first.
        await Eventually.TrueAsync(() => cluster.At(late).View.IsLeader);
        Assert.Equal(["a", "b"], NodeFixture.Values(cluster.At(late)));
    }

    [Fact]
    public async Task A_follower_without_disk_space_still_applies_deletions()
    {
        await using ReplicaCluster cluster = await ReplicaCluster.StartAsync(options: WithoutTails);
        await cluster.ProduceAsync("a");
        await cluster.AllShowAsync(["a"]);
        Partition leader = await cluster.LeaderAsync();
        NodeId full = cluster.Ids.First(id => id != cluster.NodeOf(leader));
        Fill(cluster, full);
        await cluster.ProduceAsync("b"); // There is no space for it until "a" is deleted.
        await leader.DeleteRecordsAsync(new KafkaOffset(1));
        await Eventually.TrueAsync(() => cluster.At(full).View.LogStartOffset.Value == 1);
        await Eventually.TrueAsync(() => !cluster[full].Disk.List($"/data/logs/{cluster.Group}").Any(file => file.Length > 0));
        cluster[full].Disk.Fault = null;
        await Eventually.TrueAsync(() => NodeFixture.Shows(cluster.At(full), "b"));
    }

    [Fact]
    public async Task A_nearly_full_follower_keeps_space_for_deletions_and_catches_up_later()
    {
        await using ReplicaCluster cluster = await ReplicaCluster.StartAsync();
        List<string> values = [];
        await cluster.ProduceAllAsync(values, 5);
        await cluster.AllShowAsync(values);
        Partition leader = await cluster.LeaderAsync();
        NodeId full = cluster.Ids.First(id => id != cluster.NodeOf(leader));
        cluster[full].Disk.Free = 0;
        await Eventually.TrueAsync(() => cluster[full].Storage.RoomToFollow == 0);
        await cluster.ProduceAllAsync(values, 5);
        await leader.DeleteRecordsAsync(new KafkaOffset(8));
        foreach (NodeId id in cluster.Ids.Where(id => id != full)) await cluster.CheckpointAsync(id);

        // The others' logs now start after the end of its own log, so a snapshot tells it about the deletion.
        await Eventually.TrueAsync(() => cluster.At(full).View.LogStartOffset.Value == 5);
        Assert.Equal(5, cluster.At(full).View.HighWatermark.Value);
        cluster[full].Disk.Free = 1L << 40;
        await Eventually.TrueAsync(() => NodeFixture.Shows(cluster.At(full), values[8..]));
    }

    private static void Fill(ReplicaCluster cluster, NodeId node)
    {
        string logs = $"/data/logs/{cluster.Group}/";
        cluster[node].Disk.Fault = (_, operation, path) =>
            operation == DiskOperation.Write && path.StartsWith(logs, StringComparison.Ordinal)
                ? new StorageException("No space left on device") { IsShortage = true } : null;
    }
}
