using Chronik.Model;

namespace Chronik.Metadata.Tests;

public sealed class DemotionTests
{
    private static readonly NodeId One = new(1);

    [Theory]
    [InlineData(1, 0)]
    [InlineData(3, 12)]
    public void A_demoted_broker_is_not_the_first_replica_of_new_partitions_even_after_balancing(int factor, int replicas)
    {
        World world = new(3);
        World.Granted(Demote(world, 1));
        World.Granted(world.Create("t", 12, factor));
        Assert.DoesNotContain(world.Image.Topics["t"].Partitions, partition => partition.Replicas[0] == One);
        Assert.Equal(replicas, world.Image.ReplicaCounts.GetValueOrDefault(One));
        Assert.Empty(Plan(world));

        World.Granted(Demote(world, 1, isDemoted: false));
        Assert.Contains(Plan(world), move => move.To[0] == One);
    }

    [Fact]
    public void A_demotion_moves_no_replica()
    {
        World world = new(4);
        World.Granted(world.Create("t", 12, 3));
        World.Granted(world.Create("single", 4, 1));
        World.Granted(Demote(world, 1));
        Assert.DoesNotContain(Plan(world), move => move.MovesReplica);
    }

    [Fact]
    public void A_demotion_survives_a_registration_and_a_restatement_but_no_backup_or_take_over()
    {
        World world = new(3);
        World.Granted(Demote(world, 1));
        world.Fence(1);
        World.Granted(world.Register(1, rack: "other"));
        Assert.True(world.Image.Brokers[One].IsDemoted);
        MetadataImage stated = world.Image.ToRecords().Aggregate(MetadataImage.Empty, (image, record) => image.Apply(record));
        Assert.Equal([One], stated.Brokers.Values.Where(broker => broker.IsDemoted).Select(broker => broker.Id));

        Assert.False(MetadataBackup.Includes(new BrokerDemotionChanged(One, IsDemoted: true)));
        world.Apply(TakenOver.Records(world.Image, One, "heir"));
        Assert.False(world.Image.Brokers[One].IsDemoted);
    }

    [Fact]
    public void A_dry_run_and_a_repeated_request_change_nothing()
    {
        World world = new(2);
        Assert.Empty(world.Do(new DemoteBroker(One, IsDemoted: true, ValidateOnly: true)).Records);
        foreach (bool isDemoted in (bool[])[true, false])
        {
            Assert.Single(world.Do(new DemoteBroker(One, isDemoted)).Records);
            Decision again = world.Do(new DemoteBroker(One, isDemoted));
            ItemResult result = again.Results.Single();
            Assert.Equal((KafkaError.None, isDemoted ? "It was demoted already." : "It was not demoted."), (result.Error, result.Message));
            Assert.Empty(again.Records);
        }
    }

    [Fact]
    public void An_unknown_broker_and_the_last_one_that_can_lead_are_refused()
    {
        World world = new(3);
        World.Refused(Demote(world, 7), KafkaError.BrokerIdNotRegistered, "No broker has the id 7");
        World.Granted(Demote(world, 1));
        world.Fence(2);
        World.Refused(Demote(world, 0), KafkaError.PolicyViolation, "No other broker can lead in place of broker 0");
    }

    private static ItemResult Demote(World world, int id, bool isDemoted = true) =>
        world.Do(new DemoteBroker(new NodeId(id), isDemoted)).Results.Single();

    private static IReadOnlyList<BalancerMove> Plan(World world) => Balancer.Plan(world.Image, new BalancerInput()).Moves;
}
