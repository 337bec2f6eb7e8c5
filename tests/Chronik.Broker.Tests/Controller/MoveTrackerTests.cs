using System.Collections.Immutable;
using Chronik.Broker.Controller;
using Chronik.Metadata;
using Chronik.Model;
using Microsoft.Extensions.Time.Testing;
using Xunit;

namespace Chronik.Broker.Tests;

public sealed class MoveTrackerTests
{
    [Fact]
    public void The_time_left_is_unknown_until_the_moves_have_found_their_pace()
    {
        FakeTimeProvider time = new();
        MoveTracker tracker = new(time);
        TopicId topic = new(Guid.NewGuid());
        PartitionImage arrived = new([new NodeId(1), new NodeId(2)]);
        PartitionImage moving = arrived with { Adding = [new NodeId(2)] };
        MetadataImage image = MetadataImage.Empty
            .Apply(new TopicCreated("t", topic, [moving, moving], ImmutableSortedDictionary<string, string>.Empty));
        time.Advance(TimeSpan.FromMinutes(1));
        tracker.UpdateFrom(image);

        time.Advance(TimeSpan.FromSeconds(1));
        tracker.UpdateFrom(image.Apply(new ReassignmentChanged(topic, 0, arrived.Replicas, arrived.Directories, [], [])));
        Assert.Null(tracker.SecondsLeft(more: 2));

        time.Advance(TimeSpan.FromSeconds(9));
        Assert.Equal(30, tracker.SecondsLeft(more: 2));
    }
}
