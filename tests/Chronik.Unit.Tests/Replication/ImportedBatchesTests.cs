using Chronik.Model;
using Chronik.Protocol.Compression;
using Chronik.Protocol.RecordBatches;

namespace Chronik.Replication.Tests;

public sealed class ImportedBatchesTests
{
    private readonly BufferPool _buffers = new();

    [Theory]
    [InlineData(CompressionType.None)]
    [InlineData(CompressionType.Zstd)]
    internal void Gaps_become_holes_and_no_foreign_producer_remains(CompressionType codec)
    {
        byte[] sparse = new RecordBatchFilter().Apply(new(Three(20, codec)), (in record) => record.Offset.Value == 21).ToArray();
        byte[] emptied = new byte[EmptyBatch.Bytes];
        EmptyBatch.WriteHeaderOf(emptied, new(Three(25)));
        byte[] abort = TransactionMarkers.Build(producerId: 7, producerEpoch: 3, isCommit: false, coordinatorEpoch: 9, nowMs: 44);
        RecordBatchStamp.Place(abort, new(30), new(5));

        string[] expected =
        [
            "10-12: 3 of -1 at 3", "13-19: 0 of -1 at -1", "20-22: 1 of -1 at 2", "23-29: 0 of -1 at -1",
            $"30-30: 1 of {ImportedBatches.MarkerProducer} at 44",
        ];
        Assert.Equal(expected, Prepare([.. Three(10, codec), .. sparse, .. emptied, .. abort]));
    }

    [Fact]
    public void Batches_that_would_damage_the_log_are_refused()
    {
        byte[] damaged = Three(10);
        damaged[^2]++;
        byte[] tooShort = Three(10);
        tooShort[RecordBatchView.BaseTimestampAt - 1] = 1; // The last offset delta.
        RecordBatchStamp.RenewCrc(tooShort);

        Assert.Matches("the checksum is wrong", Prepare(damaged)[0]);
        Assert.Matches("has the offset delta", Prepare(tooShort)[0]);
        Assert.Matches("the batch claims", Prepare(Three(10)[..^1])[0]);
        Assert.Matches("overlaps the offsets before 13", Prepare([.. Three(10), .. Three(12)])[0]);
        Assert.Matches("fixed limit", Prepare(Three(long.MaxValue - 9))[0]);
    }

    private static byte[] Three(long offset, CompressionType codec = CompressionType.None) => new RecordBatchBuilder
    {
        BaseOffset = new(offset),
        Compression = codec,
        ProducerId = 7,
        ProducerEpoch = 3,
        BaseSequence = 0,
        IsTransactional = true,
    }.Add(1, null, [1]).Add(2, null, [2]).Add(3, null, [3]).Build();

    private static string Describe(BufferSlice bytes)
    {
        RecordBatchView batch = new(bytes.Span);
        Assert.True(batch.IsIntact && batch.IsTransactional == batch.IsControl);
        return $"{batch.BaseOffset}-{batch.LastOffset}: {batch.RecordCount} of {batch.ProducerId} at {batch.MaxTimestamp}";
    }

    /// <summary>The batches for a log that ends at offset 10, or the refusal.</summary>
    private string[] Prepare(byte[] batches)
    {
        BufferSlice source = _buffers.Copy(batches);
        string[] result;
        using (ImportedBatches imported = new(_buffers, new KafkaOffset(10)))
            result = imported.Prepare(source, KafkaOffset.Zero) is { } refusal ? [refusal] : [.. imported.Batches.Select(Describe)];
        source.Release();
        Assert.Equal(0, _buffers.LentBytes);
        return result;
    }
}
