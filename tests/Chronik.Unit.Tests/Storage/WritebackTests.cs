using Chronik.Model;
using Chronik.Storage.Testing;
using Microsoft.Extensions.Time.Testing;

namespace Chronik.Storage.Tests;

/// <summary>Segments, and WAL files without syncs, are written to disk while they grow.</summary>
public sealed class WritebackTests
{
    private const int GatheredBytes = TailWriter.DefaultBytes / 2;

    private readonly BufferPool _pool = new();
    private readonly FakeTimeProvider _time = new(); // No tail is due for its age.

    [Fact]
    public void Segments_are_written_out_as_they_grow_once_each_and_never_in_one_piece()
    {
        HookedDisk disk = new(new MemoryDisk());
        List<(string Path, long From, long Bytes)> calls = [];
        disk.StartingWriteback = (file, from, bytes) => calls.Add((file.Path, from, bytes));
        using NodeStorage storage = Make.Open(disk, pool: _pool, time: _time);
        PartitionLog log = storage.OpenLog(Make.GroupA, LogOptions.Default);
        const int BatchBytes = 100_000;
        for (int offset = 0; offset < 100; offset++)
        {
            Make.AppendTo(log, _pool, Make.Batch(offset, 1, valueBytes: BatchBytes));
            storage.RunQueued();
        }

        long end = 0;
        foreach ((string path, long from, long bytes) in calls)
        {
            Assert.EndsWith(".log", path, StringComparison.Ordinal);
            Assert.Equal(end, from);
            Assert.InRange(bytes, Writeback.StepBytes - BatchBytes, Writeback.StepBytes + (2 * BatchBytes));
            end = from + bytes;
        }

        Assert.InRange(log.SizeBytes - end, 0, Writeback.StepBytes + BatchBytes);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void The_WAL_is_written_out_in_steps_unless_syncs_do_that(bool isSynced)
    {
        HookedDisk disk = new(new MemoryDisk());
        Dictionary<string, long> ends = [];
        const int EntryBytes = 100_000;
        disk.StartingWriteback = (file, from, bytes) =>
        {
            Assert.Equal(ends.GetValueOrDefault(file.Path), from);
            Assert.InRange(bytes, Writeback.StepBytes, Writeback.StepBytes + (2 * EntryBytes));
            ends[file.Path] = from + bytes;
        };
        using NodeStorage storage = Make.Open(disk, Make.Small() with { WalFileBytes = 4 << 20, WalMaxBytes = 64 << 20 }, _pool);
        BufferSlice payload = _pool.Copy(new byte[EntryBytes]);
        for (int index = 1; index <= 80; index++)
        {
            LogEntry entry = new(new LogIndex(index), new Term(1), EntryKind.Batch, new KafkaOffset(index), payload);
            storage.Wal.Append(new WalWrite { Group = Make.GroupA, Entries = [entry], Sync = isSynced });
            storage.RunQueued();
        }

        payload.Release();
        Assert.Equal(isSynced ? 0 : 2, ends.Count);
        Assert.All(ends.Values, end => Assert.InRange(end, 3 << 20, 4 << 20));
    }

    [Fact]
    public void Partitions_that_grow_at_the_same_speed_take_turns()
    {
        HookedDisk disk = new(new MemoryDisk());
        List<(int Round, string Path)> calls = [];
        int round = 0;
        disk.StartingWriteback = (file, _, _) => calls.Add((round, file.Path));
        using NodeStorage storage = Make.Open(disk, pool: _pool, time: _time);
        PartitionLog[] logs =
            [.. Enumerable.Range(0, 6).Select(n => storage.OpenLog(new PartitionId(Make.GroupA.Topic, n), LogOptions.Default))];
        for (; round < 200; round++)
        {
            foreach (PartitionLog log in logs) Make.AppendTo(log, _pool, Make.Batch(round, 1, valueBytes: 16_000));
            storage.RunQueued();
        }

        Assert.Distinct(calls.Select(call => call.Round));
        Assert.Equal(logs.Length, calls.DistinctBy(call => call.Path).Count());
    }

    [Fact]
    public void Only_written_data_without_readers_leaves_the_systems_cache()
    {
        HookedDisk disk = new(new MemoryDisk());
        long writtenOut = 0;
        List<(long From, long To)> dropped = [];
        disk.StartingWriteback = (_, from, bytes) => writtenOut = from;
        disk.DroppingCache = (_, from, bytes) =>
        {
            Assert.InRange(from + bytes, 1, writtenOut); // Up to the position where the system was asked to write earlier.
            dropped.Add((from, from + bytes));
        };
        using NodeStorage storage = Make.Open(disk, pool: _pool, time: _time);
        PartitionLog log = storage.OpenLog(Make.GroupA, LogOptions.Default);
        long[] ends = new long[3];
        int offset = 0;
        for (int part = 0; part < ends.Length; part++)
        {
            for (int i = 0; i < 100; i++)
            {
                Make.AppendTo(log, _pool, areCold: part == 1, Make.Batch(offset++, 1, valueBytes: 100_000));
                storage.RunQueued();
            }

            ends[part] = log.SizeBytes;
        }

        Assert.All(dropped, part => Assert.InRange(part.From, ends[0], ends[1]));
        Assert.All(dropped, part => Assert.InRange(part.To, ends[0], ends[1]));
        Assert.Equal(ends[0], dropped[0].From);
        Assert.Equal(ends[1], dropped.Max(part => part.To));
        Assert.All(dropped.Zip(dropped.Skip(1)), pair => Assert.True(pair.Second.From <= pair.First.To)); // No hole.
    }

    [Fact]
    public void Writing_a_whole_log_does_not_outrun_the_disk()
    {
        HookedDisk disk = new(new MemoryDisk());
        (long begun, long awaited) = (0, 0);
        disk.StartingWriteback = (_, from, bytes) => begun = from + bytes;
        disk.AwaitingWriteback = (from, bytes) =>
        {
            Assert.Equal(awaited, from);
            awaited = from + bytes;
        };
        using NodeStorage storage = Make.Open(disk, pool: _pool, time: _time);
        PartitionLog log = storage.OpenLog(Make.GroupA, LogOptions.Default);
        for (int offset = 0; offset < 60; offset++)
        {
            Make.AppendTo(log, _pool, Make.Batch(offset, 1, valueBytes: 500_000));
            storage.RunQueued();
            storage.Tails.Writeback.AwaitDisk();
            Assert.InRange(begun - awaited, 0, Writeback.AheadBytes);
        }

        Assert.InRange(begun - awaited, Writeback.AheadBytes - (2 * Writeback.StepBytes), Writeback.AheadBytes);
    }

    [Fact]
    public void A_long_range_goes_to_the_disk_in_steps_that_each_show_progress()
    {
        HookedDisk disk = new(new MemoryDisk());
        using NodeStorage storage = Make.Open(disk, pool: _pool, time: _time);
        List<(long? Write, long Bytes)> calls = [];
        disk.StartingWriteback = (_, _, bytes) => calls.Add((storage.Tails.RunningWrite, bytes));
        PartitionLog log = storage.OpenLog(Make.GroupA, LogOptions.Default);
        for (int offset = 0; offset < 30; offset++) Make.AppendTo(log, _pool, Make.Batch(offset, 1, valueBytes: 500_000));
        storage.RunQueued();
        Assert.Equal(log.SizeBytes & -Environment.SystemPageSize, calls.Sum(call => call.Bytes));
        Assert.All(calls, call => Assert.InRange(call.Bytes, 1, Writeback.LargestStepBytes));
        Assert.Distinct(calls.Select(call => call.Write!.Value));
    }

    [Fact]
    public void Slowly_growing_partitions_are_written_out_oldest_first()
    {
        HookedDisk disk = new(new MemoryDisk());
        List<string> calls = [];
        disk.StartingWriteback = (file, _, _) => calls.Add(file.Path);
        using NodeStorage storage = Make.Open(disk, pool: _pool, time: _time);
        const int BatchBytes = 400_000;
        for (int n = 0; n * BatchBytes < 2 * GatheredBytes; n++)
        {
            PartitionLog log = storage.OpenLog(new PartitionId(Make.GroupA.Topic, n), LogOptions.Default);
            Make.AppendTo(log, _pool, Make.Batch(0, 1, valueBytes: BatchBytes));
            storage.RunQueued();
            long waiting = storage.Tails.Pool.LentBytes;
            Assert.InRange(waiting, Math.Min(n * BatchBytes, GatheredBytes - (2 * Writeback.StepBytes)), GatheredBytes);
        }

        Assert.InRange(calls.Count, GatheredBytes / BatchBytes, 2 * GatheredBytes / BatchBytes);
        Assert.All(calls, (path, n) => Assert.Contains($"-{n}/", path, StringComparison.Ordinal));
    }

    [Fact]
    public void The_number_of_writes_follows_the_bytes_and_not_the_partitions()
    {
        HookedDisk disk = new(new MemoryDisk());
        List<int> rounds = [];
        int round = 0;
        disk.StartingWriteback = (_, _, _) => rounds.Add(round);
        using NodeStorage storage = Make.Open(disk, pool: _pool, time: _time);
        const int BatchBytes = 16_000;
        PartitionLog[] logs =
            [.. Enumerable.Range(0, 48).Select(n => storage.OpenLog(new PartitionId(Make.GroupA.Topic, n), LogOptions.Default))];
        for (; round < 48; round++)
        {
            foreach (PartitionLog log in logs) Make.AppendTo(log, _pool, Make.Batch(round, 1, valueBytes: BatchBytes));
            _time.Advance(TailWriter.MaxAge);
            storage.RunQueued();
        }

        // Each round adds a step and a half. All partitions have enough for a write in the same round, but only a few may begin one.
        Assert.InRange(rounds.Count, logs.Length, logs.Sum(log => log.SizeBytes) / (Writeback.StepBytes / 2));
        Assert.All(rounds.CountBy(each => each), each => Assert.InRange(each.Value, 1, 4));
    }

    [Fact]
    public void A_deleted_log_is_not_written_out()
    {
        HookedDisk disk = new(new MemoryDisk());
        List<string> calls = [];
        disk.StartingWriteback = (file, _, _) => calls.Add(file.Path);
        using NodeStorage storage = Make.Open(disk, pool: _pool, time: _time);
        PartitionLog log = storage.OpenLog(Make.GroupA, LogOptions.Default);
        Make.AppendTo(log, _pool, Make.Batch(0, 1, valueBytes: 500_000));
        storage.DeleteGroup(Make.GroupA);
        storage.RunQueued();
        PartitionLog other = storage.OpenLog(Make.GroupB, LogOptions.Default);
        for (int offset = 0; offset < 2 * GatheredBytes / 500_000; offset++)
        {
            Make.AppendTo(other, _pool, Make.Batch(offset, 1, valueBytes: 500_000));
            storage.RunQueued();
        }

        Assert.NotEmpty(calls);
        Assert.All(calls, path => Assert.Contains(Make.GroupB.ToString(), path, StringComparison.Ordinal));
    }
}
