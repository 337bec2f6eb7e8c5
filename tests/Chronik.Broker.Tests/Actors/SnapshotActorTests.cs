using Akka.Actor;
using Chronik.Broker.Partitions;
using Xunit;

namespace Chronik.Broker.Tests.Actors;

/// <summary>The children that send and receive a snapshot. Each test begins with a follower that is too far behind for the WAL.</summary>
public sealed class SnapshotActorTests : ThreeReplicas
{
    private readonly string[] _values = [.. Enumerable.Range(0, 30).Select(number => $"{number}".PadRight(30_000))];

    public SnapshotActorTests()
    {
        RunUntil(() => One.IsLeader);
        Three.IsCutOff = true;
        foreach (string value in _values) Run(One.Append(value));
        One.Actor.Tell(StartCheckpoint.Instance); // Lets the WAL drop the entries.
        RunFor(TimeSpan.FromSeconds(2));
        Three.IsCutOff = false;
    }

    [Fact]
    public void A_child_at_each_end_fills_the_follower_and_ends()
    {
        RunUntil(() => One.Child("snapshot") is not null && Three.Child("snapshot") is not null);

        RunUntil(() => One.Child("snapshot") is null && Three.Child("snapshot") is null);

        Assert.Equal(_values, Three.Values);
    }

    [Fact]
    public void If_the_sender_fails_the_leader_begins_again() => FailChildOf(One);

    [Fact]
    public void If_the_receiver_fails_the_leader_begins_again() => FailChildOf(Three);

    [Fact]
    public void The_sender_ends_with_the_leaders_term()
    {
        RunUntil(() => One.Child("snapshot") is not null);

        One.IsCutOff = true;
        RunUntil(() => !One.Partition.PublishedView.IsLeader);

        Assert.Null(One.Child("snapshot"));
    }

    private void FailChildOf(TestReplica replica)
    {
        RunUntil(() => replica.Child("snapshot") is not null);

        replica.Child("snapshot")!.Tell(Kill.Instance);

        RunUntil(() => Three.Partition.View.HighWatermark.Value == _values.Length);
        Assert.Equal(_values, Three.Values);
        Assert.True(One.IsLeader);
    }
}
