using Chronik.Broker.Partitions;
using Chronik.Model;
using Chronik.Replication;
using Chronik.Storage.Testing;
using Xunit;

namespace Chronik.Broker.Tests.Actors;

/// <summary>Raft, as the actors of a partition run it.</summary>
public sealed class ReplicaActorTests : ThreeReplicas
{
    [Fact]
    public async Task Three_replicas_elect_one_leader()
    {
        Sys.EventStream.Subscribe(TestActor, typeof(LeadershipChanged));

        RunUntil(() => All.All(replica => replica.Partition.View.Leader == One.Id));

        await ExpectMsgAsync<LeadershipChanged>(changed => changed.Leads && changed.Partition == One.Partition);
        Assert.Equal([One], All.Where(replica => replica.IsLeader));
    }

    [Fact]
    public void A_record_is_acknowledged_when_a_majority_has_it_on_disk()
    {
        RunUntil(() => One.IsLeader);
        Two.IsDiskPaused = Three.IsDiskPaused = true;

        Task<AppendResult> append = One.Append("first");
        RunFor(TimeSpan.FromMilliseconds(200));
        Assert.False(append.IsCompleted);
        Assert.Empty(One.Values);

        Two.IsDiskPaused = false;
        Assert.Equal(KafkaError.None, Run(append).Error);
        Assert.Equal(["first"], One.Values);

        Three.IsDiskPaused = false;
        RunUntil(() => Two.Values is ["first"] && Three.Values is ["first"]);
    }

    [Fact]
    public void A_follower_refuses_records()
    {
        RunUntil(() => One.IsLeader);

        Assert.Equal(KafkaError.NotLeaderOrFollower, Run(Two.Append("first")).Error);
    }

    [Fact]
    public void A_leader_that_is_cut_off_is_replaced_and_drops_what_only_it_has()
    {
        RunUntil(() => One.IsLeader);
        Run(One.Append("committed"));

        One.IsCutOff = true;
        Assert.Equal(KafkaError.NotLeaderOrFollower, Run(One.Append("never acknowledged")).Error);
        RunUntil(() => Two.IsLeader || Three.IsLeader);
        Run(All.Single(replica => replica.IsLeader).Append("later"));

        One.IsCutOff = false;
        RunUntil(() => One.Values is ["committed", "later"]);
    }

    [Fact]
    public async Task A_leader_transfers_its_leadership_on_request()
    {
        RunFor(TimeSpan.FromSeconds(1)); // The successor must have caught up.

        One.Actor.Tell(new TransferLeadership(Three.Id), TestActor);

        await ExpectMsgAsync<TransferAnswer>(answer => answer.Error == KafkaError.None);
        RunUntil(() => Three.IsLeader);
        Assert.False(One.IsLeader);
    }

    [Fact]
    public async Task A_replica_whose_disk_fails_answers_its_producer_and_stops_alone()
    {
        RunUntil(() => One.IsLeader);
        await WatchAsync(One.Actor);
        One.Disk.Fault = (_, operation, _) => operation == DiskOperation.Sync ? new IOException("the disk is broken") : null;

        Assert.Equal(KafkaError.KafkaStorageError, Run(One.Append("first")).Error);

        await ExpectTerminatedAsync(One.Actor);
        Assert.Contains("the disk is broken", One.Partition.View.Failure);
    }
}
