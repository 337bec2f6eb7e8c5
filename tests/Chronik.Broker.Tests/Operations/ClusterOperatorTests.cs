using Chronik.Broker.Operations;
using Chronik.Metadata;
using Chronik.Model;
using Xunit;

namespace Chronik.Broker.Tests;

public sealed class ClusterOperatorTests
{
    [Fact]
    public void Ending_a_drain_lists_the_moves_that_cannot_be_cancelled()
    {
        Reassignment[] moves = [new("a", 0, null), new("b", 1, null), new("c", 2, null)];
        ItemResult done = new(KafkaError.None, null);
        ItemResult over = new(KafkaError.NoReassignmentInProgress, "b-1 is not being moved.");
        ItemResult gone = new(KafkaError.UnknownTopicOrPartition, "Topic 'c' does not exist.");
        Assert.Equal(done, ClusterOperator.CancellationResult(new NodeId(3), moves, [done, over, gone]));

        ItemResult refused = ClusterOperator.CancellationResult(new NodeId(3), moves, [done, new(KafkaError.InvalidRequest, "no"), gone]);
        Assert.Equal(
            (KafkaError.InvalidRequest, "Broker 3 may be used again, but 1 of its partitions still leave it: b-1: no"),
            (refused.Error, refused.Message));
    }
}
