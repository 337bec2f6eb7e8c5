using Chronik.Gateway.Queues;
using Chronik.Metadata;
using Chronik.Model;
using Chronik.Protocol.Compression;
using Chronik.Protocol.Messages;
using Chronik.Protocol.RecordBatches;

namespace Chronik.Gateway.Tests;

/// <summary>Which bytes a member of a share group gets, and what the broker keeps for the next fetch.</summary>
public sealed class ShareBytesTests
{
    private const int ValueBytes = 500;

    [Theory]
    [InlineData(CompressionType.None)]
    [InlineData(CompressionType.Zstd)]
    internal async Task A_member_gets_only_its_records_until_the_batches_are_used_up(CompressionType codec)
    {
        await using ShareRig rig = await ShareRig.StartAsync();
        for (int i = 0; i < 2; i++) await rig.ProduceAsync(Batch(codec));
        KafkaClient member = await rig.ConnectAsync();
        Assert.Equal(Enumerable.Range(0, 5), OffsetsOf(await rig.FetchAsync(member, 5)));
        Assert.InRange(rig.KeptBytes, 100 * ValueBytes, 200 * ValueBytes);
        Assert.Equal([1, 3, 5], OffsetsOf(await rig.FetchAsync(member, 3, released: [1, 3])));
        for (int first = 6; first < 200; first += 20)
            Assert.Equal(Enumerable.Range(first, Math.Min(20, 200 - first)), OffsetsOf(await rig.FetchAsync(member, 20)));
        Assert.Equal(0, rig.KeptBytes);
    }

    [Theory]
    [InlineData(100, 1 << 20)]
    [InlineData(80, 1 << 20)] // Without compression, these records are larger than the batch.
    [InlineData(1, 60_000)] // The batch fits into the memory, but not its records.
    [InlineData(1, 0)]
    public async Task A_compressed_batch_is_sent_as_it_is(int records, int memory)
    {
        await using ShareRig rig = await ShareRig.StartAsync(memory);
        byte[] batch = Batch(CompressionType.Gzip);
        await rig.ProduceAsync(batch);
        byte[] sent = ShareRig.BytesOf(await rig.FetchAsync(await rig.ConnectAsync(), records));
        Assert.Equal(batch[16..], sent[16..]); // The broker has set the offset and the epoch.
        Assert.InRange(rig.KeptBytes, 0, memory);
    }

    [Fact]
    public async Task An_idle_batch_gives_its_memory_back()
    {
        await using ShareRig rig = await ShareRig.StartAsync();
        await rig.ProduceAsync(Batch(CompressionType.Lz4));
        await rig.FetchAsync(await rig.ConnectAsync());
        rig.Time.Advance(ShareDispatchers.SweepInterval);
        Assert.NotEqual(0, rig.KeptBytes);
        rig.Time.Advance(ShareDispatchers.SweepInterval);
        Assert.Equal(0, rig.KeptBytes);
    }

    [Fact]
    public async Task Batches_are_read_once_and_go_with_their_segment()
    {
        await using ShareRig rig = await ShareRig.StartAsync();
        for (int i = 0; i < 5; i++) await rig.ProduceAsync(KafkaClient.Batch("one", "two"));
        BatchCache cache = new(rig.Partition, rig.Host.Services.ShareDispatchers.Memory);
        Assert.Equal(2, await CountAsync(from: 0, maxBytes: 1 << 20));
        long kept = rig.KeptBytes;
        Assert.Equal(1, await CountAsync(from: 6, maxBytes: 1));
        Assert.Equal(kept, rig.KeptBytes);
        rig.Partition.View.Log.DeleteBefore(new KafkaOffset(10));
        Assert.Equal((0, 0L), (await CountAsync(from: 6, maxBytes: 1), rig.KeptBytes));

        async Task<int> CountAsync(long from, int maxBytes) =>
            (await cache.ReadAsync(store: null, Shortage.None(), new KafkaOffset(from), maxBytes, maxRecords: 3, readsCommitted: false))
                .Found.Count;
    }

    [Fact]
    public async Task A_quota_counts_the_bytes_that_are_sent()
    {
        await using ShareRig rig = await ShareRig.StartAsync();
        await rig.ProduceAsync(Batch(CompressionType.None));
        rig.Host.Node.Apply(new QuotaChanged(QuotaTests.Anonymous, QuotaKeys.ConsumerByteRate, 1_000));
        KafkaClient member = await rig.ConnectAsync();
        for (int i = 0; i < 10; i++) Assert.Equal(0, (await rig.FetchAsync(member)).ThrottleTimeMs);
        Assert.InRange((await rig.FetchAsync(member, 20)).ThrottleTimeMs, 5_000, 7_000);
        ShareFetchResponse refused = await rig.FetchAsync(await rig.ConnectAsync(), waitMs: 600_000);
        Assert.Equal((0, true), (refused.Responses.Count, refused.ThrottleTimeMs > 0));
        rig.Time.Advance(TimeSpan.FromSeconds(7));
        Assert.Equal([30], OffsetsOf(await rig.FetchAsync(await rig.ConnectAsync())));
    }

    /// <summary>100 records that compress to about half their size.</summary>
    private static byte[] Batch(CompressionType codec)
    {
        RecordBatchBuilder builder = new() { Compression = codec };
        for (int i = 0; i < 100; i++) builder.Add(i, key: null, ValueOf(i));
        return builder.Build();
    }

    private static byte[] ValueOf(int index)
    {
        byte[] value = new byte[ValueBytes];
        new Random(index).NextBytes(value.AsSpan(0, ValueBytes / 2));
        return value;
    }

    private static List<int> OffsetsOf(ShareFetchResponse response)
    {
        List<int> offsets = [];
        for (ReadOnlySpan<byte> rest = ShareRig.BytesOf(response); !rest.IsEmpty;)
        {
            RecordBatchView batch = new(rest);
            Assert.True(batch.IsIntact);
            foreach (RecordView record in batch.Records())
            {
                offsets.Add((int)record.Offset.Value);
                Assert.Equal(ValueOf(offsets[^1] % 100), record.Value.ToArray());
            }

            rest = rest[(int)batch.Size..];
        }

        return offsets;
    }
}
