using Chronik.Broker.Backup;
using Chronik.Broker.Partitions;
using Chronik.Broker.Threads;
using Chronik.ObjectStore;
using Chronik.ObjectStore.Testing;
using Chronik.Replication;
using Xunit;
using static Chronik.Broker.Tests.BackupSteps;

namespace Chronik.Broker.Tests;

/// <summary>A node that has stopped no longer writes to its disk or its object store.</summary>
public sealed class NodeStopTests
{
    private static readonly TimeSpan SlowRequest = TimeSpan.FromMilliseconds(300);

    private readonly MemoryStore _store = new();

    [Fact]
    public async Task A_stop_waits_for_the_last_requests_to_the_store()
    {
        TaskCompletionSource began = new(TaskCreationOptions.RunContinuationsAsynchronously);
        int unanswered = 0;
        await using (NodeFixture node = await StartWithAsync(Quick(_store)))
        {
            await FillAsync(node, records: 1);
            _store.NextFault = () =>
            {
                Interlocked.Increment(ref unanswered);
                began.TrySetResult();
                node.Node.Restore.Workers!.Stopping.WaitHandle.WaitOne(Eventually.Timeout);
                Thread.Sleep(SlowRequest);
                Interlocked.Decrement(ref unanswered);
                return StoreFault.None;
            };
            await began.Task.WaitAsync(Eventually.Timeout);
        }

        Assert.Equal(0, unanswered);
    }

    [Fact]
    public async Task A_stop_ends_a_compaction_that_waits_for_its_rate()
    {
        NodeFixture node = await NodeFixture.StartAsync(
            limits: new PartitionLimits { CompactionInterval = TimeSpan.FromMilliseconds(20), CompactionRate = 1 });
        await using (node)
        {
            Partition partition = await node.CreateAsync("orders", 1, new("cleanup.policy", "compact"), new("segment.bytes", "1048576"));
            // The second record closes the first segment. No more follow, because no later checkpoint would be requested.
            for (int i = 0; i < 2; i++) await PutAsync(node, partition, "key", new string('x', 600_000));
            await Eventually.TrueAsync(() => node.Node.Compaction.Running is not null && !partition.View.Log.Compaction.AwaitsCheckpoint);
            await Task.Delay(SlowRequest); // The pass reads its first piece.
        }

        Assert.Null(node.Node.Compaction.Running);
    }

    [Fact]
    public async Task A_stop_ends_a_restore_that_has_not_taken_the_store()
    {
        await using (NodeFixture old = await StartWithAsync(Quick(_store))) await FillAsync(old, records: 1);
        Task restore;
        await using (NodeFixture fresh = await StartWithAsync(Quick(_store) with { HeartbeatInterval = TimeSpan.FromHours(1) }))
            restore = fresh.Node.Restore.RestoreAsync(new RestoreRequest()); // It watches for signs of the old cluster.

        Assert.True(restore.IsCanceled);
        Assert.Equal(1, StoreKeys.LatestOwner(_store, default));
    }

    [Fact]
    public async Task A_thread_that_hangs_is_named_and_does_not_prevent_the_stop()
    {
        using WorkerThreads threads = new();
        TaskCompletionSource disk = new();
        threads.Start("hangs", () => disk.Task.Wait(Eventually.Timeout));

        Assert.Equal(["hangs"], await threads.StopAsync(TimeSpan.FromMilliseconds(10)));
        disk.SetResult();
        Assert.Empty(await threads.StopAsync(Eventually.Timeout));
    }
}
