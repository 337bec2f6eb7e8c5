using Chronik.Model;
using Chronik.Storage.Testing;

namespace Chronik.Storage.Tests;

/// <summary>When partitions are asked for checkpoints, and what happens to the WAL when those are late.</summary>
public sealed class CheckpointScheduleTests : IDisposable
{
    private const int Partitions = 256;

    private readonly StorageOptions _options = Make.Small() with { WalFileBytes = 512 << 10, WalMaxBytes = 2 << 20, WalMaxFiles = 16 };
    private readonly BufferPool _pool = new();
    private readonly MemoryDisk _disk = new();
    private readonly NodeStorage _storage;
    private readonly GroupWriter[] _writers;
    private readonly List<int> _asked = [];
    private int _next;
    private bool _ignoresRequests;

    public CheckpointScheduleTests()
    {
        _storage = Make.Open(_disk, _options, _pool);
        _writers = [.. Enumerable.Range(0, Partitions).Select(n => new GroupWriter(_storage, _pool, new(Make.GroupA.Topic, n)))];
        _storage.CheckpointWanted += id =>
        {
            _asked.Add(id.Partition);
            if (_ignoresRequests) return;
            long committed = id == Make.GroupB ? 0 : _writers[id.Partition].Next - 1;
            _storage.Checkpoint(id, new Checkpoint(new LogIndex(committed), new Term(1), default, default, default, default), null);
        };
    }

    public void Dispose() => _storage.Dispose();

    [Fact]
    public void Each_partition_has_one_turn_and_the_turns_are_spread()
    {
        Write(2 * _options.WalMaxBytes, () => _storage.RunQueued());
        _asked.Clear();
        int before = 0;

        Write(3 * _options.WalMaxBytes, () =>
        {
            _storage.RunQueued();
            Assert.InRange(_asked.Count - before, 0, 8);
            Assert.InRange(_storage.Wal.SizeBytes, 0, _options.WalMaxBytes + _options.WalFileBytes);
            before = _asked.Count;
        });

        Assert.Equal(Partitions, _asked.Distinct().Count());
        Assert.All(_asked.CountBy(partition => partition), turns => Assert.InRange(turns.Value, 3, 4));
    }

    [Fact]
    public void Late_checkpoints_slow_writes_down_more_and_more_until_they_have_caught_up()
    {
        WalThrottle throttle = _storage.Wal.Throttle;
        throttle.RecordCheckpoints(1, TimeSpan.FromMilliseconds(5));
        List<TimeSpan> times = [];

        Write(throttle.BoundBytes, () =>
        {
            Assert.False(throttle.IsAtBound);
            _storage.Wal.Writer.WriteQueued();
            times.Add(throttle.TimeFor(4096));
        });

        Assert.Equal(TimeSpan.Zero, times[times.Count / 2]);
        Assert.Equal(times.Order(), times);
        Assert.True(times.Distinct().Count() > 20);
        Assert.True(throttle.IsAtBound);
        Assert.Contains("chronik.storage.wal-max-bytes = 2097152", throttle.Reason, StringComparison.Ordinal);
        Assert.Equal(64, _asked.Count); // A stop waits for no more than these.

        _storage.RunQueued(); // No further write is needed.
        Assert.Equal(Partitions, _asked.Count);
        Assert.False(throttle.IsAtBound);
        Assert.Equal(TimeSpan.Zero, throttle.TimeFor(4096));
    }

    [Fact]
    public void A_purge_of_an_idle_WAL_asks_few_partitions_at_once_and_repeats_ignored_requests()
    {
        Write(64 << 10, () => _storage.RunQueued());
        uint purge = _storage.Wal.RequestPurge();
        _storage.Wal.TryBeginPurge();
        _ignoresRequests = true;
        for (int step = 0; step < 3; step++)
        {
            _storage.ContinuePurge();
            _storage.RunQueued();
        }

        _ignoresRequests = false;
        _asked.Clear();
        _storage.ContinuePurge();
        Assert.Equal(64, _asked.Count);
        _storage.RunQueued();
        Assert.Equal(Partitions, _asked.Count);
        Assert.Equal(purge, _storage.Wal.PurgedTo);
    }

    [Fact]
    public void Entries_that_are_never_committed_survive_and_neither_grow_the_WAL_nor_stop_other_partitions()
    {
        new GroupWriter(_storage, _pool, Make.GroupB).Append(1, [42]);

        Write(5 * _options.WalMaxBytes, () =>
        {
            _storage.RunQueued();
            Assert.InRange(_storage.Wal.SizeBytes, 0, _options.WalMaxBytes + (2 * _options.WalFileBytes));
            Assert.False(_storage.Wal.Throttle.IsAtBound);
            Assert.Equal(TimeSpan.Zero, _storage.Wal.Throttle.TimeFor(4096));
        });

        using NodeStorage restarted = Make.Open(_disk.Crash(losesAll: true), _options, _pool);
        Assert.Equal([42], restarted.Wal.Read(Make.GroupB, new LogIndex(1)).Span.ToArray());
    }

    /// <summary>Appends to the partitions in turn, in rounds that fill two blocks of the WAL.</summary>
    private void Write(long bytes, Action runRound)
    {
        for (long written = 0; written < bytes; written += 2 * WalFormat.BlockBytes)
        {
            for (int i = 0; i < 32; i++) _writers[_next++ % Partitions].Append(1, new byte[100]);
            runRound();
        }
    }
}
