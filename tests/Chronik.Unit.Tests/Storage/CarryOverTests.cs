using Chronik.Model;
using Chronik.Storage.Testing;

namespace Chronik.Storage.Tests;

/// <summary>Groups that keep the WAL from shrinking: its disk usage, and the state after a restart.</summary>
public sealed class CarryOverTests
{
    private static readonly HardState HardState = new(new Term(3), new NodeId(2));

    private readonly BufferPool _pool = new();

    /// <summary>
    /// The limit in docs/internals/formats.md: the WAL's own limit, one file in use, the spare ones, and the data written during a
    /// checkpoint.
    /// </summary>
    private static long Bound(StorageOptions options) =>
        options.WalMaxBytes + ((2 + options.WalSpareFiles) * options.WalFileBytes) + options.CheckpointBytes;

    [Fact]
    public void The_WAL_stays_within_its_limit()
    {
        StorageOptions options = Make.Small();
        MemoryDisk disk = new();
        NodeStorage storage = Make.Open(disk, options, _pool);
        Dictionary<PartitionId, GroupWriter> writers = [];
        storage.CheckpointWanted += partitionId =>
        {
            if (writers.TryGetValue(partitionId, out GroupWriter? writer)) CheckpointAt(storage, partitionId, writer.Next - 1);
            else storage.CarryOver(partitionId);
        };
        PartitionId stopped = Make.GroupB;
        Stop(storage, stopped);
        PartitionId quiet = new(Make.GroupA.Topic, 99);
        writers[quiet] = new GroupWriter(storage, _pool, quiet);
        writers[quiet].Append(1, [1]);
        for (int i = 0; i < 3; i++)
        {
            PartitionId busy = new(Make.GroupA.Topic, i);
            writers[busy] = new GroupWriter(storage, _pool, busy);
        }

        long written = 0;
        long most = 0;
        for (int i = 0; written < 100 * options.WalMaxBytes; i++)
        {
            writers[new PartitionId(Make.GroupA.Topic, i % 3)].Append(1, new byte[5_000]);
            written += 5_000;
            storage.RunQueued();
            most = Math.Max(most, disk.List("/data/wal").Sum(file => file.Length));
        }

        Assert.InRange(most, 0, Bound(options));
        storage.Dispose();
        storage = Make.Open(disk.Crash(), options, _pool);
        AssertStopped(storage, stopped);
        storage.Dispose();
        Assert.Equal(0, _pool.LentBytes);
    }

    [Fact]
    public void A_crash_during_a_carry_over_loses_nothing()
    {
        int steps = int.MaxValue;
        for (int crashAt = 1; crashAt <= steps; crashAt++)
        {
            MemoryDisk disk = new(crashAt);
            NodeStorage storage = Make.Open(disk, pool: _pool);
            Stop(storage, Make.GroupB);
            GroupWriter other = new(storage, _pool, Make.GroupA);
            for (int i = 0; i < 30; i++)
            {
                other.Append(1, new byte[5_000]);
                storage.RunQueued();
            }

            CheckpointAt(storage, Make.GroupA, other.Next - 1);
            storage.RunQueued();
            int before = 0;
            MemoryDisk? left = null;
            disk.Fault = (_, _, _) =>
            {
                if (++before == crashAt) left = disk.Crash();
                return null;
            };
            storage.CarryOver(Make.GroupB);
            storage.RunQueued();
            disk.Fault = null;
            if (left is null) steps = 0; // Every operation has had a crash.
            MemoryDisk crashed = left ?? disk.Crash();
            storage.Dispose();
            using NodeStorage again = Make.Open(crashed, pool: _pool);
            AssertStopped(again, Make.GroupB);
            again.CarryOver(Make.GroupB); // And once more.
            again.RunQueued();
            AssertReads(again, Make.GroupB);
        }
    }

    [Fact]
    public void An_active_group_is_not_carried_over()
    {
        MemoryDisk disk = new();
        NodeStorage storage = Make.Open(disk, pool: _pool);
        Stop(storage, Make.GroupB);
        Outcome overtaken = new();
        GroupWriter late = new(storage, _pool, Make.GroupB) { Next = 21 };
        late.Append(3, [21]);
        storage.Wal.CarryOver(Make.GroupB, overtaken); // It reads before the queue is written.
        storage.RunQueued();
        Assert.IsType<InvalidOperationException>(overtaken.Failure);
        storage.Dispose();
        using NodeStorage again = Make.Open(disk.Crash(), pool: _pool);
        Assert.Equal(21, again.Recovered[Make.GroupB].Entries.Count);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void A_carry_over_does_not_undo_a_write_that_is_being_synced(bool isVote)
    {
        MemoryDisk disk = new();
        HookedDisk hooks = new(disk);
        using NodeStorage storage = Make.Open(hooks, pool: _pool);
        Stop(storage, Make.GroupB);
        Exception? refusal = null;
        hooks.Synced = _ =>
        {
            hooks.Synced = null;
            refusal = Record.Exception(() => storage.Wal.CarryOver(Make.GroupB, new Outcome()));
        };
        LogEntry last = new(new LogIndex(20), new Term(4), EntryKind.Batch, default, BufferSlice.Empty);
        storage.Wal.Append(isVote
            ? new WalWrite { Group = Make.GroupB, HardState = new HardState(last.Term, new NodeId(1)) }
            : new WalWrite { Group = Make.GroupB, TruncateFrom = last.Index, Entries = [last] });
        storage.RunQueued();

        Assert.IsType<StorageException>(refusal);
        using NodeStorage again = Make.Open(disk.Crash(), pool: _pool);
        RecoveredGroup found = again.Recovered[Make.GroupB];
        Assert.Equal(last.Term, isVote ? found.HardState.Term : found.Entries[^1].Term);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void A_carry_over_does_not_bring_deleted_entries_back(bool isCreatedAgain)
    {
        MemoryDisk disk = new();
        HookedDisk hooks = new(disk);
        using NodeStorage storage = Make.Open(hooks, pool: _pool);
        new GroupWriter(storage, _pool, Make.GroupB).Append(1, [1]);
        storage.RunQueued();
        hooks.Reading = (_, _, _) =>
        {
            hooks.Reading = null;
            storage.DeleteGroup(Make.GroupB);
            storage.RunQueued();
            if (isCreatedAgain) new GroupWriter(storage, _pool, Make.GroupB).Append(2, [2]);
        };
        storage.Wal.CarryOver(Make.GroupB, new Outcome());
        storage.RunQueued();

        using NodeStorage again = Make.Open(disk.Crash(), pool: _pool);
        Assert.Equal(isCreatedAgain ? 2 : null, again.Recovered.GetValueOrDefault(Make.GroupB)?.Entries.Single().Term.Value);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void A_checkpoint_may_end_before_or_during_the_write_of_a_carry_over(bool isBefore)
    {
        MemoryDisk disk = new();
        HookedDisk hooks = new(disk);
        using NodeStorage storage = Make.Open(hooks, pool: _pool);
        Stop(storage, Make.GroupB);
        Outcome carried = new();
        storage.Wal.CarryOver(Make.GroupB, carried);
        CheckpointAt(storage, Make.GroupB, 19);
        if (!isBefore) hooks.Synced = _ => storage.Wal.Release(Make.GroupB, new LogIndex(19), default);
        storage.RunQueued(isWalSlow: isBefore);

        Assert.Equal(isBefore ? typeof(InvalidOperationException) : null, carried.Failure?.GetType());
        Assert.Equal([20, 20, 20], storage.Wal.Read(Make.GroupB, new LogIndex(20)).Span.ToArray());
        using NodeStorage again = Make.Open(disk.Crash(), pool: _pool);
        Assert.Equal(new LogIndex(20), Assert.Single(again.Recovered[Make.GroupB].Entries).Index);
    }

    [Fact]
    public void Small_entries_share_their_memory_while_they_are_carried()
    {
        using NodeStorage storage = Make.Open(new MemoryDisk(), pool: _pool);
        Stop(storage, Make.GroupB);
        long before = _pool.LentBytes;
        storage.Wal.CarryOver(Make.GroupB, new Outcome());
        Assert.Equal(4096, _pool.LentBytes - before);
    }

    [Fact]
    public void A_carry_over_does_not_delay_appends()
    {
        using NodeStorage storage = Make.Open(new MemoryDisk(), pool: _pool);
        Stop(storage, Make.GroupB);
        Outcome carried = new();
        storage.Wal.CarryOver(Make.GroupB, carried);
        Assert.Equal(0, storage.Wal.QueueBytes);
        storage.RunQueued();
        Assert.Null(carried.Failure);
        Assert.Equal(0, storage.Wal.QueueBytes);
    }

    [Fact]
    public void A_group_without_anything_in_the_WAL_is_refused()
    {
        using NodeStorage storage = Make.Open(new MemoryDisk(), pool: _pool);
        Exception? failure = null;
        storage.CarryOver(Make.GroupA, e => failure = e);
        storage.RunQueued();
        Assert.IsType<StorageException>(failure);
    }

    /// <summary>Writes 20 entries and a hard state of a group, which then stops.</summary>
    private void Stop(NodeStorage storage, PartitionId partitionId)
    {
        storage.Wal.Append(new WalWrite { Group = partitionId, HardState = HardState });
        GroupWriter writer = new(storage, _pool, partitionId);
        for (byte i = 1; i <= 20; i++) writer.Append(3, [i, i, i]);
        storage.RunQueued();
    }

    private static void AssertStopped(NodeStorage storage, PartitionId partitionId)
    {
        RecoveredGroup found = storage.Recovered[partitionId];
        Assert.Equal(HardState, found.HardState);
        Assert.Equal(Enumerable.Range(1, 20).Select(i => (long)i), found.Entries.Select(entry => entry.Index.Value));
        Assert.All(found.Entries, entry => Assert.Equal(new Term(3), entry.Term));
        AssertReads(storage, partitionId);
    }

    private static void AssertReads(NodeStorage storage, PartitionId partitionId)
    {
        for (byte i = 1; i <= 20; i++)
        {
            BufferSlice payload = storage.Wal.Read(partitionId, new LogIndex(i));
            Assert.Equal([i, i, i], payload.Span.ToArray());
            payload.Release();
        }
    }

    private static void CheckpointAt(NodeStorage storage, PartitionId partitionId, long index) => storage.Checkpoint(
        partitionId, new Checkpoint(new LogIndex(index), new Term(1), default, default, new HardState(Term.Zero, NodeId.None), default),
        null);
}
