using Akka.Actor;
using Chronik.Broker.Partitions;
using Chronik.Broker.Transport;
using Chronik.Metadata;
using Chronik.Model;
using Chronik.Protocol.RecordBatches;
using Chronik.Raft;
using Chronik.Replication;
using Chronik.Storage;
using Chronik.Storage.Testing;
using Xunit;

namespace Chronik.Broker.Tests.Cluster;

/// <summary>Replicas that lost data, or lag too far behind for single entries.</summary>
public sealed class SnapshotTests
{
    private static readonly NodeId Third = new(3);

    [Fact]
    public async Task A_very_late_follower_is_restored_and_can_lead_afterwards()
    {
        await using ReplicaCluster cluster = await ReplicaCluster.StartAsync();
        List<string> values = [];
        await cluster.ProduceAllAsync(values, 20);
        await cluster.KillAsync(Third);
        await cluster.ProduceAllAsync(values, 30, bytes: 30_000);
        await cluster.CheckpointAsync();
        await cluster.ProduceAllAsync(values, 5);
        await cluster.RestartAsync(Third);
        await cluster.AllShowAsync(values);

        await cluster.KillAsync(new NodeId(1));
        await cluster.ProduceAllAsync(values, 1);
        await cluster.KillAsync(new NodeId(2));
        await cluster.RestartAsync(new NodeId(1));
        AppendResult again = await cluster.ProduceAsync(ReplicaCluster.Idempotent(values.Count - 1, values[^1]));
        Assert.Equal(new KafkaOffset(values.Count - 1), again.BaseOffset);
        await cluster.AllShowAsync(values);
    }

    [Fact]
    public async Task An_interrupted_transfer_resumes_at_the_end_of_the_receivers_log()
    {
        await using ReplicaCluster cluster = await ReplicaCluster.StartAsync();
        List<string> values = [];
        await cluster.ProduceAllAsync(values, 1);
        await cluster.KillAsync(Third);
        await cluster.ProduceAllAsync(values, 60, bytes: 30_000);
        await cluster.CheckpointAsync();
        Partition third = await cluster.RestartAsync(Third);
        await Eventually.TrueAsync(() => third.View.HighWatermark.Value > 1);
        await cluster.KillAsync(cluster.NodeOf(await cluster.LeaderAsync()));
        await cluster.AllShowAsync(values);
        await cluster.ProduceAllAsync(values, 1);
        await cluster.AllShowAsync(values);
    }

    [Fact]
    public async Task A_replica_drops_its_log_when_the_others_have_deleted_all_of_it()
    {
        await using ReplicaCluster cluster = await ReplicaCluster.StartAsync();
        List<string> values = [];
        await cluster.ProduceAllAsync(values, 10);
        await cluster.KillAsync(Third);
        await cluster.ProduceAllAsync(values, 10);
        await (await cluster.LeaderAsync()).DeleteRecordsAsync(new KafkaOffset(20));
        await cluster.CheckpointAsync();
        Partition third = await cluster.RestartAsync(Third);
        await cluster.ProduceAllAsync(values, 1);
        await Eventually.TrueAsync(() => third.View.HighWatermark.Value == 21);
        Assert.Equal(values[20..], NodeFixture.Values(third));
        Assert.Equal(new KafkaOffset(20), third.View.LogStartOffset);
    }

    [Fact]
    public async Task A_wiped_replica_votes_after_it_is_restored()
    {
        await using ReplicaCluster cluster = await ReplicaCluster.StartAsync();
        List<string> values = [];
        await cluster.ProduceAllAsync(values, 20);
        await cluster.CheckpointAsync();
        Partition third = await cluster.WipeAsync(Third);
        await cluster.ProduceAllAsync(values, 1);
        await Eventually.TrueAsync(() => !third.View.IsRecovering);
        await cluster.AllShowAsync(values);

        await cluster.KillAsync(new NodeId(1));
        await cluster.ProduceAllAsync(values, 1);
        await cluster.AllShowAsync(values);
    }

    [Fact]
    public async Task A_replica_with_damaged_segments_is_restored()
    {
        await using ReplicaCluster cluster = await ReplicaCluster.StartAsync();
        List<string> values = [];
        await cluster.ProduceAllAsync(values, 20);
        await cluster.CheckpointAsync();
        await cluster.KillAsync(Third);
        await cluster.ProduceAllAsync(values, 1);
        cluster.Tamper(Third, disk => CutSegment(disk, cluster.Group));
        cluster.Revive(Third);
        cluster.Inform(Third);
        await Eventually.TrueAsync(() => cluster.TryAt(Third) is { View: { Failure: null, IsRecovering: false } });
        await cluster.AllShowAsync(values);

        await cluster.KillAsync(Third);
        await cluster.RestartAsync(Third);
        await Eventually.TrueAsync(() => cluster.TryAt(Third) is { View.IsRecovering: false });
        await cluster.KillAsync(new NodeId(1));
        await cluster.ProduceAllAsync(values, 1);
        await cluster.AllShowAsync(values);
    }

    [Fact]
    public async Task Damage_found_before_the_metadata_is_known_never_deletes_the_only_replica()
    {
        await using ReplicaCluster cluster = await ReplicaCluster.StartAsync();
        List<string> values = [];
        await cluster.ProduceAllAsync(values, 20);
        await cluster.CheckpointAsync();
        await cluster.KillAsync(Third);
        cluster.Tamper(Third, disk => CutSegment(disk, cluster.Group));
        cluster.Revive(Third);
        await Eventually.TrueAsync(() => cluster[Third].Replicas.HasFailed(cluster.Group));
        Assert.True(HasFiles());

        // The others had a replica once, and it was moved away.
        cluster.Inform(Third, new PartitionImage([Third]));
        await cluster[Third].BarrierAsync();
        Assert.True(cluster[Third].Replicas.HasFailed(cluster.Group));
        Assert.True(HasFiles());

        bool HasFiles() => cluster[Third].Disk.FileExists(SegmentOf(cluster.Group));
    }

    [Fact]
    public async Task A_lost_replica_is_restored_when_the_metadata_names_others()
    {
        await using ReplicaCluster cluster = await ReplicaCluster.StartAsync(nodes: 1);
        NodeId one = cluster.Ids[0];
        PartitionId partitionId = new(new TopicId(Guid.NewGuid()), 0);
        ReplicaAssigned lost = new(partitionId, new TopicPartition("u", 0), [one]) { Directories = [Guid.NewGuid()] };
        cluster[one].Tell(new AssignReplicas([lost]));
        await Eventually.TrueAsync(() => cluster[one].Replicas.HasFailed(partitionId));
        PartitionImage known = new([one, new NodeId(2)]);
        cluster[one].Metadata.Set(ReplicaCluster.Saying(partitionId, known), new KafkaOffset(1));
        cluster[one].Tell(new ReconcileReplicas(
            [lost], [KeyValuePair.Create(partitionId.Topic, ReplicaCluster.Config(1))], [KeyValuePair.Create(partitionId, known)]));
        await Eventually.TrueAsync(() => cluster[one].Find(partitionId) is { View.IsRecovering: true });
        Assert.False(cluster[one].Replicas.HasFailed(partitionId));
    }

    [Fact]
    public async Task The_last_voter_of_the_metadata_keeps_its_damaged_files()
    {
        await using ReplicaCluster cluster = await ReplicaCluster.StartAsync(options: new ClusterOptions { Group = PartitionId.Metadata });
        List<string> values = [];
        await cluster.ProduceAllAsync(values, 20);
        TargetMembers one = new([Third], []);
        foreach (NodeId id in cluster.Ids) cluster.At(id).Replica.Tell(one, ActorRefs.NoSender);
        await Eventually.TrueAsync(() => cluster.At(Third).View is { IsLeader: true, AreReplicasSettled: true, Replicas.Count: 1 });
        await cluster.ProduceAllAsync(values, 1);
        await cluster.CheckpointAsync(Third);
        await cluster.KillAsync(Third);
        cluster.Tamper(Third, disk => CutSegment(disk, cluster.Group));
        cluster.Revive(Third);
        await Eventually.TrueAsync(() => cluster[Third].Replicas.HasFailed(cluster.Group));
        await cluster[Third].BarrierAsync();
        Assert.True(cluster[Third].Replicas.HasFailed(cluster.Group));
        Assert.True(cluster[Third].Disk.FileExists(SegmentOf(cluster.Group)));
    }

    [Fact]
    public async Task The_only_in_sync_replica_keeps_its_damaged_files_during_a_move()
    {
        // A replica reports its damage after it has followed a leader for twice this limit.
        ClusterOptions options = new() { Limits = new PartitionLimits { ReplicaLagMax = TimeSpan.FromSeconds(1) } };
        await using ReplicaCluster cluster = await ReplicaCluster.StartAsync(options: options);
        List<string> values = [];
        await cluster.ProduceAllAsync(values, 5);
        await cluster.AllShowAsync(values);
        await cluster.CheckpointAsync();
        PartitionId partitionId = cluster.Group;
        MetadataImage image = ReplicaCluster.Saying(partitionId, new PartitionImage([Third]))
            .Apply(new ReassignmentChanged(
                partitionId.Topic, partitionId.Partition, [new NodeId(1), Third], [Guid.Empty, Guid.Empty], [new NodeId(1)], [Third]));
        cluster.Inform(Third);
        cluster[Third].Metadata.Set(image, new KafkaOffset(2));
        Partition third = cluster.At(Third);
        third.ReportDamage("by a test");
        await Eventually.TrueAsync(() => cluster[Third].Lines.Any(line => line.Contains("so it stays", StringComparison.Ordinal)));
        await cluster[Third].BarrierAsync();
        Assert.Same(third, cluster.At(Third));
        await cluster.ProduceAllAsync(values, 1);
        await cluster.AllShowAsync(values);
    }

    [Fact]
    public async Task A_wiped_replica_does_not_help_to_elect_a_leader_without_acknowledged_records()
    {
        await using ReplicaCluster cluster = await ReplicaCluster.StartAsync();
        List<string> values = [];
        await cluster.ProduceAllAsync(values, 5);
        NodeId leads = cluster.NodeOf(await cluster.LeaderAsync());
        NodeId[] others = [.. cluster.Ids.Where(id => id != leads)];
        cluster.Isolate(others[0]);
        await cluster.ProduceAllAsync(values, 1); // Only the leader and one follower have it.
        await cluster.KillAsync(leads);
        Partition wiped = await cluster.WipeAsync(others[1]);
        cluster.Isolate(others[0], isCut: false);
        await Eventually.TrueAsync(() => cluster[others[0]].Hub.IsAlive(others[1]) && cluster[others[1]].Hub.IsAlive(others[0]));
        await cluster.RestartAsync(leads);
        await cluster.ProduceAllAsync(values, 1);
        await cluster.AllShowAsync(values);
        await Eventually.TrueAsync(() => !wiped.View.IsRecovering);
    }

    [Fact]
    public async Task A_receiver_keeps_its_log_when_a_message_falsely_reports_a_gap()
    {
        await using ReplicaCluster cluster = await ReplicaCluster.StartAsync();
        List<string> values = [];
        await cluster.ProduceAllAsync(values, 5);
        await cluster.AllShowAsync(values);
        NodeId leader = cluster.NodeOf(await cluster.LeaderAsync());
        NodeId follower = cluster.Ids.First(id => id != leader);

        // A message from a sender, maybe from before its restart, about a position that this replica has not reached.
        SnapshotPoint point = new(new LogIndex(1_000), new Term(1), new KafkaOffset(50), KafkaOffset.Zero);
        byte[] far = ReplicaCluster.Idempotent(40, "far").Build();
        RecordBatchStamp.Place(far, new KafkaOffset(40), new LeaderEpoch(1));
        byte[] state = ReplicaState.Write(new Membership([.. cluster.Ids]), EpochHistory.Empty, new ProducerStates(10), StateParts.Empty);
        Tell(1, SnapshotPart.Offer, []);
        Tell(1, SnapshotPart.Batches, far);
        Tell(2, SnapshotPart.Offer, []);
        Tell(2, SnapshotPart.State, state);

        await cluster.ProduceAllAsync(values, 1);
        await cluster.AllShowAsync(values);

        void Tell(long transfer, SnapshotPart part, byte[] bytes)
        {
            SnapshotMessage message = new()
            {
                Group = cluster.Group,
                Part = part,
                From = leader,
                Transfer = transfer,
                Point = point,
                Payload = bytes.Length > 0 ? cluster[follower].Buffers.Copy(bytes) : BufferSlice.Empty,
            };
            cluster.At(follower).Replica.Tell(new PeerSnapshot(message), Akka.Actor.ActorRefs.NoSender);
        }
    }

    private static string SegmentOf(PartitionId partitionId) => $"/data/logs/{partitionId}/{0:D20}.log";

    private static void CutSegment(MemoryDisk disk, PartitionId partitionId)
    {
        using IDiskFile segment = disk.Open(SegmentOf(partitionId), DiskOpen.ReadWrite);
        segment.Truncate(segment.Length / 2);
        segment.Sync();
    }
}
