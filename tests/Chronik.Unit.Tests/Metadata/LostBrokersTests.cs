using Chronik.Model;
using static Chronik.Metadata.Tests.World;

namespace Chronik.Metadata.Tests;

/// <summary>The metadata after brokers were lost for good.</summary>
public sealed class LostBrokersTests
{
    [Fact]
    public void A_topic_returns_to_its_factor_in_other_racks_also_after_a_second_take_over()
    {
        World world = new(3);
        Granted(world.Create("t", 1, 3));
        TakeOver(world);
        world.Apply(world.Image.ToRecords());
        TakeOver(world);
        world.Register(1, rack: "a");
        Assert.Equal(Nodes(0, 1), Assert.Single(Moves(world)).To);
        world.Register(2, rack: "a");
        world.Register(3, rack: "b");
        Assert.Equal(Nodes(0, 1, 3), Assert.Single(Moves(world)).To);
    }

    [Fact]
    public void A_restored_topic_returns_to_its_factor_until_an_operator_lowers_it()
    {
        World world = new(2);
        TopicId id = new(Guid.NewGuid());
        world.Do(new RestoreTopics([new(id, new NewTopic { Name = "t", PartitionCount = 1, ReplicationFactor = 3 })], 1_000, 0));
        world.Register(2);
        Assert.Equal(3, Assert.Single(Moves(world)).To.Length);
        Granted(world.Do(new AlterReassignments([new("t", 0, Nodes(0))], AllowFactorChange: true)).Results.Single());
        Granted(world.Do(new CompleteReassignment(id, 0, new LeaderEpoch(1_001), Nodes(0))).Results.Single());
        Assert.Empty(Moves(world));
    }

    [Theory]
    [InlineData(1, true, 3)]
    [InlineData(2, true, 3)]
    [InlineData(1, false, 1)]
    [InlineData(2, false, 2)]
    public void A_restored_topic_grows_with_the_cluster_unless_its_factor_was_chosen(int factor, bool isDefault, int expected)
    {
        World world = new(1);
        NewTopic topic = new() { Name = "t", PartitionCount = 1, ReplicationFactor = factor, HasDefaultFactor = isDefault };
        world.Do(new RestoreTopics([new(new TopicId(Guid.NewGuid()), topic)], 1_000, 0));
        for (int id = 1; id < 3; id++) world.Register(id);
        Assert.Equal(expected, Moves(world).SingleOrDefault()?.To.Length ?? 1);
    }

    [Fact]
    public void A_take_over_skips_schema_ids()
    {
        World world = new(3);
        Granted(world.Create("t", 1, 3));
        TakeOver(world);
        Assert.Equal(RecoveryGaps.SchemaIds, SchemasTopic.SkippedIds(world.Image));
    }

    [Fact]
    public void Schemas_without_a_majority_are_deleted_only_without_the_registry_and_their_ids_are_skipped()
    {
        World world = new(5, new BrokerSettings { HasRegistry = true });
        Granted(world.Create(Assigned(TopicNames.Schemas, [0, 3, 4]) with { Configs = [new("cleanup.policy", "compact")] }));
        world.Fence(3);
        world.Fence(4);
        Refused(world.Delete(TopicNames.Schemas), KafkaError.PolicyViolation, "holds the schemas");
        world.Context = world.Context with { Settings = new BrokerSettings() };
        DrainBroker remove = new(new NodeId(4), true) { ThenRemove = true };
        Refused(world.Do(remove).Results.Single(), KafkaError.PolicyViolation, "lost for good");
        Granted(world.Delete(TopicNames.Schemas));
        Granted(world.Do(remove).Results.Single());
        Assert.Equal(RecoveryGaps.SchemaIds, SchemasTopic.SkippedIds(world.Image));
    }

    private static void TakeOver(World world) => world.Apply(TakenOver.Records(world.Image, new NodeId(0), "new"));

    private static IReadOnlyList<BalancerMove> Moves(World world) =>
        Balancer.Next(world.Image, new BalancerInput(), BalancerScope.All, moves: 4, leaders: 0);
}
