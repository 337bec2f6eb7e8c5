using Chronik.Gateway.Tests;
using Chronik.Server.Hosting;
using Chronik.Storage.Testing;
using Microsoft.Extensions.Time.Testing;

namespace Chronik.Server.Tests;

public sealed class HungDiskStopTests
{
    private static readonly TimeSpan Second = TimeSpan.FromSeconds(1);

    private readonly FakeTimeProvider _time = new();

    [Fact]
    public async Task A_stop_returns_while_all_calls_to_the_disk_hang_and_finishes_when_the_disk_is_back()
    {
        MemoryDisk disk = new();
        StringWriter log = new();
        await using TestCluster cluster = new();
        ChronikHost host = await cluster.StartAloneAsync([], new LockedWriter(log), new HostParts { Disk = disk, StopTime = _time });
        await TestCluster.CreateTopicAsync(host.Node!, "t", partitions: 1, replicas: 1);
        await cluster.LeaderAsync("t");
        using KafkaClient client = await KafkaClient.ConnectAsync(host.KafkaEndpoints[0]);
        TaskCompletionSource hangs = new(TaskCreationOptions.RunContinuationsAsynchronously);
        TaskCompletionSource isBack = new();

        // The disk is locked during this function, so all other calls wait, too.
        disk.Fault = (_, _, _) =>
        {
            hangs.TrySetResult();
            isBack.Task.Wait();
            return null;
        };
        try
        {
            await client.SendAsync(KafkaClient.Produce("t", KafkaClient.Batch("a")), 9);
            await hangs.Task.WaitAsync(Eventually.Timeout);
            Task stopping = host.StopAsync();
            _time.Advance(19 * Second);
            Assert.False(host.WasStopGivenUp);
            _time.Advance(Second);
            await stopping.WaitAsync(Eventually.Timeout);

            Assert.True(host.WasStopGivenUp && host.Ended.IsCompletedSuccessfully);
            Assert.True(HasLogged("the disk has not answered"));
        }
        finally
        {
            isBack.SetResult();
        }

        await Eventually.TrueAsync(() => HasLogged("stopped"));

        bool HasLogged(string text)
        {
            lock (log) return log.ToString().Contains(text, StringComparison.Ordinal);
        }
    }

    [Fact]
    public async Task Work_on_a_slow_disk_may_take_any_time()
    {
        DiskWatch watch = new(_time);
        TaskCompletionSource work = new();
        Task<bool> waiting = watch.WaitAsync(work.Task, leastWait: TimeSpan.Zero);

        for (int i = 0; i < 20; i++)
            using (watch.BeginCall()) _time.Advance(DiskWatch.CallTimeout - Second);
        work.SetResult();

        Assert.True(await waiting);
    }
}
