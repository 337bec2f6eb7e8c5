using System.Text;
using Akka.Actor;
using Akka.Hosting;
using Chronik.Cli.Tests;
using Chronik.Hosting;
using Chronik.Hosting.Tests;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;

namespace Chronik.Client.Tests;

/// <summary>Jobs that hang, cannot be read, or all fail.</summary>
[Trait("Tier", "2")]
public sealed class StalledQueueTests(BrokerFixture broker) : IClassFixture<BrokerFixture>
{
    private readonly TestQueue _queue = new(broker);
    private readonly TaskCompletionSource _hang = TestQueue.NewGate();

    [Fact]
    public async Task A_hung_job_gives_up_its_place_and_becomes_a_letter_after_two_runs()
    {
        await _queue.CreateAsync();
        await _queue.AddAsync("stuck", "good");
        await using WorkerApp app =
            await _queue.StartAsync(job => job.Value == "stuck" ? _hang.Task : Task.CompletedTask, places: 1, maxLockSeconds: 1);
        Assert.Equal("stuck\n", await _queue.FirstLetterAsync());
        await Eventually.TrueAsync(() => _queue.Runs == "good1 stuck1 stuck2");
        Assert.Equal(HealthStatus.Healthy, (await app.CheckHealthAsync()).Status);
    }

    [Fact]
    public async Task At_the_limit_of_abandoned_handlers_a_queue_stops_and_says_why_until_they_end()
    {
        await _queue.CreateAsync("share.retry.backoff.ms=300000");
        await _queue.AddAsync(Enumerable.Repeat("stuck", 40));
        await using WorkerApp app = await _queue.StartAsync(_ => _hang.Task, places: 16, maxLockSeconds: 1);
        string problem = await TestQueue.AwaitProblemAsync(app, HealthStatus.Unhealthy, "hung handlers block 16 of 16 places");
        Assert.Contains("the limit of 16 abandoned handlers", problem);
        Assert.Equal(32, _queue.Runs.Split(' ').Length);
        _hang.SetResult();
        await Eventually.TrueAsync(() => _queue.Runs.Split(' ').Length == 40);
        await app.AwaitHealthAsync(HealthStatus.Healthy);
    }

    [Fact]
    public async Task A_queue_whose_jobs_all_fail_is_degraded_until_one_succeeds()
    {
        await _queue.CreateAsync("share.retry.backoff.ms=1000 share.delivery.count.limit=10");
        await _queue.AddAsync("a", "b");
        await using WorkerApp app = await _queue.StartAsync(
            job => job.Value == "good" ? Task.CompletedTask : throw new IOException("the database is away"), places: 1);
        await TestQueue.AwaitProblemAsync(app, HealthStatus.Degraded, "the last with System.IO.IOException: the database is away");
        await _queue.AddAsync("good");
        await app.AwaitHealthAsync(HealthStatus.Healthy);
    }

    [Fact]
    public async Task Many_postponed_records_hold_up_no_other_and_are_reported()
    {
        await _queue.CreateAsync();
        await _queue.AddAsync([.. Enumerable.Repeat("unreadable", 1100), "good"]);
        await using WorkerApp app = await _queue.StartAsync(_ => Task.CompletedTask, places: 50, register: AddSerializer);
        await Eventually.TrueAsync(() => _queue.Runs == "good1");
        await TestQueue.AwaitProblemAsync(app, HealthStatus.Degraded, "an error of the deserializer");
    }

    [Fact]
    public async Task An_actor_goes_on_after_a_hung_deserializer_and_is_reported_if_it_hangs_itself()
    {
        await _queue.CreateAsync("share.retry.backoff.ms=300000");
        await _queue.AddAsync("endless", "stuck");
        await using WorkerApp app = await WorkerApp.StartAsync(services =>
        {
            AddSerializer(services);
            services.AddAkka("shop", akka => akka.WithRemoteChronik(_queue.Servers));
        });
        Props jobs = ChronikShareSubscription.Props<string>(_queue.Name, _queue.Name, maxRecords: 1, TimeSpan.FromSeconds(1));
        app.Services.GetRequiredService<ActorSystem>().ActorOf(Props.Create(() => new HungActor(jobs, _hang.Task)), "mailer");
        await TestQueue.AwaitProblemAsync(app, HealthStatus.Degraded, "mailer hangs in one message", check: "chronik");
        _hang.SetResult();
    }

    private void AddSerializer(IServiceCollection services) =>
        services.AddSingleton<IAsyncRecordSerializer<string>>(new Serializer(_hang.Task));

    private sealed class HungActor : ReceiveActor
    {
        public HungActor(Props subscription, Task hang)
        {
            Context.ActorOf(subscription);
            ReceiveAsync<Received<string>>(_ => hang);
        }
    }

    private sealed class Serializer(Task hang) : IAsyncRecordSerializer<string>
    {
        public ValueTask<byte[]> SerializeAsync(string value, RecordContext context) => new(Encoding.UTF8.GetBytes(value));

        public async ValueTask<string> DeserializeAsync(ReadOnlyMemory<byte> bytes, RecordContext context)
        {
            string text = Encoding.UTF8.GetString(bytes.Span);
            if (text == "endless") await hang;
            return text == "unreadable" ? throw new InvalidOperationException("There is no such schema.") : text;
        }
    }
}
