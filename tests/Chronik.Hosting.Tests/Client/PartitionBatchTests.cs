using System.Diagnostics;
using Chronik.Protocol.Compression;
using Chronik.Protocol.RecordBatches;

namespace Chronik.Client.Tests;

public sealed class PartitionBatchTests
{
    private static readonly NewRecord Small = new(Key: null, new byte[] { 1 }, Headers: [], Timestamp: null);

    private readonly PartitionBatch _batch = new(partition: 0, CompressionType.None, identity: null);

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
        Assert.True(_batch.NeedsIdentity);
        _batch.SetIdentity(Identity(8));
        Assert.Equal((8, 0, 1), NumbersOf(_batch.Seal()));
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
