using Chronik.Model;
using Chronik.Storage.Testing;

namespace Chronik.Storage.Tests;

/// <summary>Large rounds of checkpoints, which two threads share.</summary>
public sealed class CheckpointWriterTests
{
    private readonly MemoryDisk _memory = new();
    private readonly HookedDisk _disk;
    private readonly CheckpointWriter _writer;

    public CheckpointWriterTests()
    {
        Make.Open(_memory).Dispose();
        _disk = new HookedDisk(_memory);
        StorageContext context = new(Make.Small() with { OwnThreads = true }, _disk, new BufferPool(), TimeProvider.System);
        _writer = new CheckpointWriter(context);
    }

    [Fact]
    public void The_last_checkpoint_of_each_partition_survives_a_power_failure()
    {
        _writer.Write([.. Jobs(partitions: 24, index: 1), .. Jobs(partitions: 8, index: 2)]);

        using NodeStorage restarted = Make.Open(_memory.Crash(losesAll: true));
        Assert.Equal(24, restarted.Recovered.Count);
        Assert.All(restarted.Recovered, found => Assert.Equal(found.Key.Partition < 8 ? 2 : 1, found.Value.Checkpoint!.Index.Value));
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void A_shortage_on_one_thread_does_not_hide_a_failure_on_the_other(bool failsOnCaller)
    {
        int caller = Environment.CurrentManagedThreadId;
        _disk.Opening = _ =>
        {
            bool isCaller = Environment.CurrentManagedThreadId == caller;
            throw isCaller == failsOnCaller ? new IOException("broken") : new StorageException("full") { IsShortage = true };
        };

        Assert.Equal("broken", Assert.Throws<IOException>(() => _writer.Write([.. Jobs(partitions: 32, index: 1)])).Message);
    }

    [Fact]
    public void A_failure_on_the_second_thread_alone_fails_the_round()
    {
        int caller = Environment.CurrentManagedThreadId;
        _disk.Opening = _ =>
        {
            if (Environment.CurrentManagedThreadId != caller) throw new IOException("broken");
        };

        Assert.Equal("broken", Assert.Throws<IOException>(() => _writer.Write([.. Jobs(partitions: 32, index: 1)])).Message);
    }

    private static IEnumerable<CheckpointJob> Jobs(int partitions, long index)
    {
        Checkpoint checkpoint = new(new LogIndex(index), new Term(1), default, default, default, default);
        for (int n = 0; n < partitions; n++)
            yield return new CheckpointJob(new StoredCheckpoint(new(Make.GroupA.Topic, n), checkpoint, default, []), null, null);
    }
}
