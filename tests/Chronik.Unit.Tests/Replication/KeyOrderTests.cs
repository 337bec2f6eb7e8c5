using Chronik.Model;
using Chronik.Protocol.Compression;
using Chronik.Protocol.RecordBatches;

namespace Chronik.Replication.Tests;

/// <summary>The limits of the order of keys, which the simulation's small batches and ample memory do not reach.</summary>
public sealed class KeyOrderTests
{
    private static readonly ShareMember Member = new("m", Connection: 1);

    private readonly RecordLocks _locks;
    private ShareState _committed = new(new LeaderEpoch(1), KafkaOffset.Zero, []);

    public KeyOrderTests() => _locks = new RecordLocks(_committed);

    [Fact]
    public void A_large_batch_gives_its_keys_in_pieces()
    {
        byte[] batch = BatchOf(Enumerable.Range(0, BatchKeys.RecordsMax + 2).Select(i => i % 2), CompressionType.Zstd);
        BatchKeys first = BatchKeys.Read(new RecordBatchView(batch), KafkaOffset.Zero);
        BatchKeys rest = BatchKeys.Read(new RecordBatchView(batch), first.Next);
        Assert.Equal((BatchKeys.RecordsMax, BatchKeys.RecordsMax + 2), (first.Next.Value, rest.Next.Value));
        Assert.Equal(first.Records[..2].Select(key => key.Hash), rest.Records.Select(key => key.Hash));
        Assert.NotEqual(rest.Records[0].Hash, rest.Records[1].Hash);
    }

    [Fact]
    public void Records_that_cannot_be_expanded_run_one_after_the_other()
    {
        byte[] batch = BatchOf([1, 2, 3], CompressionType.Zstd);
        batch.AsSpan(RecordBatchView.HeaderSize).Clear();
        Assert.Equal([1, 1, 1], Drain(batch, new MemoryAccount(1 << 20)));
    }

    [Fact]
    public void A_full_account_makes_the_window_small_and_stops_nothing()
    {
        byte[] batch = BatchOf(Enumerable.Range(0, 40), CompressionType.None);
        MemoryAccount memory = new(1_000);
        memory.Add("other", 1_000);
        Assert.Equal([16, 16, 8], Drain(batch, memory));
        Assert.Equal(1_000, memory.Used);
    }

    [Fact]
    public void A_full_window_of_one_key_asks_for_no_further_read()
    {
        _locks.Terms = new ShareTerms { MaxInFlight = 5 };
        KeyOrder order = new(_locks, _committed, new KeyWindow(new MemoryAccount(1 << 20), "t"));
        byte[] batch = BatchOf([1, 1, 1, 1, 1, 2], CompressionType.None);
        Assert.Single(Acquire(order, batch));
        Assert.Null(order.FindWanted(limit: new KafkaOffset(6)));
        Assert.Equal(new BlockingRecord(KafkaOffset.Zero, Deliveries: 1, Waiting: 4), order.FindBlocking(new KafkaOffset(6)));
    }

    private static byte[] BatchOf(IEnumerable<int> keys, CompressionType codec)
    {
        RecordBatchBuilder batch = new() { Compression = codec };
        foreach (int key in keys) batch.Add(0, BitConverter.GetBytes(key), new byte[100]);
        return batch.Build();
    }

    private IReadOnlyList<ShareRange> Acquire(KeyOrder order, byte[] bytes)
    {
        RecordBatchView batch = new(bytes);
        BatchKeys? keys = order.KeysKnownTo < batch.NextOffset ? BatchKeys.Read(batch, order.KeysKnownTo) : null;
        FoundBatch found = new(batch.BaseOffset, batch.NextOffset, HasRecords: true) { Keys = keys };
        return _locks.Acquire(Member, [found], maxRecords: 1_000, isExact: true, nowMs: 0, order);
    }

    /// <summary>Accepts and commits all records. Returns how many each fetch got.</summary>
    private List<long> Drain(byte[] batch, MemoryAccount memory)
    {
        KeyOrder order = new(_locks, _committed, new KeyWindow(memory, "t"));
        List<long> counts = [];
        while (Acquire(order, batch) is [_, ..] taken)
        {
            counts.Add(taken.Sum(range => range.Next - range.First));
            Acknowledgement[] accepted = [.. taken.Select(range => new Acknowledgement(range.First, range.Next, AcknowledgeType.Accept))];
            Assert.True(_locks.TryAcknowledge(Member, accepted, nowMs: 0));
            _committed = _committed.With(KafkaOffset.Zero, _locks.TakeChanges());
            order.Update(_committed, KafkaOffset.Zero);
        }

        order.End();
        return counts;
    }
}
