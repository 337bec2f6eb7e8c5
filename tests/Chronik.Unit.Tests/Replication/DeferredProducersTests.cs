namespace Chronik.Replication.Tests;

public sealed class DeferredProducersTests
{
    private readonly DeferredProducers _deferred = new();

    [Fact]
    public void A_new_producer_begins_at_once() => Assert.True(TryBegin(sequence: 0));

    [Fact]
    public void A_forgotten_producer_begins_with_its_retry_however_late_that_is()
    {
        Assert.False(TryBegin(7));
        Assert.False(TryBegin(7, producer: 2));
        Assert.False(_deferred.TryBegin(Batch(1, 7) with { Epoch = 1 }, nowMs: 0));
        Assert.True(TryBegin(7, nowMs: 600_000));
    }

    [Theory]
    [InlineData(7, 8)]
    [InlineData(int.MaxValue - 1, 3)]
    public void A_late_batch_of_a_forgotten_producer_is_not_overtaken(int late, int next)
    {
        Assert.False(TryBegin(next));
        Assert.False(TryBegin(late));
        Assert.False(TryBegin(next));
        Assert.False(TryBegin(next));
        Assert.True(TryBegin(late));
    }

    [Theory]
    [InlineData(0, 3)]
    [InlineData(int.MaxValue, 0)]
    public void Batches_after_a_refused_one_wait_for_its_retry(int refused, int next)
    {
        _deferred.Add(Batch(1, refused), nowMs: 0);
        _deferred.Add(Batch(1, next), nowMs: 0);
        Assert.False(TryBegin(next));
        Assert.False(TryBegin(next));
        Assert.True(TryBegin(refused));
    }

    [Fact]
    public void An_abandoned_batch_is_not_waited_for()
    {
        _deferred.Add(Batch(1, 0), nowMs: 0);
        Assert.False(TryBegin(3, nowMs: 29_999));
        Assert.False(TryBegin(3, nowMs: 30_000));
        Assert.True(TryBegin(3, nowMs: 30_100));
    }

    [Fact]
    public void A_crowd_of_forgotten_producers_gets_in()
    {
        List<int> waiting = [.. Enumerable.Range(0, 5_000)];
        for (int round = 0; round < 10; round++) waiting.RemoveAll(producer => TryBegin(7, producer, nowMs: 1_000 * round));
        Assert.Empty(waiting);
    }

    [Fact]
    public void Producers_that_never_retry_make_room()
    {
        for (int producer = 2; producer < 2_000; producer++) TryBegin(7, producer);
        Assert.True(TryBegin(0));
        Assert.False(TryBegin(7, nowMs: 30_000));
        Assert.True(TryBegin(7, nowMs: 30_100));
    }

    private static ProducerBatch Batch(long producer, int sequence) => new(producer, 0, sequence, sequence, 0);

    private bool TryBegin(int sequence, long producer = 1, long nowMs = 0) => _deferred.TryBegin(Batch(producer, sequence), nowMs);
}
