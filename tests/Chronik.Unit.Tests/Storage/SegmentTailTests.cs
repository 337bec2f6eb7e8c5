using Chronik.Model;
using Chronik.Storage.Testing;
using Microsoft.Extensions.Time.Testing;

namespace Chronik.Storage.Tests;

/// <summary>Appended batches wait in memory, where readers find them, until another thread writes them.</summary>
public sealed class SegmentTailTests
{
    private readonly BufferPool _pool = new();
    private readonly MemoryDisk _disk = new();
    private readonly FakeTimeProvider _time = new();

    private long FileBytes =>
        _disk.List($"/data/logs/{Make.GroupA}").Where(file => Path.GetExtension(file.Name) == ".log").Sum(file => file.Length);

    [Fact]
    public void A_quiet_partition_takes_one_page_until_its_tail_is_old()
    {
        using NodeStorage storage = Open(out PartitionLog log);
        long operations = _disk.Operations;
        List<byte[]> batches = Make.Fill(log, _pool, 10);
        Assert.Equal((operations, 4096), (_disk.Operations, storage.Tails.Pool.LentBytes));
        Assert.Equal(batches.SelectMany(batch => batch), Make.ReadAll(log, KafkaOffset.Zero));
        storage.RunQueued();
        Assert.Equal(0, FileBytes);

        Age(storage);
        Assert.Equal((log.SizeBytes, 0), (FileBytes, storage.Tails.Pool.LentBytes));
    }

    [Theory]
    [InlineData(1, 1 << 20)]
    [InlineData(2, 100_000)]
    [InlineData(3, 10_000)]
    public void Any_range_has_the_appended_bytes_wherever_they_are(int seed, long tailBytes)
    {
        Random random = new(seed);
        using NodeStorage storage = Open(out PartitionLog log, tailBytes);
        List<byte> all = [];
        for (int offset = 0; offset < 300; offset++)
        {
            byte[] batch = Make.Batch(offset, 1, valueBytes: random.Next(1 << random.Next(18)));
            Make.AppendTo(log, _pool, batch);
            all.AddRange(batch);
            Assert.InRange(storage.Tails.Pool.LentBytes, 0, tailBytes + (64 << 10));
            if (random.Next(20) == 0) Age(storage);
            int from = Math.Max(0, all.Count - random.Next(1 << random.Next(20)));
            byte[] read = new byte[random.Next(1 << random.Next(20))];
            int count = log.Segments[0].Read(read, from);
            Assert.Equal(all.GetRange(from, Math.Min(read.Length, all.Count - from)).ToArray(), read[..count]);
        }
    }

    [Fact]
    public async Task Readers_miss_no_byte_while_the_thread_moves_them()
    {
        using NodeStorage storage = Make.Open(_disk, Make.Small() with { OwnThreads = true, TailBytes = 64 << 10 }, _pool);
        PartitionLog log = storage.OpenLog(Make.GroupA, new LogOptions { SegmentBytes = 1 << 20 });
        KafkaOffset end = new(5_000);
        Task writer = Task.Run(() =>
        {
            for (int offset = 0; offset < end.Value; offset++) Make.AppendTo(log, _pool, Make.Batch(offset, 1, valueBytes: 1_000));
        });
        long batches = 0;
        for (KafkaOffset next = KafkaOffset.Zero; next < end && !writer.IsFaulted;)
            next = log.Walk(next, log.NextOffset, maxBytes: 20_000, (in _) => batches++); // Checks each checksum.
        await writer;
        Assert.Equal(end.Value, batches);
    }

    [Fact]
    public void A_tail_that_a_full_disk_has_refused_stays_readable_and_takes_no_more()
    {
        using NodeStorage storage = Open(out PartitionLog log);
        (byte[] first, byte[] second) = (Make.Batch(0, 3), Make.Batch(3, 2));
        Make.AppendTo(log, _pool, first);
        FailWrites(new StorageException("No space left on device") { IsShortage = true });
        Age(storage);
        Assert.True(Assert.Throws<StorageException>(() => Make.AppendTo(log, _pool, second)).IsShortage);
        Assert.Equal(first, Make.ReadAll(log, KafkaOffset.Zero));

        _disk.Fault = null;
        Age(storage);
        Assert.Equal(first.Length, FileBytes);
        Make.AppendTo(log, _pool, second);
        Make.Checkpoint(storage, log, index: 2);
        using NodeStorage again = Make.Open(_disk.Crash(losesAll: true));
        Assert.Equal([.. first, .. second], Make.ReadAll(again.OpenLog(Make.GroupA, LogOptions.Default), KafkaOffset.Zero));
    }

    [Fact]
    public void A_reader_moves_its_batches_to_the_file_unless_the_disk_refuses()
    {
        using NodeStorage storage = Open(out PartitionLog log);
        Make.Fill(log, _pool, 2);
        using FileRecords records = log.Read(KafkaOffset.Zero, log.NextOffset, maxBytes: 1_000, atLeastOneBatch: true)!;
        FailWrites(new IOException("Input/output error"));
        Assert.False(records.TryMoveToFile());
        _disk.Fault = null;
        Assert.True(records.TryMoveToFile());
        Assert.Equal(records.Length, FileBytes);
    }

    [Fact]
    public async Task A_reader_does_not_wait_for_the_write_of_another_thread()
    {
        using ManualResetEventSlim writing = new(), mayEnd = new();
        HookedDisk disk = new(_disk);
        using NodeStorage storage = Make.Open(disk, pool: _pool, time: _time);
        PartitionLog log = storage.OpenLog(Make.GroupA, LogOptions.Default);
        List<byte[]> batches = Make.Fill(log, _pool, 2);
        using FileRecords records = log.Read(KafkaOffset.Zero, log.NextOffset, maxBytes: 1_000, atLeastOneBatch: true)!;
        disk.Writing = _ =>
        {
            writing.Set();
            mayEnd.Wait(Eventually.Timeout);
        };
        Task flush = Task.Run(log.FlushTails);
        Assert.True(writing.Wait(Eventually.Timeout));
        Assert.False(records.TryMoveToFile());
        Assert.Equal(batches.SelectMany(batch => batch), Make.ReadAll(log, KafkaOffset.Zero));
        mayEnd.Set();
        await flush;
        Assert.True(records.TryMoveToFile());
    }

    [Fact]
    public void A_disk_that_is_slow_to_refuse_keeps_no_thread_busy()
    {
        using NodeStorage storage = Open(out PartitionLog log);
        Make.Fill(log, _pool, 1);
        int attempts = 0;
        _disk.Fault = (_, _, _) => ++attempts < 9 ? new StorageException("No space left on device") { IsShortage = true } : null;
        _time.AutoAdvanceAmount = TailWriter.MaxAge;
        _time.Advance(TailWriter.MaxAge);
        storage.Tails.WriteDue();
        Assert.Equal(1, attempts);
    }

    [Fact]
    public void Trimming_drops_the_tail_behind_the_end_on_a_full_disk_too()
    {
        using NodeStorage storage = Open(out PartitionLog log);
        Make.Fill(log, _pool, 1);
        log.FlushTails();
        BufferSlice batch = _pool.Copy(Make.Batch(1, 1));
        log.Place([new LogEntry(new LogIndex(2), new Term(1), EntryKind.Batch, new KafkaOffset(2), batch)])!.Segment.Release();
        batch.Release();
        FailWrites(new StorageException("No space left on device") { IsShortage = true });
        log.Segments[0].Trim();
        _disk.Fault = null;
        Age(storage);
        Assert.Equal(log.SizeBytes, FileBytes);
    }

    [Fact]
    public void A_ballast_that_has_no_room_for_the_tails_is_made_again()
    {
        _disk.CreateDirectory("/data");
        new Ballast(_disk, "/data", length: 100).Make();
        Ballast larger = new(_disk, "/data", length: 300);
        Assert.True(larger.IsMissing);
        larger.Make();
        Assert.Equal((false, 300), (larger.IsMissing, _disk.List("/data").Single().Length));
        _disk.Fault = (_, _, _) => new IOException("Read-only file system");
        Assert.False(larger.Release());
    }

    [Fact]
    public void A_ballast_that_was_deleted_by_hand_is_missed_after_a_full_disk()
    {
        _disk.CreateDirectory("/data");
        Ballast ballast = new(_disk, "/data", length: 100);
        ballast.Make();
        _disk.Delete($"/data/{Ballast.Name}");
        Assert.False(ballast.Release());
        Assert.True(ballast.IsMissing);
    }

    [Fact]
    public void A_failed_write_of_a_tail_stops_the_storage()
    {
        using NodeStorage storage = Open(out PartitionLog log);
        byte[] batch = Make.Batch(0, 3);
        Make.AppendTo(log, _pool, batch);
        FailWrites(new IOException("Input/output error"));
        Age(storage);
        Assert.Contains("Input/output error", storage.Failure?.Message, StringComparison.Ordinal);
        Assert.Equal(batch, Make.ReadAll(log, KafkaOffset.Zero));
    }

    [Fact]
    public void In_the_reserve_an_append_writes_to_the_file()
    {
        using NodeStorage storage = Open(out PartitionLog log);
        Make.Fill(log, _pool, 1);
        _disk.Free = storage.ReserveBytes;
        _time.Advance(TimeSpan.FromSeconds(2));
        Make.Fill(log, _pool, 1);
        Assert.Equal((log.SizeBytes, 0), (FileBytes, storage.Tails.Pool.LentBytes));
    }

    [Fact]
    public void A_reader_keeps_the_tail_of_a_deleted_partition()
    {
        using NodeStorage storage = Open(out PartitionLog log);
        byte[] batch = Make.Batch(0, 3);
        Make.AppendTo(log, _pool, batch);
        using (FileRecords records = log.Read(KafkaOffset.Zero, log.NextOffset, maxBytes: 1, atLeastOneBatch: true)!)
        {
            storage.DeleteGroup(Make.GroupA);
            storage.RunQueued();
            byte[] read = new byte[records.Length];
            records.CopyTo(read);
            Assert.Equal(batch, read);
        }

        Assert.Equal(0, storage.Tails.Pool.LentBytes);
        Age(storage);
        Assert.Null(storage.Failure);
    }

    [Fact]
    public void A_log_is_set_aside_with_its_tail()
    {
        using NodeStorage storage = Open(out PartitionLog log);
        Make.Fill(log, _pool, 3);
        long bytes = log.SizeBytes;
        storage.SetGroupAside(Make.GroupA, _ => { }, Assert.Null);
        storage.RunQueued();
        Assert.Equal(bytes, storage.SetAside.Bytes);
    }

    private NodeStorage Open(out PartitionLog log, long tailBytes = TailWriter.DefaultBytes)
    {
        NodeStorage storage = Make.Open(_disk, Make.Small() with { TailBytes = tailBytes }, _pool, _time);
        log = storage.OpenLog(Make.GroupA, LogOptions.Default);
        Assert.Null(log.Prepare());
        return storage;
    }

    private void Age(NodeStorage storage)
    {
        _time.Advance(TailWriter.MaxAge);
        storage.RunQueued();
    }

    private void FailWrites(IOException failure) =>
        _disk.Fault = (_, operation, path) => operation == DiskOperation.Write && Path.GetExtension(path) == ".log" ? failure : null;
}
