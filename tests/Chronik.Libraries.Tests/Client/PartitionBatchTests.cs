using System.Diagnostics;
using Chronik.Model;
using Chronik.Protocol.RecordBatches;

namespace Chronik.Client.Tests;

public sealed class PartitionBatchTests
{
    private static readonly NewRecord Small = new(Key: null, new byte[] { 1 }, Headers: [], Timestamp: null);

    private readonly PartitionBatch _batch = new(partition: 0, identity: null);

    [Fact]
    public void A_batch_keeps_its_sequence_numbers_until_its_result_is_known()
    {
        Add(3);
        Assert.True(_batch.NeedsIdentity);
        _batch.SetIdentity(Identity(7));
        byte[] first = [.. _batch.Seal()];
        Assert.False(_batch.TryAdd([Small], maxBytes: 1_000));
        Assert.Equal(first, _batch.Seal());
        _batch.Complete();
        Add(2);
        Assert.Equal((7, 3, 2), NumbersOf(_batch.Seal()));

        // The batch may have been written, so its sequence numbers must not be used for another one.
        _batch.Abandon();
        Add(1);
        Assert.False(_batch.NeedsIdentity);
        Assert.Equal((7, 0, 1), NumbersOf(_batch.Seal()));
        Assert.Equal(1, new RecordBatchView(_batch.Bytes).ProducerEpoch);
    }

    [Theory]
    [InlineData(0, 7_200)]
    [InlineData(20_000, 0)]
    public void A_worn_out_producer_id_stays_until_it_has_fenced_an_abandoned_batch(short epoch, int ageSeconds)
    {
        _batch.SetIdentity(new ProducerIdentity(7, epoch, Stopwatch.GetTimestamp() - ageSeconds * Stopwatch.Frequency));
        Add(1);
        _batch.Seal();
        _batch.IsInDoubt = true;
        _batch.Abandon();
        Add(1);
        Assert.False(_batch.NeedsIdentity);
        _batch.Seal();
        _batch.Complete();
        Assert.True(_batch.NeedsIdentity);
    }

    [Fact]
    public void A_fence_belongs_to_its_topic()
    {
        TopicId first = new(Guid.NewGuid());
        _batch.SetIdentity(Identity(7) with { Topic = first });
        Add(1);
        _batch.Seal();
        _batch.IsInDoubt = true;
        _batch.Abandon();

        _batch.ChangeTopic(new(Guid.NewGuid()));
        Assert.True(_batch.NeedsIdentity);
        _batch.ChangeTopic(first);
        Assert.True(_batch.Fence is { Id: 7, Epoch: 1 });
    }

    [Fact]
    public void A_batch_is_filled_up_to_the_limit_with_one_record_at_least()
    {
        _batch.SetIdentity(Identity(7));
        Assert.True(_batch.TryAdd([Small], maxBytes: 10));
        Assert.False(_batch.TryAdd([Small], maxBytes: 10));
        Assert.Equal((7, 0, 1), NumbersOf(_batch.Seal()));
        _batch.Complete();
        Add(2);
        Assert.Equal((7, 1, 2), NumbersOf(_batch.Seal()));
    }

    [Fact]
    public void An_old_producer_id_is_replaced_only_between_batches()
    {
        _batch.SetIdentity(new ProducerIdentity(7, Epoch: 0, Stopwatch.GetTimestamp() - 7_200 * Stopwatch.Frequency));
        Add(1);
        Assert.True(_batch.NeedsIdentity);
        _batch.Seal();
        Assert.False(_batch.NeedsIdentity);
    }

    private static ProducerIdentity Identity(long id) => new(id, Epoch: 0, Stopwatch.GetTimestamp());

    private static (long Producer, int Sequence, int Records) NumbersOf(byte[] bytes)
    {
        RecordBatchView batch = new(bytes);
        return (batch.ProducerId, batch.BaseSequence, batch.RecordCount);
    }

    private void Add(int records)
    {
        for (int i = 0; i < records; i++) Assert.True(_batch.TryAdd([Small], maxBytes: 1_000));
    }
}
