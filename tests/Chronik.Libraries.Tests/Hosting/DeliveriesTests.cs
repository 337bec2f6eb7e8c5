namespace Chronik.Hosting.Tests;

/// <summary>A member began at offset 10, and has acknowledged that record. Then comes a rebalance.</summary>
public sealed class DeliveriesTests
{
    [Theory]
    [InlineData(10, false, 11)] // The last commit was refused.
    [InlineData(50, false, 50)] // Another member has read further.
    [InlineData(-1, false, 0)] // The offset was deleted with its topic.
    [InlineData(10, true, 0)]
    public async Task It_continues_without_skipping_a_record(long committed, bool isTopicNew, long next)
    {
        Deliveries deliveries = new(maxInFlight: 5);
        deliveries.Assign(new Dictionary<int, long> { [0] = 10 });
        (int generation, _) = await deliveries.NextFetchAsync(TimeSpan.Zero, default);
        deliveries.Add(generation, Guid.NewGuid(), new([new(0, 10, null, null, [], 0), new(0, 11, null, null, [], 0)]), new() { [0] = 12 });
        deliveries.TryTake(out _)!.Acknowledge();
        if (isTopicNew) deliveries.Restart(Guid.NewGuid());

        deliveries.Assign(new Dictionary<int, long> { [0] = committed });
        Assert.Null(deliveries.TryTake(out _));
        Assert.Equal(next, (await deliveries.NextFetchAsync(TimeSpan.Zero, default)).Positions[0]);
        Assert.All(deliveries.FindUncommitted(out _), one => Assert.Equal(next, one.Done));
    }
}
