using System.Threading.Channels;
using Chronik.Model;
using Chronik.Storage.Testing;

namespace Chronik.Storage.Tests;

/// <summary>A full disk, and too few file handles: writes wait, nothing is lost, and no restart is needed.</summary>
public sealed class ShortageTests
{
    private readonly BufferPool _pool = new();
    private readonly MemoryDisk _disk = new();

    private static StorageOptions Threaded => Make.Small() with { OwnThreads = true };

    [Fact]
    public async Task A_write_without_space_waits_and_continues()
    {
        List<string?> said = [];
        TaskCompletionSource isShort = new(TaskCreationOptions.RunContinuationsAsynchronously);
        using (NodeStorage storage = Make.Open(_disk, Threaded, _pool))
        {
            storage.ShortageChanged += shortage =>
            {
                said.Add(shortage);
                isShort.TrySetResult();
            };
            (Outcome first, Task firstDone) = Append(storage, 1);
            await firstDone.WaitAsync(Eventually.Timeout);
            _disk.Fault = (_, operation, _) => operation == DiskOperation.Write ? Shortage("No space left on device") : null;
            (Outcome second, Task secondDone) = Append(storage, 2);
            await isShort.Task.WaitAsync(Eventually.Timeout);
            Assert.True(first.Done);
            Assert.False(second.Done);
            Assert.Equal([1], storage.Wal.Read(Make.GroupA, new LogIndex(1)).Span.ToArray());
            _disk.Fault = null;
            await secondDone.WaitAsync(Eventually.Timeout);
            Assert.Null(second.Failure);
            Assert.Null(storage.Failure);
            Assert.Equal(["No space left on device", null], said);
        }

        using NodeStorage again = Make.Open(_disk.Crash(), pool: _pool);
        Assert.Equal(2, again.Recovered[Make.GroupA].Entries.Count);
    }

    [Fact]
    public async Task A_stalled_disk_and_its_return_are_logged_once()
    {
        Channel<string?> said = Channel.CreateUnbounded<string?>();
        using DiskStallDetector watch = new(TimeSpan.FromMilliseconds(20), change => said.Writer.TryWrite(change));
        watch.Begin();
        Assert.Equal(
            "the disk has not finished a write within 0.02 s", await said.Reader.ReadAsync().AsTask().WaitAsync(Eventually.Timeout));
        watch.End();
        Assert.Null(await said.Reader.ReadAsync().AsTask().WaitAsync(Eventually.Timeout));
        watch.Begin();
        Assert.NotNull(await said.Reader.ReadAsync().AsTask().WaitAsync(Eventually.Timeout));
    }

    [Fact]
    public async Task Closing_a_waiting_storage_fails_its_writes()
    {
        TaskCompletionSource isShort = new(TaskCreationOptions.RunContinuationsAsynchronously);
        NodeStorage storage = Make.Open(_disk, Threaded, _pool);
        storage.ShortageChanged += _ => isShort.TrySetResult();
        _disk.Fault = (_, operation, _) => operation == DiskOperation.Write ? Shortage("No space left on device") : null;
        (Outcome outcome, Task done) = Append(storage, 1);
        await isShort.Task.WaitAsync(Eventually.Timeout);
        storage.Dispose();
        await done.WaitAsync(Eventually.Timeout);
        Assert.NotNull(outcome.Failure);
    }

    [Fact]
    public void A_failed_sync_is_final_for_any_reason()
    {
        using NodeStorage storage = Make.Open(_disk, pool: _pool);
        _disk.Fault = (_, operation, _) => operation == DiskOperation.Sync ? new IOException("No space left on device", 28) : null;
        Outcome outcome = new GroupWriter(storage, _pool, Make.GroupA).Append(1, [1]);
        storage.RunQueued();
        Assert.NotNull(outcome.Failure);
        _disk.Fault = null;
        Assert.NotNull(storage.Failure);
    }

    [Fact]
    public void A_log_without_space_keeps_its_records_and_continues_later()
    {
        using NodeStorage storage = Make.Open(_disk, Make.Small() with { TailBytes = 0 }, _pool); // As when the tails have no room left.
        PartitionLog log = storage.OpenLog(Make.GroupA, new LogOptions());
        byte[] first = Make.Batch(0, 3);
        byte[] second = Make.Batch(3, 2);
        Make.AppendTo(log, _pool, first);
        _disk.Fault = (_, operation, _) => operation == DiskOperation.Write ? Shortage("No space left on device") : null;
        Assert.True(Assert.Throws<StorageException>(() => Make.AppendTo(log, _pool, second)).IsShortage);
        Assert.Equal(3, log.NextOffset.Value);
        Assert.Equal(first, Make.ReadAll(log, KafkaOffset.Zero));

        // The checkpoint fails, too, and its content must not be lost.
        Exception? failure = null;
        Checkpoint checkpoint = new(
            new LogIndex(1), new Term(1), log.NextOffset, KafkaOffset.Zero, new HardState(new Term(1), new NodeId(1)), default);
        storage.Checkpoint(Make.GroupA, checkpoint, why => failure = why);
        Assert.True(failure is StorageException { IsShortage: true });
        _disk.Fault = null;
        bool isDone = false;
        storage.Checkpoint(Make.GroupA, checkpoint, why => isDone = why is null);
        storage.RunQueued();
        Assert.True(isDone);
        Make.AppendTo(log, _pool, second);
        Assert.Equal([.. first, .. second], Make.ReadAll(log, KafkaOffset.Zero));
        Assert.Null(storage.Failure);
    }

    [Fact]
    public void A_lack_of_file_handles_is_found_before_a_write_is_acknowledged()
    {
        bool hasHandles = false;
        HookedDisk disk = new(_disk)
        {
            Opening = path =>
            {
                if (!hasHandles && path.EndsWith(".index", StringComparison.Ordinal)) throw Shortage("Too many open files");
            },
        };
        using NodeStorage storage = Make.Open(disk, pool: _pool);
        PartitionLog log = storage.OpenLog(Make.GroupA, new LogOptions());
        Assert.Equal("Too many open files", log.Prepare());
        Assert.Empty(_disk.List($"/data/logs/{Make.GroupA}"));
        hasHandles = true;
        Assert.Null(log.Prepare());
        Make.AppendTo(log, _pool, Make.Batch(0, 1));
        Assert.Equal(1, log.NextOffset.Value);
    }

    [Fact]
    public async Task On_a_full_disk_a_group_is_deleted_although_no_checkpoint_can_be_made()
    {
        TaskCompletionSource<Exception?> isDeleted = new(TaskCreationOptions.RunContinuationsAsynchronously);
        TaskCompletionSource<Exception?> hasCheckpoint = new(TaskCreationOptions.RunContinuationsAsynchronously);
        using NodeStorage storage = Make.Open(_disk, Threaded, _pool);
        await Append(storage, 1).Done.WaitAsync(Eventually.Timeout);
        _disk.Fault = (_, operation, path) => operation == DiskOperation.Write && path.Contains("checkpoint", StringComparison.Ordinal)
            ? Shortage("No space left on device")
            : null;
        Checkpoint checkpoint = new(
            new LogIndex(1), new Term(1), KafkaOffset.Zero, KafkaOffset.Zero, new HardState(new Term(1), new NodeId(1)), default);
        storage.Checkpoint(Make.GroupA, checkpoint, hasCheckpoint.SetResult);
        storage.DeleteGroup(Make.GroupB, isDeleted.SetResult);
        Assert.Null(await isDeleted.Task.WaitAsync(Eventually.Timeout));
        Assert.False(hasCheckpoint.Task.IsCompleted);
        _disk.Fault = null;
        Assert.Null(await hasCheckpoint.Task.WaitAsync(Eventually.Timeout));
        Assert.Null(storage.Failure);
    }

    [Fact]
    public void A_ballast_file_allows_a_start_on_a_full_disk()
    {
        const string Ballast = "/data/ballast";
        StorageOptions options = Make.Small() with { BallastBytes = 1 << 20 };
        using (NodeStorage storage = Make.Open(_disk, options, _pool))
        {
            storage.RunQueued();
            Assert.False(_disk.FileExists(Ballast)); // There is enough free space.
        }

        _disk.Free = 10 * options.ReserveBytes;
        using (NodeStorage storage = Make.Open(_disk, options, _pool))
        {
            storage.RunQueued();
            Assert.Contains(_disk.List("/data"), entry => entry.Name == "ballast" && entry.Length == options.BallastBytes);
        }

        _disk.Free = 0;
        using (NodeStorage storage = Make.Open(_disk, options, _pool))
        {
            storage.RunQueued();
            Assert.False(_disk.FileExists(Ballast));
        }
    }

    private static StorageException Shortage(string message) => new(message) { IsShortage = true };

    private (Outcome Outcome, Task Done) Append(NodeStorage storage, byte value)
    {
        TaskCompletionSource done = new(TaskCreationOptions.RunContinuationsAsynchronously);
        Outcome outcome = new(done.SetResult);
        BufferSlice payload = _pool.Copy([value]);
        storage.Wal.Append(new WalWrite
        {
            Group = Make.GroupA,
            Entries = [new LogEntry(new LogIndex(value), new Term(1), EntryKind.Batch, default, payload)],
            Completion = outcome,
        });
        payload.Release();
        return (outcome, done.Task);
    }
}
