using System.Collections.Concurrent;
using System.Globalization;
using System.Text;
using Akka.Actor;
using Chronik.Cli.Tests;
using Chronik.Hosting;
using Chronik.Hosting.Tests;
using Microsoft.Extensions.DependencyInjection;

namespace Chronik.Client.Tests;

public sealed class OrderedQueueTests(BrokerFixture broker) : IClassFixture<BrokerFixture>
{
    private const int Keys = 10;
    private const int Steps = 12;
    private const int Places = 4;

    private readonly TestQueue _queue = new(broker);
    private readonly ConcurrentQueue<int> _done = new();

    private string Name => _queue.Name;

    [Fact]
    public async Task Workers_of_all_kinds_keep_each_keys_order_while_jobs_fail()
    {
        await _queue.CreateAsync("share.retry.backoff.ms=5");
        await using ChronikClient client = new(_queue.Servers);
        using CancellationTokenSource stop = new(Eventually.Timeout);
        QueueOptions options = new() { OrderByKey = true, MaxConcurrency = Places };
        Task running = client.ProcessAsync<string>(Name, Name, (job, _) => DoAsync(job.Value, job.DeliveryCount), options, stop.Token);
        await using WorkerApp hosted = await WorkerApp.StartAsync(services => services.AddChronikQueue<string>(
            _queue.Servers, Name, Name, (job, _, _) => DoAsync(job.Value!, job.DeliveryCount!.Value),
            o => (o.OrderByKey, o.MaxConcurrency) = (true, Places)));
        await using RemoteApp actors = await RemoteApp.StartAsync(akka => akka.WithRemoteChronik(_queue.Servers));
        Props subscription = ChronikShareSubscription.Props<string>(Name, Name, orderByKey: true, maxRecords: Places);
        actors.System.ActorOf(Props.Create(() => new Worker(subscription, this)));

        // A key's records are neighbours, so a queue without order would run them at once.
        await broker.OutputAsync(
            $"produce {Name} -K :", string.Join('\n', Enumerable.Range(0, Keys * Steps).Select(job => $"{job / Steps}:{job}")));
        await Eventually.TrueAsync(() => _done.Count >= Keys * Steps);
        Assert.Equal(Enumerable.Range(0, Keys * Steps), _done.OrderBy(job => job / Steps));
        await stop.CancelAsync();
        await running;
    }

    [Fact]
    public async Task A_topic_gets_more_partitions_only_when_its_ordered_groups_have_finished()
    {
        await _queue.CreateAsync("share.ordering=key");
        await broker.OutputAsync($"topic create {Name}-later -c schedule.target={Name}");
        await _queue.AddAsync("first");
        await broker.OutputAsync($"consume {Name} --share-group {Name} -n 1");
        await _queue.AddAsync("second");

        await broker.RefusedAsync($"topic partitions {Name} 3", $"group {Name} .*1 unfinished job.*Stop the producers");
        await broker.RefusedAsync($"topic partitions {Name}-later 3", $"group {Name} .*a second schedule");
        await broker.OutputAsync($"topic partitions dlq.{Name} 3");

        await broker.OutputAsync($"consume {Name} --share-group {Name} -n 1");
        await broker.OutputAsync($"topic partitions {Name} 3");
    }

    [Fact]
    public async Task A_key_that_waits_for_its_retry_holds_up_no_other()
    {
        await _queue.CreateAsync("share.retry.backoff.ms=300000");
        await broker.OutputAsync($"produce {Name} -K :", "a:fail\na:behind\nb:first\nb:second");
        ConcurrentQueue<string> begun = new();
        await using ChronikClient client = new(_queue.Servers);
        using CancellationTokenSource stop = new(Eventually.Timeout);
        await client.ProcessAsync<string>(Name, Name, (job, _) =>
        {
            begun.Enqueue(job.Value);
            if (job.Value == "fail") throw new IOException("the database is away");
            return job.Value == "second" ? stop.CancelAsync() : Task.CompletedTask;
        }, new() { OrderByKey = true }, stop.Token);
        Assert.Equal(["fail", "first", "second"], begun);
    }

    [Fact]
    [Trait("Tier", "2")]
    public async Task A_job_that_was_given_up_during_its_deserializer_does_not_begin_after_its_successor()
    {
        await _queue.CreateAsync();
        await broker.OutputAsync($"produce {Name} -K :", "a:placed\na:paid");
        SlowOnce serializer = new();
        ConcurrentQueue<string> begun = new();
        await using WorkerApp app = await WorkerApp.StartAsync(services => services
            .AddSingleton<IAsyncRecordSerializer<string>>(serializer)
            .AddChronikQueue<string>(_queue.Servers, Name, Name, (job, _, _) =>
            {
                begun.Enqueue(job.Value!);
                return Task.CompletedTask;
            }, o => (o.OrderByKey, o.MaxConcurrency, o.MaxLockTime) = (true, 2, TimeSpan.FromSeconds(1))));
        await Eventually.TrueAsync(() => begun.Contains("paid"));
        serializer.Gate.SetResult();
        await app.Log.WaitForAsync("delivery 1 of the record at offset 0 has failed");
        Assert.Equal("placed", begun.First());
        Assert.DoesNotContain("placed", begun.SkipWhile(job => job != "paid"));
    }

    [Fact]
    public void A_reader_with_a_young_job_fetches_after_each_answer_and_otherwise_pauses()
    {
        OrderedPace pace = new(pause: TimeSpan.FromHours(1), youth: TimeSpan.FromHours(1));
        Assert.Equal((false, true), Round(awaitsAnswers: false, hasAnswers: false));
        pace.OnFetched(hadAnswers: false, hasJobs: true);
        Assert.Equal((true, true), Round(awaitsAnswers: true, hasAnswers: false));
        pace.OnFetched(hadAnswers: false, hasJobs: false);
        Assert.Equal((true, false), Round(awaitsAnswers: true, hasAnswers: false));
        Assert.Equal((true, true), Round(awaitsAnswers: true, hasAnswers: true));
        pace.OnFetched(hadAnswers: true, hasJobs: false);
        Assert.Equal((true, true), Round(awaitsAnswers: true, hasAnswers: false));
        pace.OnFetched(hadAnswers: false, hasJobs: false);
        Assert.Equal((false, true), Round(awaitsAnswers: false, hasAnswers: false));

        pace = new(pause: TimeSpan.FromHours(1), youth: TimeSpan.Zero);
        pace.OnFetched(hadAnswers: false, hasJobs: true);
        Assert.Equal((false, true), Round(awaitsAnswers: true, hasAnswers: false));

        (bool WaitsBriefly, bool MayFetch) Round(bool awaitsAnswers, bool hasAnswers)
        {
            pace.BeginRound(awaitsAnswers, hasAnswers);
            return (pace.ExpectsAnswer, pace.PauseLeft == TimeSpan.Zero);
        }
    }

    private async Task DoAsync(string text, int delivery)
    {
        int job = int.Parse(text, CultureInfo.InvariantCulture);
        await Task.Delay(job % 3);
        if (job % 5 == 0 && delivery < 3) throw new IOException("the database is away");
        _done.Enqueue(job);
    }

    private sealed class Worker : ReceiveActor
    {
        public Worker(Props subscription, OrderedQueueTests test)
        {
            Context.ActorOf(subscription);
            Receive<Received<string>>(job =>
                test.DoAsync(job.Value!, job.DeliveryCount!.Value).PipeTo(Sender, success: () => job.Ack, failure: _ => job.Retry));
        }
    }

    private sealed class SlowOnce : IAsyncRecordSerializer<string>
    {
        private int _calls;

        public TaskCompletionSource Gate { get; } = TestQueue.NewGate();

        public ValueTask<byte[]> SerializeAsync(string value, RecordContext context) => throw new NotSupportedException();

        public async ValueTask<string> DeserializeAsync(ReadOnlyMemory<byte> bytes, RecordContext context)
        {
            if (Interlocked.Increment(ref _calls) == 1) await Gate.Task;
            return Encoding.UTF8.GetString(bytes.Span);
        }
    }
}
