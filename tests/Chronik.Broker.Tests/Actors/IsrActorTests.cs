using Akka.Actor;
using Chronik.Broker.Partitions;
using Chronik.Replication;
using Xunit;

namespace Chronik.Broker.Tests.Actors;

/// <summary>The child that reports a leader's in-sync replicas. The test's actor listens in the place of the node's reporter.</summary>
public sealed class IsrActorTests : ThreeReplicas
{
    public IsrActorTests()
    {
        RunUntil(() => One.IsLeader);
        Sys.EventStream.Subscribe(TestActor, typeof(IsrUpdate));
        Sys.EventStream.Subscribe(TestActor, typeof(IsrEnded));
    }

    [Fact]
    public void A_leader_whose_followers_keep_up_has_no_such_child()
    {
        RunFor(2 * One.Node.Limits.ReplicaLagMax);

        Assert.Null(One.Child("isr"));
        Assert.False(HasMessages);
    }

    [Fact]
    public async Task It_reports_that_a_follower_leaves_and_returns()
    {
        await LoseThreeAsync();

        Three.IsCutOff = false;
        RunUntil(() => One.Partition.View.Isr.Count == 3);

        await ExpectInSyncAsync(One, Two, Three);
    }

    [Fact]
    public async Task After_a_failure_a_new_child_reports_the_latest_set()
    {
        IActorRef failing = await LoseThreeAsync();

        failing.Tell(Kill.Instance);

        await ExpectMsgAsync<IsrEnded>();
        await ExpectInSyncAsync(One, Two);
        Assert.NotEqual(failing, One.Child("isr"));
        Assert.True(One.IsLeader);
    }

    [Fact]
    public async Task It_ends_with_the_leaders_term()
    {
        await LoseThreeAsync();
        IsrEnded end = new(One.Partition.Id, One.Partition.View.Epoch);

        One.IsCutOff = true;
        RunUntil(() => One.Child("isr") is null);

        await FishForMessageAsync(end.Equals);
    }

    private async Task<IActorRef> LoseThreeAsync()
    {
        Three.IsCutOff = true;
        RunUntil(() => One.Child("isr") is not null);
        await ExpectInSyncAsync(One, Two);
        return One.Child("isr")!;
    }

    private async Task ExpectInSyncAsync(params TestReplica[] replicas) =>
        Assert.Equal(replicas.Select(replica => replica.Id), (await ExpectMsgAsync<IsrUpdate>()).Isr);
}
