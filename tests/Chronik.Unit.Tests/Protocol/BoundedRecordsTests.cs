using Chronik.Protocol.Compression;
using Chronik.Protocol.RecordBatches;

namespace Chronik.Protocol.Tests;

/// <summary>Reading a compressed batch needs memory for one record at most.</summary>
public sealed class BoundedRecordsTests
{
    private const int Limit = 1_000;

    public static IEnumerable<object[]> AllCodecs =>
        new TheoryData<CompressionType>(CompressionType.Gzip, CompressionType.Snappy, CompressionType.Lz4, CompressionType.Zstd);

    [Theory]
    [MemberData(nameof(AllCodecs))]
    internal void A_batch_is_filtered_and_read_without_expanding_it_whole(CompressionType codec)
    {
        RecordBatchBuilder builder = new() { Compression = codec };
        for (byte i = 0; i < 200; i++) builder.Add(0, [i], Enumerable.Repeat(i, i * 1_001).ToArray());
        RecordBatchView batch = new(builder.Build());
        long before = GC.GetAllocatedBytesForCurrentThread();
        byte next = 1;
        foreach (RecordView record in new RecordBatchView(new RecordBatchFilter().Apply(batch, (in one) => one.Key[0] % 2 == 1)).Records())
        {
            Assert.Equal((next, next * 1_001), (record.Key[0], record.Value.Count(next)));
            next += 2;
        }

        Assert.Equal(201, next);
        Assert.InRange(GC.GetAllocatedBytesForCurrentThread() - before, 0, builder.RecordBytes / 4);
    }

    [Theory]
    [MemberData(nameof(AllCodecs))]
    internal void A_record_beyond_the_limit_has_everything_but_its_value(CompressionType codec)
    {
        byte[] batch = new RecordBatchBuilder { Compression = codec }
            .Add(5, [1], new byte[300_000], KeyValuePair.Create(VersionHeader.Name, (byte[]?)[.. "7"u8])).Add(6, [2], [3]).Build();
        using RecordSequence records = Read(batch);
        Assert.True(records.MoveNext());
        RecordView large = records.Current;
        Assert.Equal((true, false, 300_000), (large.IsValueSkipped, large.IsValueNull, large.ValueBytes));
        Assert.Equal((5L, (byte)1, 7L), (large.Timestamp, large.Key[0], VersionHeader.Read(large)));
        Assert.True(records.MoveNext());
        Assert.Equal([3], records.Current.Value.ToArray());
        Assert.Throws<ProtocolException>(() => FirstValue(batch));
    }

    [Fact]
    public void A_key_beyond_the_limit_is_named_but_an_uncompressed_record_has_no_limit()
    {
        RecordBatchBuilder builder = new RecordBatchBuilder().Add(0, new byte[2_000], [1]);
        Assert.Equal([1], FirstValue(builder.Build()));
        builder.Compression = CompressionType.Gzip;
        Assert.StartsWith(
            "a record's key would expand to 2000 bytes, and this process expands at most 1000",
            Assert.Throws<ProtocolException>(() => FirstValue(builder.Build())).Message);
    }

    private static RecordSequence Read(byte[] batch) => new(new RecordBatchView(batch), int.MaxValue, Limit);

    private static byte[] FirstValue(byte[] batch)
    {
        using RecordSequence records = Read(batch);
        Assert.True(records.MoveNext());
        return records.Current.Value.ToArray();
    }
}
