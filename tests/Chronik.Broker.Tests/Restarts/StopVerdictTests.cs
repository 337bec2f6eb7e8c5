using Chronik.Broker.Restarts;
using Chronik.Metadata;
using Chronik.Model;
using Xunit;

namespace Chronik.Broker.Tests;

/// <summary>May node 1 stop, if the topic t is on the nodes 1, 2 and 3?</summary>
public sealed class StopVerdictTests
{
    private static readonly TopicId Topic = new(Guid.NewGuid());
    private static readonly PartitionId Partition = new(Topic, 0);
    private static readonly SyncDescribed Well = new([], []);

    private static readonly MetadataImage Image = MetadataImage.Empty.Apply(
        new TopicCreated("t", Topic, [new PartitionImage([new(1), new(2), new(3)])], MetadataImage.NoConfigs));

    [Fact]
    public void Yes_if_both_others_have_caught_up() => Assert.Null(Reason(Well));

    [Fact]
    public void No_if_another_replica_cannot_be_counted_on()
    {
        Assert.Equal("partition 0: node 3 is behind", Reason(Well with { Behind = [Partition] }));
        Assert.Equal("partition 0: node 3 is behind", Reason(Well with { Leaderless = [Partition] }));
        Assert.Equal("partition 0: node 3 has a full disk", Reason(Well with { Problem = "has a full disk" }));
        Assert.Equal("partition 0: node 3 does not reach node 2", Reason(Well with { Unreachable = [new(2)] }));
    }

    [Fact]
    public void No_if_another_node_may_not_know_its_replica_yet() =>
        Assert.Equal("partition 0: node 3 is behind", Reason(Well with { Behind = [PartitionId.Metadata] }));

    [Fact]
    public void No_if_the_topic_is_newer_than_the_question() =>
        Assert.Equal("partition 0: it has just got new replicas", Reason(Well, asked: MetadataImage.Empty));

    [Fact]
    public void No_while_the_partition_moves()
    {
        PartitionImage moving = Image.Find(Partition)! with { Removing = [new(2), new(3)] };
        Assert.Equal("partition 0: it is being moved", Reason(Well, now: Image.Apply(moving.ToRecord(Topic, 0))));
    }

    private static string? Reason(SyncDescribed ofThird, MetadataImage? asked = null, MetadataImage? now = null)
    {
        Dictionary<NodeId, SyncDescribed> answers = new() { [new(2)] = Well, [new(3)] = ofThird };
        StopVerdict verdict = new(new NodeId(1), answers, new TopicRisks(Image, new BrokerSettings()));
        return verdict.FindTopicObstacles(asked ?? Image, now ?? Image).SingleOrDefault()?.Reason;
    }
}
