using Chronik.Model;

namespace Chronik.Metadata.Tests;

public sealed class ReplicationFactorTests
{
    private const string Offsets = TopicNames.ConsumerOffsets;

    [Theory]
    [InlineData(TopicNames.ConsumerOffsets, 1)]
    [InlineData(TopicNames.TransactionState, 1)]
    [InlineData(TopicNames.Schemas, 1)]
    [InlineData("payments", -1)]
    public void A_default_factor_grows_with_each_broker_up_to_three_and_a_chosen_one_stays(string name, int factor)
    {
        World world = new(1);
        World.Granted(world.Create(name, 4, factor));
        World.Granted(world.Create("orders", 4, 1));
        world.Register(1);
        Balance(world);
        Assert.Equal([2], Factors(world, name));

        for (int id = 2; id < 5; id++) world.Register(id);
        Balance(world, BalancerScope.Draining); // As with chronik.balancer.enabled = false.

        Assert.Equal([3], Factors(world, name));
        Assert.Equal([1], Factors(world, "orders"));
    }

    [Fact]
    public void A_topic_of_an_earlier_release_grows_and_a_drain_takes_back_only_the_added_replicas()
    {
        World world = new(1);
        world.Create("old", 4, 1);
        ForgetChoice(world, "old");
        for (int id = 1; id < 3; id++) world.Register(id);
        world.Create("three", 4, 3);
        Balance(world);
        Assert.Equal([3], Factors(world, "old"));

        Drain(world, 2);
        Balance(world);

        Assert.Equal([2], Factors(world, "old"));
        Assert.Equal([3], Factors(world, "three"));
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void A_topic_of_an_earlier_release_stays_if_the_founders_or_a_setting_show_a_choice(bool wasCreatedByThree)
    {
        World world = new(3, wasCreatedByThree ? null : new([new(BrokerConfigs.DefaultReplicationFactor, "1")]));
        if (wasCreatedByThree) world.Apply(BrokerConfigs.AtFounding(3));
        world.Create("old", 4, 1);
        ForgetChoice(world, "old");

        Balance(world);

        Assert.Equal([1], Factors(world, "old"));
    }

    [Fact]
    public void Two_drains_and_a_cancel_leave_two_copies()
    {
        World world = new(3);
        world.Create("t", 4);
        world.Create(Offsets, 4);
        foreach (int id in (int[])[2, 1])
        {
            Assert.Equal(KafkaError.None, Drain(world, id).Error);
            Balance(world);
        }

        Assert.Equal([1], Factors(world, "t").Union(Factors(world, Offsets)));
        World.Granted(world.Do(new DrainBroker(new NodeId(1), false)).Results.Single());
        Balance(world);

        Assert.Equal([2], Factors(world, "t").Union(Factors(world, Offsets)));
    }

    [Fact]
    public void After_a_take_over_new_topics_need_no_factor_and_only_chosen_ones_stay()
    {
        World world = new(3);
        world.Apply(BrokerConfigs.AtFounding(3));
        world.Create("chosen", 1, 1);
        ForgetChoice(world, "chosen");
        world.Apply(TakenOver.Records(world.Image, new NodeId(0), "heir"));
        Assert.Equal(1, world.Create("new").ReplicationFactor);
        for (int id = 1; id < 3; id++) world.Register(id);

        Balance(world);

        Assert.Equal([3], Factors(world, "new"));
        Assert.Equal([1], Factors(world, "chosen"));
    }

    [Theory]
    [InlineData("setting")]
    [InlineData("command")]
    [InlineData("move")]
    [InlineData("creation")]
    public void An_internal_topic_keeps_the_one_replica_that_an_operator_chose(string way)
    {
        World world = new(way == "setting" ? 1 : 3, way == "setting" ? new([new(InternalTopics.OffsetsFactor, "1")]) : null);
        World.Granted(world.Create(Offsets, 1, way is "setting" or "creation" ? 1 : 3));
        if (way == "command") Assert.Equal(KafkaError.None, Change(world, Offsets, 1).Error);
        if (way == "move") World.Granted(world.Do(new AlterReassignments([new(Offsets, 0, World.Nodes(1))])).Results.Single());
        for (int id = 1; id < 4; id++) world.Register(id);

        Balance(world);

        Assert.Equal([1], Factors(world, Offsets));
    }

    [Theory]
    [InlineData(true, false)]
    [InlineData(false, true)]
    [InlineData(false, false)]
    public void The_third_broker_of_a_small_cluster_can_drain_leave_or_become_a_standby(bool leaves, bool isStandby)
    {
        World world = new(2);
        World.Granted(world.Create(Offsets, 4, 2));
        world.Register(2);
        World.Granted(world.Create("orders", 4));
        Balance(world);
        world.Apply(world.Image.ToRecords().Select(record => MetadataRecordCodec.Read(MetadataRecordCodec.ToBytes(record))));

        ItemResult result = world.Do(new DrainBroker(new NodeId(2), true) { ThenRemove = leaves, AsStandby = isStandby }).Results.Single();
        Balance(world);

        Assert.Equal(KafkaError.None, result.Error);
        Assert.Contains($"lowered to 2 until 3 brokers are in use: {Offsets}, orders.", result.Message);
        Assert.Equal(0, world.Image.ReplicaCounts.GetValueOrDefault(new NodeId(2)));
        Assert.Equal([2], Factors(world, Offsets).Union(Factors(world, "orders")));
        world.Register(3);
        Balance(world);
        Assert.Equal([3], Factors(world, Offsets).Union(Factors(world, "orders")));
    }

    [Theory]
    [InlineData("t", "creation")]
    [InlineData("t", "command")]
    [InlineData("t", "founders")]
    [InlineData("t", BrokerConfigs.DefaultReplicationFactor)]
    [InlineData("t", TopicConfigs.MinInsyncReplicas)]
    [InlineData(Offsets, InternalTopics.OffsetsFactor)]
    [InlineData(Offsets, TopicConfigs.MinInsyncReplicas)]
    public void A_drain_keeps_the_three_replicas_that_an_operator_chose(string topic, string way)
    {
        World world = new(3, BrokerConfigs.Find(way) is null ? null : new([new(way, "3")]));
        if (way == "founders") world.Apply(BrokerConfigs.AtFounding(3));
        World.Granted(world.Create(topic, 1, way == "creation" ? 3 : -1));
        if (way == "command") Change(world, topic, 3);

        World.Granted(Drain(world, 2));
        Balance(world);

        Assert.Equal([3], Factors(world, topic));
    }

    [Fact]
    public void A_standby_does_not_take_the_replica_that_a_setting_keeps_on_a_draining_broker()
    {
        World world = new(3, new([new(InternalTopics.OffsetsFactor, "3")]));
        World.Granted(world.Create(Offsets, 1));
        World.Granted(Drain(world, 1));

        ItemResult result = world.Do(new DrainBroker(new NodeId(2), true) { AsStandby = true }).Results.Single();
        Balance(world);

        Assert.Contains("lowered to 2 ", result.Message);
        Assert.Equal(World.Nodes(0, 1), world.Image.Topics[Offsets].Partitions[0].Replicas.OrderBy(node => node.Value));
    }

    [Fact]
    public void A_drain_lowers_no_factor_at_the_cost_of_a_majority_but_can_be_repeated()
    {
        World world = new(3);
        world.Create("t");
        world.Fence(1);
        World.Granted(Drain(world, 2));
        Assert.Equal(3, world.Image.Topics["t"].ReplicationFactor);

        world.Register(1);
        Drain(world, 2);

        Assert.Equal(2, world.Image.Topics["t"].ReplicationFactor);
    }

    [Fact]
    public void A_lowered_topic_keeps_a_replica_that_an_operator_adds()
    {
        World world = new(3);
        world.Create("t", 1);
        Drain(world, 2);
        Balance(world);
        Assert.Equal([2], Factors(world, "t"));

        world.Register(3);
        World.Granted(world.Do(new AlterReassignments([new("t", 0, World.Nodes(0, 1, 3))])).Results.Single());
        Balance(world);
        Drain(world, 3);

        Assert.Equal([3], Factors(world, "t"));
    }

    [Fact]
    public void Two_brokers_that_drain_at_once_both_become_empty()
    {
        World world = new(4);
        world.Create("t", 8);
        World.Granted(Drain(world, 3));
        Drain(world, 2);

        Balance(world);

        Assert.Equal([8, 8, 0, 0], World.Nodes(0, 1, 2, 3).Select(node => world.Image.ReplicaCounts[node]));
    }

    [Fact]
    public void An_older_plan_of_the_balancer_does_not_grow_a_topic_after_a_drain()
    {
        World world = new(2);
        world.Create(Offsets, 1, 2);
        world.Register(2);
        BalancerMove planned = Balancer.Plan(world.Image, new BalancerInput()).Moves.Single();
        Drain(world, 2);

        Assert.Empty(world.Do(new AlterReassignments([new(Offsets, 0, planned.To)]) { IsFromBalancer = true }).Records);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void A_refused_removal_takes_no_replicas(bool wasCreatedByThree)
    {
        World world = new(3);
        World.Granted(world.Create(Offsets, 1, 3));
        if (wasCreatedByThree) world.Apply(BrokerConfigs.AtFounding(3));
        else World.Granted(world.Create("orders", 1, 3));

        Decision decision = world.Do(new DrainBroker(new NodeId(2), true) { ThenRemove = true });

        World.Refused(decision.Results.Single(), KafkaError.PolicyViolation, "chronik topic replicas");
        Assert.Empty(decision.Records);
    }

    [Fact]
    public void A_factor_from_before_a_take_over_or_a_join_does_not_hold_an_internal_topic_back()
    {
        World world = new(2);
        World.Granted(world.Create(Offsets, 1, 2));
        world.Apply(TakenOver.Records(world.Image, new NodeId(0), "heir"));
        NewTopic early = InternalTopics.TransactionState(world.Image, new NodeId(0), world.Context.Settings, expected: 1);
        for (int id = 1; id < 3; id++) world.Register(id);
        World.Granted(world.Create(early));

        Balance(world);

        Assert.Equal([3], Factors(world, Offsets).Union(Factors(world, TopicNames.TransactionState)));
    }

    [Fact]
    public void An_older_plan_of_the_balancer_does_not_undo_a_lower_factor()
    {
        World world = new(3);
        world.Create("t", 1, 1);
        Change(world, "t", 3);
        BalancerMove planned = Balancer.Plan(world.Image, new BalancerInput()).Moves.Single();
        Change(world, "t", 1);

        Assert.Empty(world.Do(new AlterReassignments([new("t", 0, planned.To)]) { IsFromBalancer = true }).Records);
    }

    [Fact]
    public void New_topics_get_a_replica_on_each_broker_up_to_three()
    {
        World world = new(2);
        Assert.Equal(2, world.Create("two").ReplicationFactor);
        world.Register(2);
        Assert.Equal(3, world.Create("three").ReplicationFactor);
        Assert.Equal(KafkaError.None, world.Do(new DrainBroker(new NodeId(2), true) { AsStandby = true }).Results.Single().Error);
        Assert.Equal(2, world.Create("standby").ReplicationFactor);
    }

    [Fact]
    public void One_command_raises_and_lowers_all_topics_and_covers_added_partitions()
    {
        World world = new(5);
        world.Create("few", 3, 1);
        world.Create("many", 2, 5);
        ItemResult dry = world.Do(new ChangeReplicationFactor(null, 3, ValidateOnly: true)).Results.Single();
        Assert.Equal("Of 5 partition(s) in 2 topic(s), 3 would get more replicas, and 2 fewer.", dry.Message);
        Assert.Equal([5], Factors(world, "many"));

        Assert.Equal(KafkaError.None, Change(world, null, 3).Error);
        World.Granted(world.Extend("few", 6));
        Balance(world);

        Assert.Equal([3], Factors(world, "few").Union(Factors(world, "many")));
        Assert.Empty(world.Do(new ChangeReplicationFactor(null, 3)).Records);
    }

    [Fact]
    public void The_replicas_that_stay_are_live_and_in_different_racks()
    {
        World world = new(0);
        foreach ((int id, string rack) in ((int, string)[])[(0, "a"), (1, "a"), (2, "b"), (3, "b"), (4, "c")]) world.Register(id, rack);
        World.Granted(world.Create(World.Assigned("t", [0, 1, 2, 3, 4])));
        world.Fence(2);

        Change(world, "t", 3);

        Assert.Equal(World.Nodes(0, 3, 4), world.Image.Topics["t"].Partitions[0].Target.ToArray());
    }

    [Fact]
    public void An_impossible_change_is_refused_with_its_cause_and_changes_no_topic()
    {
        World world = new(3);
        World.Granted(world.Create(World.Assigned("a", [0])));
        World.Granted(world.Create(World.Assigned("b", [0, 1, 2])));
        int records = world.Log.Count;

        World.Refused(Change(world, "c", 3), KafkaError.UnknownTopicOrPartition, "'c'");
        World.Refused(Change(world, "a", 4), KafkaError.InvalidReplicationFactor, "the cluster has 3");
        World.Refused(Change(world, "a", 0), KafkaError.InvalidReplicationFactor, "not 0");
        Assert.Equal(records, world.Log.Count);

        world.Fence(1);
        world.Fence(2);
        World.Refused(Change(world, null, 1), KafkaError.InvalidReplicaAssignment, "b-0", "majority");
        Assert.Equal(records + 2, world.Log.Count); // Only the two fenced brokers.
    }

    /// <summary>Leaves the topic as releases up to 0.6 created it.</summary>
    private static void ForgetChoice(World world, string topic) => world.Apply([new FactorWanted(world.Image.Topics[topic].Id, 0)]);

    private static ItemResult Drain(World world, int id) => world.Do(new DrainBroker(new NodeId(id), true)).Results.Single();

    private static ItemResult Change(World world, string? topic, int factor) =>
        world.Do(new ChangeReplicationFactor(topic, factor)).Results.Single();

    private static IEnumerable<int> Factors(World world, string topic) =>
        world.Image.Topics[topic].Partitions.Select(partition => partition.Replicas.Length).Distinct();

    /// <summary>Carries out all moves, as the controller and the leaders do.</summary>
    private static void Balance(World world, BalancerScope scope = BalancerScope.All)
    {
        BalancerInput input = new() { Settings = world.Context.Settings };
        while (true)
        {
            foreach (TopicImage topic in world.Image.Topics.Values)
                for (int i = 0; i < topic.Partitions.Length; i++)
                    world.Do(new CompleteReassignment(topic.Id, i, new LeaderEpoch(1), topic.Partitions[i].Target));
            IReadOnlyList<BalancerMove> moves = Balancer.Next(world.Image, input, scope, moves: 4, leaders: 32);
            if (moves.Count == 0) return;
            AlterReassignments alter = new([.. moves.Select(move => new Reassignment(move.Topic, move.Partition, move.To))]);
            Assert.All(world.Do(alter with { IsFromBalancer = true }).Results, World.Granted);
        }
    }
}
