using Chronik.Model;

namespace Chronik.Metadata.Tests;

public sealed class DrainTests
{
    [Fact]
    public void Nothing_new_is_placed_on_a_broker_that_drains()
    {
        World world = new(3);
        World.Granted(Drain(world, 1));
        Assert.True(world.Image.Brokers[new NodeId(1)].IsDraining);
        World.Granted(world.Create("t", 12, 2));
        Assert.All(world.Image.Topics["t"].Partitions, partition => Assert.DoesNotContain(new NodeId(1), partition.Replicas));
        World.Refused(world.Create("u", 1, 3), KafkaError.InvalidReplicationFactor, "draining: 1", "of 3");
        World.Granted(Drain(world, 1, drains: false));
        World.Granted(world.Create("u", 1, 3));
    }

    [Fact]
    public void Draining_survives_a_registration_and_a_restatement()
    {
        World world = new(3);
        World.Granted(Drain(world, 1, remove: true));
        world.Fence(1);
        World.Granted(world.Register(1, rack: "other"));
        BrokerImage broker = world.Image.Brokers[new NodeId(1)];
        Assert.True(broker is { IsDraining: true, IsLeaving: true, IsLive: true, IsOpen: false });
        MetadataImage stated = world.Image.ToRecords().Aggregate(MetadataImage.Empty, (image, record) => image.Apply(record));
        Assert.True(stated.Brokers[new NodeId(1)] is { IsDraining: true, IsLeaving: true });
    }

    [Fact]
    public void A_standby_drains_and_has_no_vote()
    {
        World world = new(4);
        World.Granted(world.Do(new DrainBroker(new NodeId(1), true) { AsStandby = true }).Results.Single());
        Assert.Equal(new NodeId(1), Assert.Single(world.Image.Standbys));
        Assert.Equal(World.Nodes(3, 0, 2), MetadataVoters.Choose(world.Image, [.. World.Nodes(1, 0, 2)], 3, _ => true).AsEnumerable());
        World.Granted(Drain(world, 1)); // The broker is already draining.
        World.Granted(world.Register(1, rack: "other"));
        MetadataImage stated = world.Image.ToRecords().Aggregate(MetadataImage.Empty, (image, record) => image.Apply(record));
        Assert.Equal(new NodeId(1), Assert.Single(stated.Standbys));
        World.Granted(Drain(world, 1, drains: false));
        Assert.Empty(world.Image.Standbys);
        Assert.True(world.Image.Brokers[new NodeId(1)].IsOpen);
    }

    [Fact]
    public void A_standby_that_takes_over_has_the_only_replicas()
    {
        World world = new(4);
        World.Granted(world.Create("t", 5, 3));
        World.Granted(world.Do(new DrainBroker(new NodeId(3), true) { AsStandby = true }).Results.Single());
        IReadOnlyList<MetadataRecord> records = TakenOver.Records(world.Image, new NodeId(3), "new");
        MetadataImage image = records.Aggregate(world.Image, (before, record) => before.Apply(record));
        Assert.Equal(("new", 1, true), (image.ClusterId, image.Brokers.Count, image.Brokers[new NodeId(3)].IsOpen));
        Assert.All(image.Topics["t"].Partitions, partition => Assert.Equal(World.Nodes(3), partition.Replicas.AsEnumerable()));
        Assert.All(image.Topics["t"].Partitions, partition => Assert.Equal(World.Nodes(3), partition.Isr.AsEnumerable()));
        Assert.Equal(5, image.ReplicaCounts[new NodeId(3)]);
        Assert.Empty(image.Standbys);
    }

    [Fact]
    public void A_repeated_drain_request_changes_nothing()
    {
        World world = new(3);
        Assert.Single(world.Do(new DrainBroker(new NodeId(1), true)).Records);
        Assert.Empty(world.Do(new DrainBroker(new NodeId(1), true)).Records);
        Assert.Single(world.Do(new DrainBroker(new NodeId(1), true) { ThenRemove = true }).Records);
        Assert.Empty(world.Do(new DrainBroker(new NodeId(1), true)).Records); // The broker leaves, and drains for that.
        Assert.Single(world.Do(new DrainBroker(new NodeId(1), false)).Records);
        Assert.Empty(world.Do(new DrainBroker(new NodeId(1), false)).Records);
        Assert.False(world.Image.Brokers[new NodeId(1)].IsLeaving);
    }

    [Fact]
    public void The_last_broker_cannot_drain()
    {
        World world = new(3);
        World.Refused(Drain(world, 7), KafkaError.BrokerIdNotRegistered, "7");
        World.Granted(Drain(world, 0));
        world.Fence(1);
        World.Refused(Drain(world, 2), KafkaError.PolicyViolation, "Broker 2 is the last one");
        World.Refused(Drain(world, 2, remove: true), KafkaError.PolicyViolation, "Broker 2 is the last one");
        World.Refused(Drain(new World(1), 0, remove: true), KafkaError.PolicyViolation, "Broker 0 is the last one");
    }

    [Fact]
    public void A_majority_cannot_leave_at_once()
    {
        World world = new(5);
        World.Granted(Drain(world, 0, remove: true));
        World.Granted(Drain(world, 1, remove: true));
        World.Refused(Drain(world, 2, remove: true), KafkaError.PolicyViolation, "Brokers 0, 1, 2", "majority of 5");
        World.Granted(Drain(world, 2));
    }

    [Fact]
    public void A_broker_cannot_go_while_a_topic_needs_it()
    {
        World world = new(3);
        world.Create("a", 1, 2);
        world.Create("big", 1, 3);
        World.Refused(Drain(world, 0, remove: true), KafkaError.PolicyViolation, "'big' has 3 replicas", "only 2");
        Assert.False(world.Image.Brokers[new NodeId(0)].IsDraining);
        world.Delete("big");
        World.Granted(Drain(world, 0, remove: true));
    }

    [Fact]
    public void A_dead_broker_cannot_go_while_only_it_holds_something()
    {
        World world = new(5);
        world.Create(World.Assigned("t", [0, 1, 2]));
        world.Create(World.Assigned("one", [4]));
        world.Fence(4);
        World.Refused(Drain(world, 4, remove: true), KafkaError.PolicyViolation, "one-0", "last replica in sync");
        world.Delete("one");
        World.Granted(Drain(world, 4, remove: true));
        world.Fence(0);
        world.Register(5);
        World.Granted(Drain(world, 0, remove: true));
        World.Granted(Drain(world, 0, drains: false));
        world.Fence(1);
        World.Refused(Drain(world, 0, remove: true), KafkaError.PolicyViolation, "t-0", "only 1 of its 3 replicas");
    }

    private static ItemResult Drain(World world, int id, bool drains = true, bool remove = false) =>
        world.Do(new DrainBroker(new NodeId(id), drains) { ThenRemove = remove }).Results.Single();
}
