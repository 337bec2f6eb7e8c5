using Chronik.Broker.Partitions;
using Chronik.Metadata;
using Chronik.Model;
using Xunit;

namespace Chronik.Broker.Tests.Partitions;

public sealed class PartitionHealthTests
{
    private static readonly PartitionImage Resting = new([new NodeId(1), new NodeId(2), new NodeId(3)]);

    private static readonly PartitionImage Moving = Resting with
    {
        Adding = [new NodeId(3)],
        Removing = [new NodeId(2)],
        Move = new KafkaOffset(5),
    };

    [Fact]
    public void A_partition_that_is_being_moved_is_under_replicated_only_when_another_replica_is_out_of_sync()
    {
        Assert.Equal(PartitionProblem.Moving, Look(Moving, 1, 1, 2).Problem);
        Assert.Equal(PartitionProblem.UnderReplicated, Look(Moving, 1, 1).Problem);
        Assert.Equal(PartitionProblem.UnderReplicated, Look(Moving, 1, 1, 3).Problem);
    }

    [Theory]
    [InlineData(PartitionProblem.None, null, 1, 2, 3)]
    [InlineData(PartitionProblem.UnderReplicated, "node 2 is behind", 1, 3)]
    [InlineData(PartitionProblem.UnderMinIsr, "acks=all is refused: 1 in sync, 2 needed; node 2 is behind, node 3 is down", 1)]
    internal void Replicas_out_of_sync_are_named(PartitionProblem problem, string? why, params int[] isr)
    {
        PartitionHealth health = Look(Resting, 1, isr);
        Assert.Equal((problem, why), (health.Problem, health.Why));
        Assert.Equal(3 - isr.Length, health.OutOfSync.Count);
    }

    [Fact]
    public void A_partition_without_a_leader_is_the_most_serious_problem()
    {
        PartitionHealth health = Look(Resting, -1, 1);
        Assert.Equal(PartitionProblem.Leaderless, health.Problem);
        Assert.StartsWith("no leader is known", health.Why, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("its only replica is on node 3, which cannot be reached", 3)]
    [InlineData("no majority: it needs 2 of its 2 replicas, but node 3 cannot be reached", 1, 3)]
    public void A_partition_without_a_majority_names_the_missing_nodes(string why, params int[] replicas) =>
        Assert.Equal(why, Look(new PartitionImage([.. replicas.Select(id => new NodeId(id))]), -1).Why);

    /// <summary>Node 3 is down, and the topic needs 2 in-sync replicas.</summary>
    private static PartitionHealth Look(PartitionImage image, int leader, params int[] isr)
    {
        PartitionLocation location = new(new NodeId(leader), new LeaderEpoch(1), image.Replicas, [.. isr.Select(id => new NodeId(id))], []);
        return PartitionHealth.Of(location, image, () => isr.Length == 1 && image == Resting ? 2 : 1, node => node.Value != 3);
    }
}
