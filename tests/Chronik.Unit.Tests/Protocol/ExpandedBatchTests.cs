using Chronik.Model;
using Chronik.Protocol.Compression;
using Chronik.Protocol.RecordBatches;

namespace Chronik.Protocol.Tests;

public class ExpandedBatchTests
{
    [Theory]
    [InlineData(CompressionType.None)]
    [InlineData(CompressionType.Gzip)]
    [InlineData(CompressionType.Snappy)]
    [InlineData(CompressionType.Lz4)]
    [InlineData(CompressionType.Zstd)]
    internal void A_part_keeps_its_offsets_its_times_and_its_transaction(CompressionType codec)
    {
        RecordBatchView part = Cut(Batch(codec), 103, 105);
        Assert.Equal([(103, 997, 3), (104, 996, 4)], RecordsOf(part));
        Assert.Equal((997L, 7L, true), (part.MaxTimestamp, part.ProducerId, part.IsTransactional));
    }

    [Fact]
    public void A_part_keeps_the_time_of_the_append()
    {
        byte[] batch = Batch(CompressionType.Lz4);
        RecordBatchStamp.SetLogAppendTime(batch, 5_000);
        Assert.Equal([(109, 5_000, 9)], RecordsOf(Cut(batch, 109, 110)));
    }

    [Fact]
    public void Compacted_records_are_left_out()
    {
        byte[] batch = [.. new RecordBatchFilter().Apply(new(Batch(CompressionType.Gzip)), (in record) => record.Value[0] % 4 == 2)];
        Assert.Equal([(102, 998, 2)], RecordsOf(Cut(batch, 100, 106)));
        Assert.Empty(RecordsOf(Cut(batch, 107, 110)));
    }

    [Fact]
    public void Records_that_are_too_large_are_not_expanded() => Assert.Null(ExpandedBatch.TryCreate(Batch(CompressionType.Zstd), 50));

    private static byte[] Batch(CompressionType codec)
    {
        RecordBatchBuilder builder = new() { Compression = codec, BaseOffset = new(100), ProducerId = 7, IsTransactional = true };
        for (byte i = 0; i < 10; i++) builder.Add(1_000 - i, key: null, [i]);
        return builder.Build();
    }

    private static RecordBatchView Cut(byte[] batch, long first, long next)
    {
        ExpandedBatch expanded = ExpandedBatch.TryCreate(batch, 1 << 20)!;
        byte[] part = [.. new byte[RecordBatchView.HeaderSize], .. expanded.Between(new KafkaOffset(first), new KafkaOffset(next))];
        expanded.Complete(part);
        return new RecordBatchView(part);
    }

    private static List<(long Offset, long Time, int Value)> RecordsOf(RecordBatchView batch)
    {
        Assert.True(batch.IsIntact);
        List<(long, long, int)> records = [];
        foreach (RecordView record in batch.Records()) records.Add((record.Offset.Value, record.Timestamp, record.Value[0]));
        return records;
    }
}
