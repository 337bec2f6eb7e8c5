using Chronik.Client;
using Chronik.Server.Tests.Queues;
using Chronik.Testing;

namespace Chronik.Hosting.Tests;

/// <summary>The lock of a running job, while leaders and connections end. Each member has room for one job.</summary>
public sealed class JobLockTests
{
    private const string Jobs = TestWorker.Jobs;

    [Fact]
    [Trait("Tier", "2")]
    public async Task A_job_goes_on_when_its_leader_is_lost()
    {
        await using ChronikCluster cluster = await ChronikCluster.StartAsync();
        await cluster.CreateTopicAsync(Jobs);
        await cluster.ProduceAsync(Jobs, null, "long");
        await using TestWorker busy = await TestWorker.JoinAsync(cluster.BootstrapServers);
        Job job = await busy.NextAsync();

        // The commit of another answer also takes the lock into the log.
        await cluster.ProduceAsync(Jobs, null, "short");
        await TestWorker.RunAsync(cluster.BootstrapServers, $"consume {Jobs} --share-group {Jobs} -n 1 --follow");
        await cluster.LoseNodeAsync(await cluster.LeaderOfAsync(Jobs));
        await busy.AssertLocksHoldAsync();
        await busy.FinishAsync(job);
    }

    [Fact]
    [Trait("Tier", "2")]
    public async Task A_job_is_cancelled_when_its_record_has_gone_to_another_member()
    {
        await using ChronikBroker broker = await ChronikBroker.StartAsync();
        await broker.CreateTopicAsync(Jobs);
        await broker.ProduceAsync(Jobs, null, "long");
        await using TestWorker busy = await TestWorker.JoinAsync(broker.BootstrapServers);
        Job job = await busy.NextAsync();
        await using TestWorker idle = await TestWorker.JoinAsync(broker.BootstrapServers);
        Task<Job> again = idle.NextAsync();
        busy.MayReconnect = again;
        broker.DropNextAnswer("ShareAcknowledge"); // The connection ends, and the waiting member gets the record.
        job.Lock.End = Deadline.Never; // Only the leader's refusal may cancel the job.
        job.Lock.RenewAt = default;
        Assert.Equal(2, (await again).DeliveryCount);
        await Eventually.TrueAsync(() => job.LockLost.IsCancellationRequested);
    }

    [Fact]
    public void The_text_of_an_exception_is_cut_between_characters()
    {
        string text = ShareAnswer.TextOf(new IOException(string.Concat(Enumerable.Repeat("😀", 1000))));
        Assert.Matches("^System.IO.IOException: (😀){121}[.]{3}$", text);
    }
}
