using Chronik.Broker.Coordinators;
using Chronik.Groups;
using Chronik.Metadata;
using Chronik.Model;
using Microsoft.Extensions.Time.Testing;
using Xunit;

namespace Chronik.Broker.Tests;

/// <summary>Whether a topic with two partitions may get more, by what their leaders say of an ordered group.</summary>
public sealed class OrderedQueuesTests
{
    private static readonly ShareAnswer Finished = new(KafkaError.None, Start: 5, Open: 0);
    private static readonly ShareAnswer Unread = new(KafkaError.None);
    private static readonly ShareAnswer Leaderless = new(KafkaError.LeaderNotAvailable);

    [Fact]
    public async Task A_quiet_queue_without_lag_may_grow() => Assert.Null(await CheckAsync([Finished, Finished], [Finished, Finished]));

    [Fact]
    public async Task A_group_of_other_topics_holds_up_nothing() => Assert.Null(await CheckAsync([Unread, Leaderless]));

    [Fact]
    public async Task A_busy_queue_must_not_grow_even_if_its_workers_keep_up()
    {
        Assert.Contains("still gets new jobs", await CheckAsync([Finished, Finished], [Finished, Finished with { Start = 6 }]));
        Assert.Contains("2 unfinished", await CheckAsync([Finished, Finished], [Finished, Finished with { Open = 2 }]));
    }

    [Fact]
    public async Task A_queue_with_unknown_lag_must_not_grow()
    {
        Assert.Contains("partition 1 has no leader", await CheckAsync([Finished, Leaderless]));
        Assert.Contains("partition 0 has no leader", await CheckAsync([Leaderless, Leaderless]));
        Assert.Contains("not begun to read partition 1", await CheckAsync([Finished, Unread]));
    }

    private static Task<string?> CheckAsync(params ShareAnswer[][] looks)
    {
        PartitionImage partition = Placement.PartitionOn(MetadataImage.Empty, [new NodeId(1)]);
        MetadataImage image = MetadataImage.Empty
            .Apply(new TopicCreated("orders", new TopicId(Guid.NewGuid()), [partition, partition], MetadataImage.NoConfigs))
            .Apply(new ConfigChanged(ConfigResource.OfGroup("billing"), QueueKeys.Ordering, QueueKeys.ByKey));
        FakeTimeProvider time = new();
        Queue<IReadOnlyList<ShareAnswer>> answers = new(looks);
        OrderedQueues queues = new(_ => Task.FromResult(answers.Dequeue()), time);
        Task<string?> check = queues.WhyNotGrowAsync(image, image.Topics["orders"]);
        time.Advance(OrderedQueues.QuietTime);
        return check;
    }
}
