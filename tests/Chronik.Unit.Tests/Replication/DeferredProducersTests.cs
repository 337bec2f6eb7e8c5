namespace Chronik.Replication.Tests;

public sealed class DeferredProducersTests
{
    private readonly DeferredProducers _deferred = new();

    [Fact]
    public void A_flood_of_refused_producers_does_not_remove_the_latest_ones()
    {
        DeferredProducers deferred = new();
        for (int id = 0; id < 5_000; id++)
        {
            deferred.Add(new ProducerBatch(id, Epoch: 0, FirstSequence: 0, LastSequence: 0, TimestampMs: 0), nowMs: id);
            Assert.True(deferred.HasEarlierBatch(new ProducerBatch(Math.Max(0, id - 400), 0, 1, 1, 0), nowMs: id));
        }
    }

    [Fact]
    public void Batches_after_a_refused_one_wait_for_its_repetition()
    {
        _deferred.Add(Batch(1, 0), 0);
        _deferred.Add(Batch(1, 3), 0);
        Assert.True(_deferred.HasEarlierBatch(Batch(1, 3), 1));
        Assert.False(_deferred.HasEarlierBatch(Batch(2, 3), 1));
        Assert.False(_deferred.HasEarlierBatch(Batch(1, 0), 2));
        Assert.False(_deferred.HasEarlierBatch(Batch(1, 3), 3));
    }

    [Fact]
    public void An_abandoned_batch_is_not_waited_for()
    {
        _deferred.Add(Batch(1, 0), 0);
        Assert.True(_deferred.HasEarlierBatch(Batch(1, 3), 119_999));
        Assert.False(_deferred.HasEarlierBatch(Batch(1, 3), 120_000));
    }

    private static ProducerBatch Batch(long producer, int sequence) => new(producer, 0, sequence, sequence, 0);
}
