using Chronik.Model;
using Chronik.Storage.Testing;
using Microsoft.Extensions.Time.Testing;

namespace Chronik.Storage.Tests;

/// <summary>One busy partition beside others that have no leader, so that their checkpoints cover nothing.</summary>
public sealed class StuckEntriesTests : IDisposable
{
    private readonly BufferPool _pool = new();
    private readonly List<string> _warnings = [];
    private readonly FakeTimeProvider _time = new();
    private MemoryDisk _disk = new();
    private NodeStorage _storage = null!;
    private GroupWriter _busy = null!;
    private int _requests;

    public void Dispose()
    {
        _storage.Dispose();
        Assert.Equal(0, _pool.LentBytes);
    }

    [Theory]
    [InlineData(0)]
    [InlineData(6)]
    [InlineData(12)]
    public void More_entries_than_the_WAL_should_hold_are_not_copied_endlessly(int stopped)
    {
        Begin(Make.Small(), leaderless: 12, stopped);
        Write(200);

        Assert.InRange(_storage.Wal.SizeBytes, 0, 6 * 12 * 20_000);
        Assert.InRange(_storage.Wal.End.Generation, 100, 200); // The busy partition alone fills 100 files.
        AssertRecovered(_disk.Crash(losesAll: true), leaderless: 12);
    }

    [Fact]
    public void Copies_leave_the_reserve_of_the_disk_alone()
    {
        Begin(Make.Small() with { ReserveBytes = _disk.FreeBytes("/data") }, leaderless: 1);
        Write(12);
        Assert.False(_storage.StuckEntries.HasCarried);
        Assert.Contains("chronik.storage.reserve-bytes = ", Assert.Single(_warnings), StringComparison.Ordinal);
    }

    [Fact]
    public void Entries_that_are_too_large_to_copy_are_reported_with_the_limit()
    {
        Begin(Make.Small() with { CheckpointBytes = 5_000 }, leaderless: 1);
        Write(12);
        Assert.Contains("the limit is 10000 (twice chronik.snapshot.threshold", Assert.Single(_warnings), StringComparison.Ordinal);
    }

    [Fact]
    public void A_purge_does_not_wait_for_the_budget_of_stopped_replicas()
    {
        Begin(Make.Small() with { WalMaxBytes = 1 << 20, WalMaxFiles = 16 }, leaderless: 12, stopped: 12);
        uint wanted = _storage.Wal.RequestPurge();
        Assert.True(_storage.Wal.TryBeginPurge());
        for (int round = 0; round < 3; round++)
        {
            _storage.ContinuePurge();
            _storage.RunQueued();
        }

        Assert.InRange(_storage.Wal.PurgedTo, wanted, uint.MaxValue);
        AssertRecovered(_disk.Crash(losesAll: true), leaderless: 12);
    }

    [Fact]
    public void A_full_disk_brings_a_budget_for_stopped_replicas_once()
    {
        Begin(Make.Small() with { WalMaxBytes = 1 << 20, WalMaxFiles = 16 }, leaderless: 12, stopped: 12);
        int carried = 0;
        RequestAll();
        Assert.InRange(carried, 1, 11);

        _disk.Free = Make.Small().ReserveBytes;
        _time.Advance(TimeSpan.FromSeconds(2));
        _storage.RunQueued();
        Assert.Equal(12, carried);

        for (int round = 0; round < 5; round++) RequestAll();
        Assert.InRange(carried, 12, 60);

        void RequestAll()
        {
            for (int n = 0; n < 12; n++)
                _storage.CarryOver(new PartitionId(Make.GroupB.Topic, n), failure => carried += failure is null ? 1 : 0);
            _storage.RunQueued();
        }
    }

    [Fact]
    public void A_power_failure_at_any_step_loses_no_entry()
    {
        for (int crashAt = 1; ; crashAt++)
        {
            _disk = new MemoryDisk(crashAt);
            Begin(Make.Small() with { WalFillAheadBytes = 0 }, leaderless: 2);
            int steps = 0;
            MemoryDisk? crashed = null;
            _disk.Fault = (_, _, _) =>
            {
                if (++steps == crashAt) crashed = _disk.Crash();
                return null;
            };
            Write(8);
            _disk.Fault = null;
            if (crashed is null) break; // Every operation has had a crash.
            _storage.Dispose();
            AssertRecovered(crashed, leaderless: 2);
        }

        Assert.True(_storage.StuckEntries.HasCarried);
    }

    private static void AssertRecovered(MemoryDisk disk, int leaderless)
    {
        using NodeStorage storage = Make.Open(disk);
        for (int n = 0; n < leaderless; n++) Assert.Equal(2, storage.Recovered[new PartitionId(Make.GroupB.Topic, n)].Entries.Count);
    }

    /// <param name="stopped">How many of the leaderless partitions have no replica that could write a checkpoint.</param>
    private void Begin(StorageOptions options, int leaderless, int stopped = 0)
    {
        _storage = Make.Open(_disk, options, _pool, _time);
        _busy = new GroupWriter(_storage, _pool, Make.GroupA);
        _storage.StuckEntries.Skipped += _warnings.Add;
        _storage.CheckpointWanted += id =>
        {
            Assert.True(++_requests < 10_000, "the copies feed themselves");
            LogIndex committed = new(id == Make.GroupA ? _busy.Next - 1 : 0);
            if (id != Make.GroupA && id.Partition < stopped) _storage.CarryOver(id);
            else _storage.Checkpoint(id, new Checkpoint(committed, new Term(1), default, default, default, default), null);
        };
        for (int n = 0; n < leaderless; n++)
            new GroupWriter(_storage, _pool, new PartitionId(Make.GroupB.Topic, n)).Append(1, new byte[10_000], new byte[10_000]);
        _storage.RunQueued();
    }

    private void Write(int entries)
    {
        for (int i = 0; i < entries; i++)
        {
            _busy.Append(1, new byte[30_000]);
            _storage.RunQueued();
        }
    }
}
