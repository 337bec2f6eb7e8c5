using System.Collections.Immutable;
using Chronik.Model;

namespace Chronik.Metadata.Tests;

public sealed class PlacementTests
{
    [Fact]
    public void Leaders_and_replicas_are_spread_evenly()
    {
        for (int brokers = 1; brokers <= 6; brokers++)
        {
            for (int factor = 1; factor <= brokers; factor++)
            {
                World world = new(brokers);
                world.Create("a", 7, factor);
                world.Create("b", 1, factor);
                world.Create("c", (30 * brokers) - 8, factor);
                Assert.All(world.Image.PreferredCounts.Values, count => Assert.InRange(count, 29, 31));
                Assert.All(world.Image.ReplicaCounts.Values, count => Assert.InRange(count, (30 * factor) - 1, (30 * factor) + 1));
                Assert.All(Partitions(world), partition => Assert.Equal(factor, partition.Replicas.Distinct().Count()));
            }
        }
    }

    [Fact]
    public void Each_replica_is_in_another_rack_while_there_are_racks()
    {
        World world = new(0);
        for (int id = 0; id < 6; id++) world.Register(id, rack: $"r{id / 2}");
        world.Create("a", 30, 3);
        world.Create("b", 30, 2);
        world.Create("c", 30, 5);
        foreach (PartitionImage partition in Partitions(world))
        {
            int racks = partition.Replicas.Select(replica => replica.Value / 2).Distinct().Count();
            Assert.Equal(Math.Min(3, partition.Replicas.Length), racks);
        }

        Assert.All(world.Image.PreferredCounts.Values, count => Assert.Equal(15, count));
        Assert.All(world.Image.ReplicaCounts.Values, count => Assert.Equal(50, count));
    }

    [Fact]
    public void The_leaderships_of_a_dead_node_go_to_different_nodes()
    {
        World world = new(3);
        world.Create("a", 60, 3);
        int[] seconds = [.. Partitions(world).Where(p => p.Replicas[0].Value == 0).Select(p => p.Replicas[1].Value)];
        Assert.Equal(20, seconds.Length);
        Assert.Equal(10, seconds.Count(second => second == 1));
    }

    [Fact]
    public void A_broker_that_is_away_gets_a_replica_only_when_the_factor_needs_it()
    {
        World world = new(4);
        world.Fence(2);
        World.Granted(world.Create("a", 12, 3));
        Assert.DoesNotContain(Partitions(world), partition => partition.Replicas.Contains(new NodeId(2)));
        World.Granted(world.Create("b", 12, 4));
        Assert.All(world.Image.Topics["b"].Partitions, partition => Assert.NotEqual(2, partition.Replicas[0].Value));
        World.Refused(world.Create("c", 1, 5), KafkaError.InvalidReplicationFactor, "5 time(s)", "only 4 broker(s) are registered");
        World.Refused(world.Create(World.Assigned("c", [2])), KafkaError.InvalidReplicaAssignment, "live");
        World.Granted(world.Create(World.Assigned("c", [2, 0])));
    }

    [Fact]
    public void A_replica_on_a_broker_that_is_away_is_not_in_sync()
    {
        World world = new(3);
        world.Context = world.Context with { IsAway = id => id.Value == 1 }; // The metadata still calls it live.
        World.Granted(world.Create("a", 2, 3));
        World.Granted(world.Extend("a", 4));
        World.Granted(world.Create(World.Assigned("b", [1, 2, 0])));
        Assert.All(Partitions(world), partition => Assert.Equal([0, 2], partition.Isr.Select(node => node.Value).Order()));
        MetadataImage stated = world.Image.ToRecords().Aggregate(MetadataImage.Empty, (image, record) => image.Apply(record));
        Assert.Equal(2, stated.Topics["a"].Partitions[0].Isr.Length);
    }

    [Fact]
    public void Nothing_is_created_for_which_no_leader_could_be_elected()
    {
        World world = new(3);
        world.Fence(0);
        World.Granted(world.Create("a", 1, 3));
        world.Fence(1);
        World.Granted(world.Create("b", 1, 1));
        World.Refused(world.Create("c", 1, 2), KafkaError.InvalidReplicationFactor, "only 1 broker(s) are live of 3", "needs 2");
        World.Refused(world.Extend("a", 2), KafkaError.InvalidReplicationFactor, "needs 2");
    }

    [Fact]
    public void A_new_broker_gets_the_next_partitions()
    {
        World world = new(3);
        world.Create("a", 30, 3);
        world.Register(3);
        world.Create("b", 10, 3);
        Assert.All(world.Image.Topics["b"].Partitions, partition => Assert.Contains(new NodeId(3), partition.Replicas));
        Assert.All(world.Image.Topics["b"].Partitions, partition => Assert.Equal(3, partition.Replicas[0].Value));
    }

    private static ImmutableArray<PartitionImage> Partitions(World world) =>
        [.. world.Image.Topics.Values.OrderBy(topic => topic.Name, StringComparer.Ordinal).SelectMany(topic => topic.Partitions)];
}
