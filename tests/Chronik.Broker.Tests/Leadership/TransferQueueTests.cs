using Chronik.Broker.Leadership;
using Chronik.Model;
using Microsoft.Extensions.Time.Testing;
using Xunit;

namespace Chronik.Broker.Tests;

public sealed class TransferQueueTests
{
    private static readonly PartitionId[] Partitions = [.. Enumerable.Range(0, 3).Select(number => new PartitionId(TopicId.None, number))];

    private readonly FakeTimeProvider _clock = new();
    private readonly TransferQueue _queue;

    public TransferQueueTests() => _queue = new TransferQueue(_clock, TimeSpan.FromSeconds(2), TimeSpan.FromSeconds(10));

    [Fact]
    public void Transfers_that_time_out_do_not_starve_the_later_ones()
    {
        foreach (PartitionId expected in Partitions.Concat(Partitions))
        {
            _queue.Refill(Partitions);
            Assert.True(_queue.TryTake(out PartitionId next));
            Assert.Equal(expected, next);
            _queue.Failed(next);
            _clock.Advance(TimeSpan.FromMinutes(1));
        }
    }

    [Fact]
    public void A_partition_waits_longer_after_each_failure_and_delays_no_other()
    {
        int[] waits = [2, 4, 8, 10, 10];
        foreach (int wait in waits)
        {
            _queue.Failed(Partitions[0]);
            _clock.Advance(TimeSpan.FromSeconds(wait - 1));
            Assert.Equal(Partitions.Skip(1), Round());
            _clock.Advance(TimeSpan.FromSeconds(1));
            Assert.Equal(Partitions, Round());
        }

        _queue.Succeeded(Partitions[0]);
        _queue.Failed(Partitions[0]);
        _clock.Advance(TimeSpan.FromSeconds(waits[0]));
        Assert.Equal(Partitions, Round());
    }

    private List<PartitionId> Round()
    {
        _queue.Refill(Partitions);
        List<PartitionId> taken = [];
        while (_queue.TryTake(out PartitionId next)) taken.Add(next);
        return taken;
    }
}
