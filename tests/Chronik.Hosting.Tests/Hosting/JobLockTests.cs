using Chronik.Client;
using Chronik.Server;
using Chronik.Server.Configuration;
using Chronik.Testing;

namespace Chronik.Hosting.Tests;

/// <summary>The lock of a running job, while leaders and connections end. Each member has room for one job.</summary>
public sealed class JobLockTests
{
    private const string Jobs = "jobs";

    [Fact]
    [Trait("Tier", "2")]
    public async Task A_job_goes_on_while_the_only_broker_restarts()
    {
        DirectoryInfo data = Directory.CreateTempSubdirectory("locks-");
        ChronikHost broker = await StartAsync("127.0.0.1:0");
        try
        {
            string servers = $"{broker.KafkaEndpoints[0]}";
            await RunAsync(servers, $"topic create {Jobs}");
            await RunAsync(servers, $"produce {Jobs}", "long");
            await using Member busy = await Member.JoinAsync(servers);
            Job job = await busy.NextAsync();
            await broker.DisposeAsync();
            broker = await StartAsync(servers);
            await AssertLockHoldsAsync(servers, busy, job);
        }
        finally
        {
            await broker.DisposeAsync();
            data.Delete(recursive: true);
        }

        async Task<ChronikHost> StartAsync(string address)
        {
            ChronikOptions options = ChronikOptions.Load(
                ("chronik.data", data.FullName), ("chronik.storage.reserve-bytes", "64 MiB"),
                ("chronik.kafka.listeners", address), ("chronik.http", "127.0.0.1:0"));
            ChronikHost host = await ChronikHost.StartAsync(options, TextWriter.Null);
            await host.Ready;
            return host;
        }
    }

    [Fact]
    [Trait("Tier", "2")]
    public async Task A_job_goes_on_when_its_leader_is_lost()
    {
        await using ChronikCluster cluster = await ChronikCluster.StartAsync();
        await cluster.CreateTopicAsync(Jobs);
        await cluster.ProduceAsync(Jobs, null, "long");
        await using Member busy = await Member.JoinAsync(cluster.BootstrapServers);
        Job job = await busy.NextAsync();

        // The commit of another answer also takes the lock into the log.
        await cluster.ProduceAsync(Jobs, null, "short");
        await RunAsync(cluster.BootstrapServers, $"consume {Jobs} --share-group {Jobs} -n 1 --follow");
        await cluster.LoseNodeAsync(await cluster.LeaderOfAsync(Jobs));
        await AssertLockHoldsAsync(cluster.BootstrapServers, busy, job);
    }

    [Fact]
    [Trait("Tier", "2")]
    public async Task A_job_is_cancelled_when_its_record_has_gone_to_another_member()
    {
        await using ChronikBroker broker = await ChronikBroker.StartAsync();
        await broker.CreateTopicAsync(Jobs);
        await broker.ProduceAsync(Jobs, null, "long");
        await using Member busy = await Member.JoinAsync(broker.BootstrapServers);
        Job job = await busy.NextAsync();
        await using Member idle = await Member.JoinAsync(broker.BootstrapServers);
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

    private static async Task AssertLockHoldsAsync(string servers, Member busy, Job job)
    {
        await RunAsync(servers, $"produce {Jobs}", "next");
        Assert.Equal("next\n", await RunAsync(servers, $"consume {Jobs} --share-group {Jobs} -n 1 --follow"));
        busy.Queue.FinishJob(job, JobAnswer.Accept);
        await Eventually.TrueAsync(() => !busy.Queue.HasAnswers);
        Assert.False(job.LockLost.IsCancellationRequested);
        Assert.Matches("\"lag\": ?0", await RunAsync(servers, $"group describe {Jobs} --json"));
    }

    private static Task<string> RunAsync(string servers, string command, string input = "") =>
        new Cli.Tests.BrokerFixture().OutputAsync($"{command} -b {servers}", input).WaitAsync(Eventually.Timeout);

    private sealed class Member : IAsyncDisposable
    {
        private readonly CancellationTokenSource _stop = new();
        private readonly ShareConsumer _consumer;
        private readonly Task _running;

        private Member(string servers)
        {
            ShareOptions options = new(Jobs, Jobs, MaxJobs: 1, ShareOptions.DefaultMaxLockTime);
            ExternalDialer dialer = new(servers, new ChronikClientOptions());
            _consumer = new(dialer, Eventually.Timeout, options, _ => { }, _ => MayReconnect.Wait());
            _running = Task.Run(() => _consumer.RunAsync(_stop.Token));
        }

        public JobQueue Queue => _consumer.Jobs;

        /// <summary>Holds up a reader that has failed.</summary>
        public Task MayReconnect { get; set; } = Task.CompletedTask;

        public static async Task<Member> JoinAsync(string servers)
        {
            await RunAsync(servers, $"group config {Jobs} share.auto.offset.reset=earliest");
            return new Member(servers);
        }

        public async Task<Job> NextAsync()
        {
            using CancellationTokenSource patience = new(Eventually.Timeout);
            while (true)
            {
                if (Queue.TryTake(out Task changed) is { } job) return job;
                await changed.WaitAsync(patience.Token);
            }
        }

        public async ValueTask DisposeAsync()
        {
            await _stop.CancelAsync();
            await _running;
            _stop.Dispose();
        }
    }
}
