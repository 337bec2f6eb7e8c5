using Chronik.Model;

namespace Chronik.Metadata.Tests;

public sealed class DataCenterTests
{
    private static readonly BalancerInput Calm = new();

    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    [InlineData(3)]
    [InlineData(5)]
    public void A_topics_leaders_and_most_replicas_are_in_its_data_center(int factor)
    {
        World world = Centers(3, 3);
        World.Granted(world.Create("t", 30, factor, (TopicConfigs.LeaderDataCenter, "b")));
        AssertHome(world.Image, "t", "b");
        Assert.Empty(Balancer.Plan(world.Image, Calm).Moves);
        World.Granted(world.Extend("t", 40));
        AssertHome(world.Image, "t", "b");
    }

    [Fact]
    public void By_default_replicas_are_spread_over_data_centers_then_over_racks()
    {
        World world = Centers(4, 4);
        World.Granted(world.Create("t", 40, 4));
        foreach (PartitionImage partition in world.Image.Topics["t"].Partitions)
        {
            Assert.Equal(2, partition.Replicas.Count(replica => CenterOf(world.Image, replica) == "a"));
            Assert.Equal(4, partition.Replicas.Select(replica => world.Image.Brokers[replica].Place).Distinct().Count());
        }

        Assert.InRange(world.Image.PreferredCounts.Values.Max() - world.Image.PreferredCounts.Values.Min(), 0, 1);
    }

    [Theory]
    [InlineData(0)]
    [InlineData(1)]
    [InlineData(2)]
    [InlineData(3)]
    public void The_balancer_follows_when_another_data_center_is_named(int seed)
    {
        Random random = new(seed);
        World world = Centers(2 + random.Next(3), 2 + random.Next(3));
        World.Granted(world.Create("t", 30, 3, (TopicConfigs.LeaderDataCenter, "a")));
        World.Granted(world.Create("u", 30, 3));
        World.Granted(world.Change(ConfigResource.OfTopic("t"), (TopicConfigs.LeaderDataCenter, ConfigOperation.Set, "b")));
        int steps = 0;
        while (Balancer.Next(world.Image, Calm, BalancerScope.All, 1 + random.Next(5), 1 + random.Next(20)) is { Count: > 0 } next)
        {
            AlterReassignments moves = new([.. next.Select(move => new Reassignment(move.Topic, move.Partition, move.To))]);
            Assert.All(world.Do(moves).Results, World.Granted);
            EndMoves(world);
            Assert.True(++steps < 500, "it does not end");
        }

        AssertHome(world.Image, "t", "b");
        Assert.Empty(Balancer.Plan(world.Image, Calm).Moves);
        int[] leads = [.. world.Image.Brokers.Keys.Where(id => CenterOf(world.Image, id) == "b").Select(id => LedBy(world.Image, "t", id))];
        Assert.InRange(leads.Max() - leads.Min(), 0, 3);
    }

    [Fact]
    public void A_data_center_without_brokers_is_refused()
    {
        World world = Centers(1, 1);
        World.Refused(world.Create("t", 1, 1, (TopicConfigs.LeaderDataCenter, "c")), KafkaError.InvalidConfig, "brokers are in a, b");
        World.Granted(world.Create("t", 1, 1));
        World.Refused(
            world.Change(ConfigResource.AllBrokers, (TopicConfigs.LeaderDataCenter, ConfigOperation.Set, "c")),
            KafkaError.InvalidRequest, "no broker is in this data centre");
        World.Granted(world.Change(ConfigResource.AllBrokers, (TopicConfigs.LeaderDataCenter, ConfigOperation.Set, "b")));
        World.Granted(world.Create("u", 4, 2));
        AssertHome(world.Image, "u", "b");
    }

    [Fact]
    public void A_brokers_data_center_is_recorded()
    {
        World world = new(0);
        RegisterBroker register = new(new NodeId(1), [new BrokerEndpoint("PLAINTEXT", "h", 9092)], null) { DataCenter = "a" };
        World.Granted(world.Do(register).Results.Single());
        Assert.True(world.Image.Brokers[register.Id].IsAs(register.ToImage()));
        Assert.Equal("a", world.Image.Brokers[register.Id].DataCenter);
        BrokerRegistered read = Assert.IsType<BrokerRegistered>(MetadataRecordCodec.Read(MetadataRecordCodec.ToBytes(world.Log[^1])));
        Assert.Equal("a", read.DataCenter);
        Assert.Contains(world.Image.ToRecords(), record => record is BrokerRegistered { DataCenter: "a" });
    }

    [Fact]
    public void A_metadata_voter_is_replaced_from_the_same_data_center()
    {
        World world = Centers(4, 4);
        World.Granted(world.Do(new DrainBroker(new NodeId(1), IsDraining: true) { ThenRemove = true }).Results.Single());
        NodeId[] voters = World.Nodes(1, 2, 5); // Brokers of data centre a have odd ids, those of b even ones.
        Assert.Equal(World.Nodes(3, 2, 5), MetadataVoters.Choose(world.Image, [.. voters], 3, _ => true).AsEnumerable());
    }

    /// <summary>Brokers alternate between the data centres a and b, with two in each rack.</summary>
    private static World Centers(int ofA, int ofB)
    {
        World world = new(0);
        for (int i = 0; i < ofA; i++) World.Granted(world.Register((2 * i) + 1, $"r{i / 2}", center: "a"));
        for (int i = 0; i < ofB; i++) World.Granted(world.Register(2 * (i + 1), $"r{i / 2}", center: "b"));
        return world;
    }

    private static void EndMoves(World world)
    {
        foreach (TopicImage topic in world.Image.Topics.Values)
        {
            for (int i = 0; i < topic.Partitions.Length; i++)
            {
                if (!topic.Partitions[i].IsMoving) continue;
                World.Granted(world.Do(
                    new CompleteReassignment(topic.Id, i, new LeaderEpoch(1), [.. topic.Partitions[i].Target])).Results.Single());
            }
        }
    }

    private static void AssertHome(MetadataImage image, string topic, string home)
    {
        foreach (PartitionImage partition in image.Topics[topic].Partitions)
        {
            Assert.Equal(home, CenterOf(image, partition.Replicas[0]));
            int there = partition.Replicas.Count(replica => CenterOf(image, replica) == home);
            Assert.Equal((partition.Replicas.Length + 1) / 2, there);
        }
    }

    private static int LedBy(MetadataImage image, string topic, NodeId node) =>
        image.Topics[topic].Partitions.Count(partition => partition.Replicas[0] == node);

    private static string? CenterOf(MetadataImage image, NodeId node) => image.Brokers[node].DataCenter;
}
