using Akka.Actor;
using Chronik.Broker.Partitions;
using Chronik.Broker.Tests.Cluster;
using Chronik.Metadata;
using Chronik.Model;
using Xunit;

namespace Chronik.Broker.Tests;

/// <summary>Replicas and nodes that are added and removed at run time.</summary>
public sealed class MembersTests
{
    [Fact]
    [Trait("Tier", "2")]
    [Trait("Systems", "All")]
    public async Task A_partition_accepts_records_during_moves()
    {
        await using NodeCluster cluster = await NodeCluster.FoundAsync(3);
        await cluster.CreateAsync(1, 2, 3);
        await cluster.ProduceAsync();
        await cluster.JoinAsync(4);
        await cluster.ProduceDuringAsync(cluster.MoveAsync(4, 2, 3)); // The leader's replica moves away.
        await cluster.ShowsAsync(2, 3, 4);
        await cluster.ProduceDuringAsync(cluster.MoveAsync(1)); // All replicas move away, and node 1 gets one again.
        await cluster.ShowsAsync(1);
        await cluster.ProduceDuringAsync(cluster.MoveAsync(3, 1, 4, 2));
        await cluster.ShowsAsync(1, 2, 3, 4);
        await cluster.ProduceDuringAsync(cluster.MoveAsync(2, 1, 4)); // Fewer replicas, in another order.
        await cluster.ShowsAsync(1, 2, 4);
    }

    [Fact]
    [Trait("Tier", "2")]
    [Trait("Systems", "All")]
    public async Task A_waiting_move_can_be_replaced_or_cancelled_and_survives_its_leader()
    {
        await using NodeCluster cluster = await NodeCluster.FoundAsync(3);
        await cluster.CreateAsync(1, 2);
        await cluster.ProduceAsync();
        await cluster.JoinAsync(4);
        await cluster.KillAsync(4);
        Assert.Equal(KafkaError.None, (await cluster.DoAsync(new AlterReassignments([new("t", 0, NodeCluster.Ids(1, 2, 4))]))).Error);
        for (int i = 0; i < 10; i++) await cluster.ProduceAsync();
        Assert.True(cluster.Image.Topics["t"].Partitions[0].IsMoving);
        Assert.Equal(KafkaError.None, (await cluster.DoAsync(new AlterReassignments([new("t", 0, null)]))).Error);
        await cluster.ThereAsync(1, 2);

        Assert.Equal(KafkaError.None, (await cluster.DoAsync(new AlterReassignments([new("t", 0, NodeCluster.Ids(4, 2, 3))]))).Error);
        await cluster.KillAsync(1);
        await cluster.JoinAsync(1);
        await cluster.JoinAsync(4);
        await cluster.ProduceDuringAsync(cluster.ThereAsync(4, 2, 3));
        await cluster.ShowsAsync(2, 3, 4);
    }

    [Fact]
    public async Task The_balancer_respects_an_operators_placement()
    {
        await using NodeCluster cluster = await NodeCluster.FoundAsync(2, balances: true);
        NewTopic topic = new()
        {
            Name = "t",
            Assignments = [.. Enumerable.Range(0, 4).Select(i => new PartitionAssignment(i, NodeCluster.Ids(1 + (i % 2))))],
        };
        Assert.Equal(KafkaError.None, (await cluster.DoAsync(new CreateTopics([topic]))).Error);
        Assert.Equal(KafkaError.None, (await cluster.DoAsync(new AlterReassignments([new("t", 2, NodeCluster.Ids(2))]))).Error);
        await cluster.MoveAsync(2);

        // The number of moves is an estimate, which may be a moment old.
        BalancerStatus? status = await Eventually.GetAsync(
            async () => (await cluster[1].Operator.DescribeAsync()).Balancer, balancer => balancer is { State: "waiting", MovesLeft: 2 });
        Assert.Contains("an operator placed partitions less than 10 minutes ago", status!.Reason, StringComparison.Ordinal);
        Assert.Equal(KafkaError.None, (await cluster[1].Operator.BalanceAsync()).Error);
        await Eventually.TrueAsync(() => cluster.Image.ReplicaCounts.GetValueOrDefault(new NodeId(1)) == 2);
    }

    [Fact]
    [Trait("Tier", "2")]
    [Trait("Systems", "All")]
    public async Task An_order_for_the_balancer_waits_for_the_next_controller()
    {
        await using NodeCluster cluster = await NodeCluster.FoundAsync(3);
        await cluster.VotesAsync(1, 2, 3);
        NodeId lost = await Eventually.GetAsync(() => Task.FromResult(cluster[1].Controller), controller => controller.IsSome);
        ChronikNode asked = cluster.Nodes.First(node => node.Id != lost);
        Task killed = cluster.KillAsync(lost.Value);
        await Eventually.TrueAsync(() => !asked.IsReachable(lost));
        Assert.Equal(KafkaError.None, (await asked.Operator.BalanceAsync()).Error);
        await killed;
    }

    [Fact]
    [Trait("Tier", "2")]
    [Trait("Systems", "All")]
    public async Task A_lost_node_can_be_replaced()
    {
        await using NodeCluster cluster = await NodeCluster.FoundAsync(3);
        await cluster.CreateAsync(3, 1, 2);
        await cluster.VotesAsync(1, 2, 3);
        await cluster.ProduceAsync();
        await cluster.KillAsync(3);
        await cluster.JoinAsync(4);
        await cluster.VotesAsync(1, 2, 3); // Node 3 may return, so it keeps its vote.
        await Eventually.TrueAsync(() => !cluster.Image.Brokers[new NodeId(3)].IsLive);
        ItemResult refused = await cluster.DoAsync(new UnregisterBroker(new NodeId(3)));
        Assert.Equal(KafkaError.InvalidRequest, refused.Error);
        Assert.Contains("1 replica", refused.Message, StringComparison.Ordinal);
        await cluster.ProduceDuringAsync(cluster.MoveAsync(4, 1, 2));
        Assert.Equal(KafkaError.None, (await cluster.DoAsync(new UnregisterBroker(new NodeId(3)))).Error);
        await cluster.VotesAsync(1, 2, 4);
        await cluster.KillAsync(2);
        await cluster.ProduceDuringAsync(Task.CompletedTask);
        await cluster.ShowsAsync(1, 4);

        // A new machine with the id of a lost one starts as a new member.
        await cluster.JoinAsync(3, isWiped: true);
        await cluster.ProduceDuringAsync(cluster.MoveAsync(3, 1, 4));
        await cluster.ShowsAsync(1, 3, 4);
    }

    [Fact]
    public async Task A_founder_that_lost_its_disk_knows_that_it_votes_on_the_metadata()
    {
        await using NodeCluster cluster = await NodeCluster.FoundAsync(3);
        await cluster.KillAsync(3);
        await cluster.JoinAsync(3, isWiped: true);
        Partition metadata = cluster[3].Find(PartitionId.Metadata.Topic, PartitionId.Metadata.Partition)!;
        await Eventually.TrueAsync(() => !metadata.View.IsRecovering);
        Assert.Equal([1, 2, 3], metadata.View.Replicas.Select(node => node.Value).Order());
    }

    [Fact]
    [Trait("Tier", "2")]
    [Trait("Systems", "All")]
    public async Task A_cluster_of_one_node_can_grow_and_lose_its_first_node()
    {
        await using NodeCluster cluster = await NodeCluster.FoundAsync(1);
        await cluster.CreateAsync(1);
        await cluster.ProduceAsync();
        await cluster.JoinAsync(2);
        await cluster.VotesAsync(1);
        await cluster.JoinAsync(3);
        await cluster.VotesAsync(1, 2, 3);
        await cluster.ProduceDuringAsync(cluster.MoveAsync(1, 2, 3));
        await cluster.KillAsync(1);
        await cluster.ProduceDuringAsync(Task.CompletedTask);

        // With an empty disk, the node has forgotten that it created the cluster.
        await cluster.JoinAsync(1, isWiped: true);
        await cluster.ShowsAsync(1, 2, 3);
        await cluster.VotesAsync(1, 2, 3);
        await cluster.RecoveredAsync(1);
        await cluster.KillAsync(2);
        await cluster.ProduceDuringAsync(Task.CompletedTask);
        await cluster.ShowsAsync(1, 3);
    }

    [Fact]
    public async Task A_replica_survives_repeated_moves_away_and_back()
    {
        await using ReplicaCluster cluster = await ReplicaCluster.StartAsync(nodes: 1);
        ClusterNode node = cluster.Nodes.Single();
        await cluster.ProduceAsync("a");
        for (int round = 0; round < 20; round++)
        {
            Partition? former = node.Find(cluster.Group);
            for (int i = 0; i < 3; i++)
            {
                node.Tell(new UnassignReplicas([cluster.Group], AreElsewhere: true));
                node.Tell(new AssignReplicas([new ReplicaAssigned(cluster.Group, new TopicPartition("t", 0), [.. cluster.Ids])]));
            }

            Partition? anew = null; // This may not be the last one yet.
            await Eventually.TrueAsync(() =>
                (anew = node.Find(cluster.Group)) is { View: { IsLeader: true, Failure: null } } && anew != former);
            Assert.Equal(0, anew!.View.HighWatermark.Value);
        }
    }

    [Fact]
    [Trait("Tier", "2")]
    [Trait("Systems", "All")]
    public async Task Removed_brokers_stop_when_they_have_no_vote_on_the_metadata()
    {
        await using NodeCluster cluster = await NodeCluster.FoundAsync(3);
        await cluster.VotesAsync(1, 2, 3);
        foreach (int id in new[] { 3, 2 })
        {
            await cluster.RemoveAsync(id);
            await cluster.VotesAsync([.. Enumerable.Range(1, id - 1)]); // They can also elect a leader.
        }
    }

    [Fact]
    [Trait("Tier", "2")]
    [Trait("Systems", "All")]
    public async Task A_returning_node_finds_the_cluster_after_all_others_were_replaced()
    {
        await using NodeCluster cluster = await NodeCluster.FoundAsync(3);
        await cluster.KillAsync(3);
        foreach (int id in new[] { 4, 5, 6 }) await cluster.JoinAsync(id);
        foreach (int id in new[] { 1, 2 }) await cluster.RemoveAsync(id);
        await cluster.JoinAsync(3); // Its former metadata names only one of the running nodes, the fourth.
        foreach (ChronikNode node in cluster.Nodes)
            await Eventually.TrueAsync(() => cluster.Nodes.All(other => node.IsReachable(other.Id)));
    }

    [Fact]
    [Trait("Tier", "2")]
    public async Task A_status_from_old_metadata_says_that_the_node_is_starting()
    {
        await using NodeCluster cluster = await NodeCluster.FoundAsync(3);
        Partition metadata = cluster[3].Find(PartitionId.Metadata.Topic, PartitionId.Metadata.Partition)!;
        KafkaOffset known = metadata.View.HighWatermark;
        await Eventually.TrueAsync(() =>
        {
            metadata.Replica.Tell(StartCheckpoint.Instance, ActorRefs.NoSender); // Without a leader, a node reads only up to a checkpoint.
            return metadata.View.Log.DurableTo >= known.Value;
        });
        await cluster.KillAsync(3);
        await cluster.JoinAsync(4);
        foreach (int id in new[] { 1, 2, 4 }) await cluster.KillAsync(id);

        cluster.Begin(3);
        ClusterStatus old = await Eventually.GetAsync(cluster[3].Operator.DescribeAsync, status => status.Nodes.Count > 0);
        Assert.DoesNotContain(old.Nodes, node => node.Id.Value == 4);
        Assert.True(old.IsStarting);

        await cluster.JoinTogetherAsync(1, 2, 4);
        ClusterStatus loaded = await Eventually.GetAsync(cluster[3].Operator.DescribeAsync, status => !status.IsStarting);
        Assert.Equal(4, loaded.Nodes.Count);
    }

    [Fact]
    [Trait("Tier", "2")]
    [Trait("Systems", "All")]
    public async Task The_metadatas_voters_are_read_from_its_log_at_the_next_start()
    {
        await using NodeCluster cluster = await NodeCluster.FoundAsync(1);
        await cluster.JoinAsync(2);
        await cluster.JoinAsync(3);
        await cluster.VotesAsync(1, 2, 3);
        foreach (int id in new[] { 1, 2, 3 }) await cluster.KillAsync(id);
        await cluster.JoinTogetherAsync(2, 3);
        await cluster.VotesAsync(1, 2, 3);
        await cluster.CreateAsync(2, 3);
        await cluster.ProduceAsync();
    }
}
