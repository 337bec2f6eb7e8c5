using System.Text.RegularExpressions;
using Akka.Actor;
using Chronik.Cli.Tests;
using Chronik.Hosting;
using Chronik.Hosting.Tests;
using Chronik.Server.Tests.Queues;

namespace Chronik.Client.Tests;

/// <summary>Records on their last delivery. To a worker, a delivery that another member has used up looks like a crash.</summary>
public sealed class LastDeliveryTests(BrokerFixture broker) : IClassFixture<BrokerFixture>
{
    private const string TwoDeliveries = "share.delivery.count.limit=2";

    private static readonly TimeSpan JobTime = TimeSpan.FromMilliseconds(200); // A wrong neighbour would begin in this time.

    private readonly TestQueue _queue = new(broker);

    [Fact]
    public async Task After_a_crash_each_last_delivery_runs_alone_and_then_jobs_share_the_worker_again()
    {
        await _queue.CreateAsync(TwoDeliveries);
        await _queue.AddAsync("a", "b", "c");
        await (await _queue.HoldAsync(3)).DisposeAsync();
        await _queue.AddAsync("d", "e");
        int running = 0;
        int disturbed = 0;
        TaskCompletionSource bothRun = TestQueue.NewGate();
        await using WorkerApp app = await _queue.StartAsync(async job =>
        {
            if (Interlocked.Increment(ref running) == 2 && job.DeliveryCount == 1) bothRun.TrySetResult();
            await (job.DeliveryCount == 1 ? bothRun.Task : Task.Delay(JobTime));
            if (Interlocked.Decrement(ref running) > 0 && job.DeliveryCount == 2) Interlocked.Increment(ref disturbed);
        }, places: 8);
        await bothRun.Task.WaitAsync(Eventually.Timeout);
        await Eventually.TrueAsync(() => _queue.Runs == "a2 b2 c2 d1 e1");
        Assert.Equal(0, disturbed);
    }

    [Fact]
    public async Task The_last_deliveries_of_two_queues_in_one_process_run_one_after_the_other()
    {
        TestQueue other = new(broker);
        foreach (TestQueue queue in (TestQueue[])[_queue, other])
        {
            await queue.CreateAsync(TwoDeliveries);
            await queue.AddAsync("a");
            await (await queue.HoldAsync(1)).DisposeAsync();
        }

        TaskCompletionSource ended = TestQueue.NewGate();
        await using WorkerApp first = await _queue.StartAsync(_ => ended.Task, places: 1);
        await Eventually.TrueAsync(() => _queue.Runs == "a2");
        int answersBefore = CountAnswers();
        await using WorkerApp second = await other.StartAsync(_ => Task.CompletedTask, places: 1);
        await Eventually.TrueAsync(() => CountAnswers() > answersBefore || other.Runs != "", "the record is returned, or runs");
        string runsBeside = other.Runs;
        ended.SetResult();
        await Eventually.TrueAsync(() => other.Runs == "a2");
        Assert.Equal("", runsBeside);
    }

    [Fact]
    public async Task A_busy_worker_leaves_a_last_delivery_at_the_broker_without_using_it_up()
    {
        TaskCompletionSource ended = TestQueue.NewGate();
        await using WorkerApp busy = await FreeSuspectBesideAsync(ended.Task);
        await Task.Delay(JobTime);
        await using TestWorker idle = new(_queue.Servers, _queue.Name, maxJobs: 1);
        Job suspect = await idle.NextAsync();
        Assert.Equal((0L, 2, "long1"), (suspect.Record.Offset, suspect.DeliveryCount, _queue.Runs));
        ended.SetResult();
    }

    [Fact]
    [Trait("Tier", "2")]
    public async Task A_last_delivery_does_not_wait_for_the_end_of_a_long_job()
    {
        TaskCompletionSource ended = TestQueue.NewGate();
        await using WorkerApp busy = await FreeSuspectBesideAsync(ended.Task);
        await Eventually.TrueAsync(() => _queue.Runs == "long1 suspect2");
        ended.SetResult();
    }

    [Fact]
    public async Task The_last_delivery_of_a_job_that_has_thrown_here_runs_among_the_others()
    {
        await _queue.CreateAsync(TwoDeliveries);
        await _queue.AddAsync("long", "bad");
        TaskCompletionSource ended = TestQueue.NewGate();
        await using WorkerApp app = await _queue.StartAsync(
            job => job is { Value: "bad", DeliveryCount: 1 } ? throw new IOException("The database is away.") : ended.Task, places: 3);
        await Eventually.TrueAsync(() => _queue.Runs == "bad1 bad2 long1");
        await _queue.AddAsync("next");
        await Eventually.TrueAsync(() => _queue.Runs == "bad1 bad2 long1 next1");
        ended.SetResult();
    }

    [Fact]
    [Trait("Tier", "2")]
    public async Task An_actor_that_answers_several_records_together_gets_them_before_a_last_delivery_runs_out()
    {
        await _queue.CreateAsync(TwoDeliveries);
        await _queue.AddAsync("a", "b", "c");
        await (await _queue.HoldAsync(3)).DisposeAsync();
        await using RemoteApp app = await RemoteApp.StartAsync(akka => akka.WithRemoteChronik(_queue.Servers));
        Props jobs = ChronikShareSubscription.Props<string>(_queue.Name, _queue.Name, 3, TimeSpan.FromSeconds(10));

        app.System.ActorOf(Props.Create(() => new Collector(jobs, 3, app)));

        Assert.Equal("a2 b2 c2", await app.NextAsync<string>());
        await Eventually.GetAsync(
            () => broker.OutputAsync($"group describe {_queue.Name} --json"), text => Regex.IsMatch(text, "\"lag\": ?0"));
        Assert.Equal("", await broker.OutputAsync($"consume dlq.{_queue.Name}"));
    }

    private int CountAnswers() => broker.Broker.Requests.Count(request => request.Api == "ShareAcknowledge");

    private async Task<WorkerApp> FreeSuspectBesideAsync(Task longJob)
    {
        await _queue.CreateAsync(TwoDeliveries);
        await _queue.AddAsync("suspect");
        await using IAsyncDisposable crashing = await _queue.HoldAsync(1);
        await _queue.AddAsync("long");
        WorkerApp busy = await _queue.StartAsync(_ => longJob, places: 8);
        await Eventually.TrueAsync(() => _queue.Runs == "long1");
        return busy;
    }

    /// <summary>An actor that answers only when it has a number of records.</summary>
    private sealed class Collector : ReceiveActor
    {
        public Collector(Props jobs, int count, RemoteApp app)
        {
            List<Received<string>> collected = [];
            Context.ActorOf(jobs);
            Receive<Received<string>>(job =>
            {
                collected.Add(job);
                if (collected.Count < count) return;
                collected.ForEach(one => Sender.Tell(one.Ack));
                app.Add(string.Join(' ', collected.Select(one => $"{one.Value}{one.DeliveryCount}").Order(StringComparer.Ordinal)));
            });
        }
    }
}
