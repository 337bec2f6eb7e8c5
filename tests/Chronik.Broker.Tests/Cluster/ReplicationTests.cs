using Akka.Actor;
using Chronik.Broker.Partitions;
using Chronik.Model;
using Chronik.Protocol.RecordBatches;
using Chronik.Replication;
using Microsoft.Extensions.Time.Testing;
using Xunit;

namespace Chronik.Broker.Tests.Cluster;

/// <summary>A partition on three nodes: acknowledged records survive any failure of a node.</summary>
public sealed class ReplicationTests
{
    /// <summary>All three must be in sync, and a node that lags for a moment is not.</summary>
    private static readonly ClusterOptions Hasty = new()
    {
        MinInsyncReplicas = 3,
        Limits = new PartitionLimits { ReplicaLagMax = TimeSpan.FromSeconds(2) },
    };

    [Fact]
    public async Task Acknowledged_records_have_the_same_order_on_every_replica()
    {
        await using ReplicaCluster cluster = await ReplicaCluster.StartAsync();
        List<string> values = [];
        for (int i = 0; i < 50; i++)
        {
            AppendResult result = await cluster.ProduceAsync($"{i}");
            Assert.Equal(KafkaError.None, result.Error);
            Assert.Equal(new KafkaOffset(i), result.BaseOffset);
            values.Add($"{i}");
        }

        await cluster.AllShowAsync(values);
    }

    [Fact]
    public async Task The_first_voter_leads_and_the_others_know_it()
    {
        await using ReplicaCluster cluster = await ReplicaCluster.StartAsync();
        Partition leader = await cluster.LeaderAsync();
        NodeId leads = cluster.NodeOf(leader);
        await Eventually.TrueAsync(() => cluster.Ids.All(id => cluster.At(id).View.Leader == leads));
        Assert.All(cluster.Ids, id => Assert.Equal(leader.View.Epoch, cluster.At(id).View.Epoch));
        await Eventually.TrueAsync(() => cluster.Ids.All(
            id => cluster[id].Hub.Leaders.Locate(cluster.Group) is { } location && location.Leader == leads && location.Isr.Length == 3));
    }

    [Fact]
    public async Task A_new_leader_has_every_acknowledged_record()
    {
        await using ReplicaCluster cluster = await ReplicaCluster.StartAsync();
        List<string> values = [];
        for (int round = 0; round < 3; round++)
        {
            for (int i = 0; i < 20; i++)
            {
                string value = $"{round}-{i}";
                Assert.Equal(KafkaError.None, (await cluster.ProduceAsync(Idempotent(values.Count, value))).Error);
                values.Add(value);
            }

            NodeId dead = cluster.NodeOf(await cluster.LeaderAsync());
            await cluster.KillAsync(dead);
            AppendResult next = await cluster.ProduceAsync(Idempotent(values.Count, $"after {round}"));
            Assert.Equal((KafkaError.None, new KafkaOffset(values.Count)), (next.Error, next.BaseOffset));
            values.Add($"after {round}");
            await cluster.RestartAsync(dead);
        }

        await cluster.AllShowAsync(values);
    }

    [Fact]
    public async Task Acknowledged_records_survive_the_death_of_all_nodes()
    {
        await using ReplicaCluster cluster = await ReplicaCluster.StartAsync(options: new ClusterOptions { CheckpointBytes = 4 << 10 });
        List<string> values = [];
        for (int i = 0; i < 100; i++)
        {
            string value = $"{i}-{new string('x', 100)}";
            Assert.Equal(KafkaError.None, (await cluster.ProduceAsync(Idempotent(i, value))).Error);
            values.Add(value);
        }

        foreach (NodeId id in cluster.Ids) await cluster.KillAsync(id);
        foreach (NodeId id in cluster.Ids) await cluster.RestartAsync(id);
        Assert.Equal(new KafkaOffset(100), (await cluster.ProduceAsync(Idempotent(100, "last"))).BaseOffset);
        await cluster.AllShowAsync([.. values, "last"]);
    }

    [Fact]
    public async Task The_next_leader_recognises_a_duplicate()
    {
        await using ReplicaCluster cluster = await ReplicaCluster.StartAsync();
        await cluster.ProduceAsync(Idempotent(0, "a"));
        Assert.Equal(new KafkaOffset(1), (await cluster.ProduceAsync(Idempotent(1, "b"))).BaseOffset);
        await cluster.KillAsync(cluster.NodeOf(await cluster.LeaderAsync()));
        Assert.Equal(new KafkaOffset(1), (await cluster.ProduceAsync(Idempotent(1, "b"))).BaseOffset);
        Assert.Equal(KafkaError.OutOfOrderSequenceNumber, (await cluster.ProduceAsync(Idempotent(7, "x"))).Error);
        Assert.Equal(new KafkaOffset(2), (await cluster.ProduceAsync(Idempotent(2, "c"))).BaseOffset);
        await cluster.AllShowAsync(["a", "b", "c"]);
    }

    [Fact]
    public async Task A_durable_uncommitted_duplicate_is_acknowledged_only_with_acks_1()
    {
        // Time stops after the election, so that the leader does not step down.
        FakeTimeProvider time = new();
        await using ReplicaCluster cluster = await ReplicaCluster.StartAsync(options: new ClusterOptions { Time = time });
        Partition leader = await time.RunDuringAsync(cluster.LeaderAsync());
        cluster.Isolate(cluster.NodeOf(leader));
        for (int i = 0; i < 2; i++)
        {
            AppendResult result = await cluster.AppendAsync(leader, Idempotent(0, "a").Build(), RequiredAcks.Leader);
            Assert.Equal((KafkaError.None, KafkaOffset.Zero), (result.Error, result.BaseOffset));
        }
    }

    [Fact]
    public async Task An_isolated_leader_acknowledges_nothing_and_steps_down()
    {
        await using ReplicaCluster cluster = await ReplicaCluster.StartAsync();
        await cluster.ProduceAsync(Idempotent(0, "a"));
        Partition old = await cluster.LeaderAsync();
        NodeId oldNode = cluster.NodeOf(old);
        cluster.Isolate(oldNode);
        Task<AppendResult> lost = cluster.Begin(old, Idempotent(1, "lost").Build());

        await Eventually.TrueAsync(() => !old.View.IsLeader);
        Assert.Equal(KafkaError.NotLeaderOrFollower, (await lost.WaitAsync(Eventually.Timeout)).Error);
        Assert.Equal(new KafkaOffset(1), (await cluster.ProduceAsync(Idempotent(1, "b"))).BaseOffset);
        Assert.Equal(new KafkaOffset(1), old.View.HighWatermark);

        cluster.Isolate(oldNode, isCut: false);
        await cluster.ProduceAsync(Idempotent(2, "c"));
        await cluster.AllShowAsync(["a", "b", "c"]);
        Assert.Equal(3, old.View.LogEndOffset.Value);
    }

    [Fact]
    public async Task Only_acks_1_is_satisfied_with_the_leaders_disk()
    {
        // Time stops after the first record, so that the leader does not step down without answers.
        FakeTimeProvider time = new();
        await using ReplicaCluster cluster = await ReplicaCluster.StartAsync(options: new ClusterOptions { Time = time });
        await time.RunDuringAsync(cluster.ProduceAsync("a"));
        Partition leader = await time.RunDuringAsync(cluster.LeaderAsync());
        NodeId leads = cluster.NodeOf(leader);
        foreach (NodeId other in cluster.Ids) cluster.Link(other, leads).Hold();
        Task<AppendResult> all = cluster.Begin(leader, ReplicaCluster.Batch("b").Build());
        AppendResult one = await cluster.AppendAsync(leader, ReplicaCluster.Batch("c").Build(), RequiredAcks.Leader);
        Assert.Equal((KafkaError.None, new KafkaOffset(2)), (one.Error, one.BaseOffset));
        Assert.False(all.IsCompleted);
        foreach (NodeId other in cluster.Ids) cluster.Link(other, leads).LetGo();
        Assert.Equal(KafkaError.None, (await time.RunDuringAsync(all)).Error);
    }

    [Fact]
    public async Task Writes_are_refused_below_min_insync_replicas()
    {
        await using ReplicaCluster cluster = await ReplicaCluster.StartAsync(options: Hasty);
        Assert.Equal(KafkaError.None, (await cluster.ProduceAsync("a")).Error);
        Partition leader = await cluster.LeaderAsync();
        NodeId dead = cluster.Ids.First(id => id != cluster.NodeOf(leader));
        await cluster.KillAsync(dead);
        await Eventually.TrueAsync(
            () => cluster.Nodes.Any(node => node.Find(cluster.Group) is { View: { IsLeader: true, Isr.Count: 2 } }));
        leader = await cluster.LeaderAsync(); // There may be a new leader.
        Assert.Equal(KafkaError.NotEnoughReplicas, (await cluster.AppendAsync(leader, ReplicaCluster.Batch("b").Build())).Error);
        Assert.Equal(
            KafkaError.None, (await cluster.AppendAsync(leader, ReplicaCluster.Batch("b").Build(), RequiredAcks.Leader)).Error);
        await cluster.RestartAsync(dead);
        Assert.Equal(KafkaError.None, (await cluster.ProduceAsync("c")).Error);
        await cluster.AllShowAsync(["a", "b", "c"]);
    }

    [Fact]
    [Trait("Tier", "2")]
    [Trait("Systems", "All")]
    public async Task An_append_that_too_few_replicas_hold_is_reported()
    {
        // Time stops when all are in sync, so that no replica is late after that. Slow ticks, so that the leader does not step down before
        // it declares the others late.
        FakeTimeProvider time = new();
        TimeSpan tick = TimeSpan.FromSeconds(1);
        await using ReplicaCluster cluster = await ReplicaCluster.StartAsync(options: Hasty with { Time = time, TickInterval = tick });
        AppendResult first = await time.RunDuringAsync(cluster.ProduceAsync("a"));
        Assert.Equal(KafkaError.None, first.Error); // The leader knows that all three have it.
        Partition leader = await cluster.LeaderAsync();
        NodeId leads = cluster.NodeOf(leader);
        NodeId[] others = [.. cluster.Ids.Where(id => id != leads)];
        foreach (NodeId other in others) cluster.Link(leads, other).Hold();
        Task<AppendResult> append = cluster.Begin(leader, ReplicaCluster.Batch("b").Build());
        await cluster.AppendAsync(leader, ReplicaCluster.Batch("c").Build(), RequiredAcks.Leader); // So the earlier one is appended, too.
        Assert.Equal(3, leader.View.Isr.Count);
        await cluster.KillAsync(others[0]);
        for (int ticks = 0; leader.View is { IsLeader: true, Isr.Count: 3 }; ticks++)
        {
            Assert.InRange(ticks, 0, 100);
            time.Advance(tick);
            await leader.DescribeQuorumAsync(); // The ISR actor has processed the tick.
        }

        cluster.Link(leads, others[1]).LetGo();
        AppendResult result = await append.WaitAsync(Eventually.Timeout);
        Assert.Equal(KafkaError.NotEnoughReplicasAfterAppend, result.Error);
        Assert.NotEqual(KafkaOffset.Unknown, result.BaseOffset); // Coordinators need the offset of a committed write.
    }

    [Fact]
    public async Task A_sleeping_group_keeps_its_leader_and_wakes_for_an_append_or_a_lost_node()
    {
        // This clock waits for a busy machine, so the leader does not step down.
        FakeTimeProvider time = new();
        await using ReplicaCluster cluster = await ReplicaCluster.StartAsync(options: new ClusterOptions { Time = time });
        await time.RunDuringAsync(cluster.ProduceAsync("a"));
        Partition leader = await time.RunDuringAsync(cluster.LeaderAsync());
        await time.RunUntilAsync(() => cluster.Nodes.All(node => node.AwakeGroups == 0));
        Assert.Same(leader, await time.RunDuringAsync(cluster.LeaderAsync()));
        LeaderEpoch epoch = leader.View.Epoch;
        Assert.Equal(KafkaError.None, (await time.RunDuringAsync(cluster.Begin(leader, ReplicaCluster.Batch("b").Build()))).Error);
        Assert.Equal(epoch, leader.View.Epoch);

        await time.RunUntilAsync(() => cluster.Nodes.All(node => node.AwakeGroups == 0));
        await cluster.KillAsync(cluster.NodeOf(leader));
        Assert.Equal(new KafkaOffset(2), (await time.RunDuringAsync(cluster.ProduceAsync("c"))).BaseOffset);
        await time.RunUntilAsync(() => cluster.Nodes.All(node => cluster.At(node.Id).View.HighWatermark.Value >= 3));
        await cluster.AllShowAsync(["a", "b", "c"]);
    }

    [Fact]
    public async Task A_waking_leader_serves_reads_before_its_next_heartbeat()
    {
        FakeTimeProvider time = new();
        await using ReplicaCluster cluster = await ReplicaCluster.StartAsync(options: new ClusterOptions { Time = time });
        await time.RunDuringAsync(cluster.ProduceAsync("a"));
        await time.RunUntilAsync(() => cluster.Nodes.All(node => node.AwakeGroups == 0));
        Partition leader = await time.RunDuringAsync(cluster.LeaderAsync());

        // The lease from the last heartbeats ends, and there will be no others. Then time stops, so the lease from the pings lasts.
        foreach (ClusterNode node in cluster.Nodes) node.StopTicking();
        long asleep = time.GetTimestamp();
        await time.RunUntilAsync(() => time.GetElapsedTime(asleep) > TimeSpan.FromSeconds(1) && leader.View.IsLeader);
        LeaderEpoch epoch = leader.View.Epoch;

        Assert.Equal(KafkaError.None, (await cluster.AppendAsync(leader, ReplicaCluster.Batch("b").Build())).Error);
        await Eventually.TrueAsync(() => leader.View.IsLeader);
        Assert.Equal(epoch, leader.View.Epoch);
        Assert.True(cluster[cluster.NodeOf(leader)].AwakeGroups > 0); // The lease does not come from sleeping.
    }

    [Fact]
    public async Task A_leadership_transfer_loses_no_record()
    {
        await using ReplicaCluster cluster = await ReplicaCluster.StartAsync();
        List<string> values = [];
        await cluster.ProduceAllAsync(values, 5);
        Partition old = await cluster.LeaderAsync();
        NodeId next = cluster.Ids.First(id => id != cluster.NodeOf(old));
        await cluster.LeadAsync(next);
        Assert.False(old.View.IsLeader);
        await cluster.ProduceAllAsync(values, 5);
        await cluster.AllShowAsync(values);
    }

    [Fact]
    public async Task Deleted_records_stay_deleted_under_the_next_leader()
    {
        await using ReplicaCluster cluster = await ReplicaCluster.StartAsync();
        for (int i = 0; i < 10; i++) await cluster.ProduceAsync($"{i}");
        DeleteRecordsResult result = await (await cluster.LeaderAsync()).DeleteRecordsAsync(new KafkaOffset(4));
        Assert.Equal(new DeleteRecordsResult(KafkaError.None, new KafkaOffset(4)), result);
        await cluster.KillAsync(cluster.NodeOf(await cluster.LeaderAsync()));
        Partition next = await cluster.LeaderAsync();
        Assert.Equal(["4", "5", "6", "7", "8", "9"], NodeFixture.Values(next));
    }

    [Fact]
    public async Task Records_deleted_by_retention_stay_deleted_under_the_next_leader()
    {
        await using ReplicaCluster cluster = await ReplicaCluster.StartAsync();
        for (int i = 0; i < 10; i++) await cluster.ProduceAsync($"{i}");
        await Eventually.TrueAsync(() => cluster.Ids.All(id => cluster.At(id).View.HighWatermark.Value == 10));
        Partition leader = await cluster.LeaderAsync();
        TopicConfig config = ReplicaCluster.Config(1) with { RetentionMs = 1 }; // Retention uses the records' timestamps, which are old.
        leader.Replica.Tell(new Configure(config), ActorRefs.NoSender);
        leader.Replica.Tell(ApplyRetention.Instance, ActorRefs.NoSender);
        await Eventually.TrueAsync(() => leader.View.LogStartOffset.Value == 10);
        await cluster.KillAsync(cluster.NodeOf(leader));
        Assert.Equal(10, (await cluster.LeaderAsync()).View.LogStartOffset.Value);
    }

    /// <summary>Both followers lose power before they have synced a record. This is the risk of relaxed durability.</summary>
    [Fact]
    [Trait("Tier", "2")]
    [Trait("Systems", "All")]
    public async Task Unsynced_records_that_a_majority_has_lost_disappear_everywhere()
    {
        // On a busy machine, an election may sync the record before the power fails.
        for (int attempt = 1; !await LoseUnsyncedRecordAsync(); attempt++) Assert.True(attempt < 3, "the record was synced each time");
    }

    private static async Task<bool> LoseUnsyncedRecordAsync()
    {
        await using ReplicaCluster cluster = await ReplicaCluster.StartAsync(options: new ClusterOptions { FillsAhead = false });
        TopicConfig relaxed = ReplicaCluster.Config(1) with { Durability = Durability.Relaxed };
        await cluster.ProduceAsync("a");
        await cluster.AllShowAsync(["a"]); // A slow follower would sync the next record together with this one.
        foreach (NodeId id in cluster.Ids) cluster.At(id).Replica.Tell(new Configure(relaxed), ActorRefs.NoSender);
        Assert.Equal(new KafkaOffset(1), (await cluster.ProduceAsync("b")).BaseOffset);
        await Eventually.TrueAsync(() => cluster.Ids.All(id => cluster.At(id).View.HighWatermark.Value == 2));
        NodeId leads = cluster.NodeOf(await cluster.LeaderAsync());
        cluster.Isolate(leads);
        NodeId[] others = [.. cluster.Ids.Where(id => id != leads)];
        foreach (NodeId other in others) await cluster.KillAsync(other, losesAll: true);
        foreach (NodeId other in others) await cluster.RestartAsync(other);
        Partition? next = null;
        await Eventually.TrueAsync(() => (next = others.Select(cluster.At).FirstOrDefault(at => at.View.IsLeader)) is not null);
        KafkaOffset offset = (await cluster.AppendAsync(next!, ReplicaCluster.Batch("c").Build())).BaseOffset;
        if (offset == new KafkaOffset(2)) return false;
        Assert.Equal(new KafkaOffset(1), offset);
        cluster.Inform(leads);
        cluster.Isolate(leads, isCut: false);
        await Eventually.TrueAsync(() => cluster.TryAt(leads) is { View.Failure: null } at && NodeFixture.Shows(at, "a", "c"));
        await cluster.AllShowAsync(["a", "c"]);
        return true;
    }

    private static RecordBatchBuilder Idempotent(int sequence, string value) => ReplicaCluster.Idempotent(sequence, value);
}
