using System.Diagnostics.Metrics;
using Chronik.Model;
using Chronik.Protocol.RecordBatches;
using Microsoft.Extensions.Time.Testing;

namespace Chronik.Replication.Tests;

/// <summary>The snapshot transfers of a node, and the format of their chunks.</summary>
public sealed class SnapshotTransfersTests
{
    private static readonly TopicPartition Name = new("t", 0);
    private readonly FakeTimeProvider _time = new();

    [Fact]
    public void A_peer_that_keeps_all_turns_does_not_stop_the_others()
    {
        using SnapshotTransfers transfers = new(new NodeMeters(), new PartitionLimits { SnapshotsAtOnce = 2 }, _time);
        List<int> begun = [];
        int[] peers = [2, 2, 2, 3, 3, 3];
        SnapshotProgress[] all = [.. peers.Select((peer, i) => transfers.RegisterOutgoing(Name, new NodeId(peer), () => begun.Add(i)))];
        Assert.Equal([0, 1, 3], begun);
        all[3].Dispose();
        Assert.Equal([0, 1, 3, 4], begun);
    }

    [Fact]
    public void A_limited_number_of_transfers_runs_and_the_others_wait_in_order()
    {
        using SnapshotTransfers transfers = new(new NodeMeters(), new PartitionLimits { SnapshotsAtOnce = 2 }, _time);
        List<int> begun = [];
        List<SnapshotProgress> all =
            [.. Enumerable.Range(0, 4).Select(i => transfers.RegisterOutgoing(Name, new NodeId(2), () => begun.Add(i)))];
        transfers.RegisterIncoming(Name, new NodeId(9)); // It had its turn on another node.
        Assert.Equal([0, 1], begun);
        Assert.Equal([false, false, true, true, false], transfers.All.Select(transfer => transfer.IsWaiting));

        all[2].Dispose(); // It never got its turn.
        Assert.Equal([0, 1], begun);
        all[0].Dispose();
        all[0].Dispose();
        Assert.Equal([0, 1, 3], begun);
    }

    [Fact]
    public void A_transfer_reports_its_progress_and_remaining_time()
    {
        using SnapshotTransfers transfers = new(new NodeMeters(), new PartitionLimits(), _time);
        SnapshotProgress progress = transfers.RegisterOutgoing(Name, new NodeId(2), () => { });
        Assert.Null(Assert.Single(transfers.All).Remaining);
        progress.SetRemaining(1_000);
        _time.Advance(TimeSpan.FromSeconds(2));
        progress.Advance(200);
        Assert.Equal(
            new SnapshotTransferStatus(Name, new NodeId(2), true, false, 200, 1_000, TimeSpan.FromSeconds(2), TimeSpan.FromSeconds(8)),
            Assert.Single(transfers.All));
        progress.SetRemaining(400); // The transfer was interrupted, and asks again.
        Assert.Equal(600, Assert.Single(transfers.All).BytesTotal);
    }

    [Fact]
    public void Disk_space_is_reserved_for_running_transfers()
    {
        using SnapshotTransfers transfers = new(new NodeMeters(), new PartitionLimits(), _time);
        SnapshotProgress first = transfers.RegisterIncoming(Name, new NodeId(2));
        SnapshotProgress second = transfers.RegisterIncoming(Name, new NodeId(3));
        transfers.RegisterOutgoing(Name, new NodeId(3), () => { }).SetRemaining(5_000); // It needs no space on this node.
        Assert.True(transfers.TryReserve(first, 1_000, free: 1_000, out long reserved));
        Assert.Equal(0, reserved);
        first.Advance(300);
        Assert.False(transfers.TryReserve(second, 301, free: 1_000, out reserved));
        Assert.Equal(700, reserved);
        Assert.True(transfers.TryReserve(second, 300, free: 1_000, out _));
        Assert.False(transfers.TryReserve(first, 701, free: 1_000, out reserved));
        Assert.Equal(300, reserved);
        Assert.True(transfers.TryReserve(first, 5_000, free: -1, out _));
        first.Dispose();
        Assert.True(transfers.TryReserve(second, 1_000, free: 1_000, out _));
    }

    [Fact]
    public async Task Only_one_of_many_transfers_gets_the_same_disk_space()
    {
        using SnapshotTransfers transfers = new(new NodeMeters(), new PartitionLimits(), _time);
        SnapshotProgress[] all = [.. Enumerable.Range(0, 8).Select(_ => transfers.RegisterIncoming(Name, new NodeId(2)))];
        bool[] reserved = await Task.WhenAll(all.Select(one => Task.Run(() => transfers.TryReserve(one, 600, free: 1_000, out _))));
        Assert.Single(reserved, got => got);
    }

    [Fact]
    public void Transfers_to_a_node_share_its_send_window()
    {
        using SnapshotTransfers transfers = new(
            new NodeMeters(), new PartitionLimits { SnapshotsAtOnce = 3, SnapshotWindow = 1_200_000 }, _time);
        using SnapshotProgress first = transfers.RegisterOutgoing(Name, new NodeId(2), () => { });
        Assert.Equal(1_200_000, transfers.WindowShareOf(new NodeId(2)));
        using SnapshotProgress elsewhere = transfers.RegisterOutgoing(Name, new NodeId(3), () => { });
        using SnapshotProgress received = transfers.RegisterIncoming(Name, new NodeId(2));
        Assert.Equal(1_200_000, transfers.WindowShareOf(new NodeId(2)));
        SnapshotProgress second = transfers.RegisterOutgoing(Name, new NodeId(2), () => { });
        using SnapshotProgress waits = transfers.RegisterOutgoing(Name, new NodeId(2), () => { });
        Assert.Equal(600_000, transfers.WindowShareOf(new NodeId(2)));
        elsewhere.Dispose();
        Assert.Equal(400_000, transfers.WindowShareOf(new NodeId(2)));
        second.Dispose();
        Assert.Equal(600_000, transfers.WindowShareOf(new NodeId(2)));
    }

    [Fact]
    public void Sent_bytes_are_measured()
    {
        NodeMeters meters = new();
        using SnapshotTransfers transfers = new(meters, new PartitionLimits { SnapshotsAtOnce = 1 }, _time);
        Dictionary<string, double> seen = [];
        using MeterListener listener = new();
        listener.InstrumentPublished = (instrument, own) =>
        {
            if (meters.Owns(instrument)) own.EnableMeasurementEvents(instrument);
        };
        listener.SetMeasurementEventCallback<long>((instrument, value, _, _) => Add(instrument, value));
        listener.SetMeasurementEventCallback<int>((instrument, value, _, _) => Add(instrument, value));
        listener.SetMeasurementEventCallback<double>((instrument, value, _, _) => Add(instrument, value));
        listener.Start();
        SnapshotProgress first = transfers.RegisterOutgoing(Name, new NodeId(2), () => { });
        transfers.RegisterOutgoing(Name, new NodeId(2), () => { });
        first.SetRemaining(1_000);
        _time.Advance(TimeSpan.FromSeconds(1));
        first.Advance(250);
        listener.RecordObservableInstruments();
        Assert.Equal(1, seen["chronik.snapshot.running"]);
        Assert.Equal(1, seen["chronik.snapshot.waiting"]);
        Assert.Equal(750, seen["chronik.snapshot.remaining.bytes"]);
        Assert.Equal(3, seen["chronik.snapshot.remaining.seconds"]);
        first.IsDone = true;
        first.Dispose();
        seen.Remove("chronik.snapshot.bytes");
        listener.RecordObservableInstruments();
        Assert.Equal(250, seen["chronik.snapshot.bytes"]);
        Assert.Equal(1, seen["chronik.snapshot.transfers"]);
        Assert.Equal(1, seen["chronik.snapshot.duration"]);

        void Add(Instrument instrument, double value) => seen[instrument.Name] = seen.GetValueOrDefault(instrument.Name) + value;
    }

    [Fact]
    public void A_token_bucket_limits_the_rate_for_any_chunk_size()
    {
        RateLimit bucket = new(1_000_000, _time);
        long passed = 0;
        for (int step = 0; step < 10_000; step++)
        {
            while (bucket.TakeOrGetDelay(256 << 10) == TimeSpan.Zero) passed += 256 << 10;
            _time.Advance(TimeSpan.FromMilliseconds(1));
        }

        Assert.InRange(passed, 10_000_000, 10_000_000 + 100_000 + (256 << 10));
        Assert.True(bucket.TakeOrGetDelay(1 << 20) is var wait && (wait > TimeSpan.Zero || bucket.TakeOrGetDelay(1) > TimeSpan.Zero));
        Assert.Equal(TimeSpan.Zero, new RateLimit(0, _time).TakeOrGetDelay(int.MaxValue));
    }

    [Fact]
    public void A_token_bucket_has_tokens_after_the_announced_wait()
    {
        RateLimit bucket = new(1_000, _time);
        Assert.Equal(TimeSpan.Zero, bucket.TakeOrGetDelay(5_000));
        TimeSpan wait = bucket.TakeOrGetDelay(1);
        Assert.InRange(wait, TimeSpan.FromSeconds(4.8), TimeSpan.FromSeconds(5));
        _time.Advance(wait);
        Assert.Equal(TimeSpan.Zero, bucket.TakeOrGetDelay(5_000));
    }

    [Fact]
    public void Chunks_survive_optional_compression()
    {
        BufferPool pool = new();
        SnapshotCompressor packer = new(pool);
        byte[] text = Batches(40, _ => [.. Enumerable.Repeat((byte)'x', 5_000)]);
        BufferSlice raw = pool.Copy(text);
        (BufferSlice packed, int rawBytes) = packer.Pack(raw);
        Assert.Equal(text.Length, rawBytes);
        Assert.True(packed.Length < text.Length / 10);
        BufferSlice unpacked = SnapshotChunk.Unpack(packed, rawBytes, pool);
        Assert.Equal(text, unpacked.Span.ToArray());
        Assert.Equal(new KafkaOffset(40), SnapshotChunk.EndOf(unpacked.Span, KafkaOffset.Zero));
        Assert.Throws<InvalidDataException>(() => SnapshotChunk.Unpack(packed, rawBytes + 1, pool));
        Assert.Throws<InvalidDataException>(() => SnapshotChunk.Unpack(raw, 100, pool));
        foreach (BufferSlice slice in (BufferSlice[])[raw, packed, unpacked]) slice.Release();

        BufferSlice random = pool.Copy(Batches(40, i => RandomBytes(i, 5_000)));
        (BufferSlice sent, int none) = packer.Pack(random);
        Assert.Equal((random, 0), (sent, none));
        sent.Release();
        random.Release();
        Assert.Equal(0, pool.LentBytes);
    }

    [Fact]
    public void A_chunk_with_damaged_or_missing_batches_is_refused()
    {
        byte[] good = Batches(3, i => RandomBytes(i, 50));
        Assert.Equal(new KafkaOffset(3), SnapshotChunk.EndOf(good, KafkaOffset.Zero));
        byte[] flipped = [.. good];
        flipped[^1] ^= 1;
        byte[] gap = [.. good.AsSpan(0, good.Length / 3), .. good.AsSpan(2 * (good.Length / 3))];
        foreach (byte[] bad in (byte[][])[flipped, gap, good[..^1], []])
            Assert.Throws<InvalidDataException>(() => SnapshotChunk.EndOf(bad, KafkaOffset.Zero));
        Assert.Throws<InvalidDataException>(() => SnapshotChunk.EndOf(good, new KafkaOffset(1))); // Not the requested offset.
    }

    [Fact]
    public void Only_an_unchanged_manifest_can_be_read()
    {
        SnapshotManifest manifest = new("cluster", new KafkaOffset(7), [new(new KafkaOffset(7), 30), new(new KafkaOffset(100), 12)]);
        byte[] bytes = manifest.Write();
        SnapshotManifest read = SnapshotManifest.Read(bytes);
        Assert.Equal((manifest.ClusterId, manifest.From, 42), (read.ClusterId, read.From, read.Bytes));
        Assert.Equal(manifest.Ranges, read.Ranges);
        Assert.Throws<InvalidDataException>(() => SnapshotManifest.Read(bytes.AsSpan(0, bytes.Length - 1)));
        bytes[0]++;
        Assert.Throws<InvalidDataException>(() => SnapshotManifest.Read(bytes));
    }

    private static byte[] Batches(int count, Func<int, byte[]> value)
    {
        List<byte> all = [];
        for (int i = 0; i < count; i++)
            all.AddRange(new RecordBatchBuilder { BaseOffset = new KafkaOffset(i) }.Add(1_000, null, value(i)).Build());
        return [.. all];
    }

    private static byte[] RandomBytes(int seed, int count)
    {
        byte[] bytes = new byte[count];
        new Random(seed).NextBytes(bytes);
        return bytes;
    }
}
