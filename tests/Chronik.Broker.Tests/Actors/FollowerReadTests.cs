using Akka.Actor;
using Chronik.Broker.Partitions;
using Xunit;

namespace Chronik.Broker.Tests.Actors;

/// <summary>The <see cref="ReadIndexActor"/> as the child of a real follower. <see cref="ReadIndexActorTests"/> tests it alone.</summary>
public sealed class FollowerReadTests : ThreeReplicas
{
    public FollowerReadTests() => RunUntil(() => All.All(replica => replica.Partition.View.Leader == One.Id));

    [Fact]
    public void A_read_waits_until_the_follower_has_all_that_is_committed()
    {
        Three.IsCutOff = true;
        Run(One.Append("first"));
        Three.IsCutOff = false;
        Assert.Empty(Three.Values);

        Assert.True(Run(Three.Partition.ConfirmReadAsync()));

        Assert.Equal(["first"], Three.Values);
    }

    [Fact]
    public void A_follower_that_is_cut_off_confirms_no_read()
    {
        Three.IsCutOff = true;

        Assert.False(Run(Three.Partition.ConfirmReadAsync()));
    }

    [Fact]
    public void The_child_begins_with_the_first_read_and_ends_when_it_is_idle()
    {
        Assert.Null(Two.Child("read-index"));

        Run(Two.Partition.ConfirmReadAsync());
        Assert.NotNull(Two.Child("read-index"));

        RunFor(2 * ReadIndexActor.IdleTime);
        RunUntil(() => Two.Child("read-index") is null);
        Assert.True(Run(Two.Partition.ConfirmReadAsync()));
    }

    [Fact]
    public void A_failing_child_refuses_its_reads_and_the_next_read_gets_a_new_one()
    {
        Task<bool> waiting = Two.Partition.ConfirmReadAsync();

        Two.Child("read-index")!.Tell(Kill.Instance);

        Assert.False(Run(waiting));
        Assert.True(Run(Two.Partition.ConfirmReadAsync()));
    }
}
