using System.Collections.Concurrent;
using System.Text;
using System.Text.RegularExpressions;
using Akka.Actor;
using Chronik.Cli.Tests;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;

namespace Chronik.Hosting.Tests;

/// <summary>Jobs of queues that fail, hang, or meet a stop. Each test has a topic and a group with the same name.</summary>
[Trait("Tier", "2")]
public sealed class JobTests(BrokerFixture broker) : IClassFixture<BrokerFixture>
{
    private readonly string _name = $"q{Guid.NewGuid():N}";
    private readonly ConcurrentQueue<string> _runs = new();
    private readonly TaskCompletionSource _aside = new(TaskCreationOptions.RunContinuationsAsynchronously);

    [Fact]
    public async Task An_actor_that_fails_with_one_job_runs_its_neighbours_once()
    {
        await FillAsync("a aside bad c d e");
        await using RemoteApp app = await RemoteApp.StartAsync(akka => akka.WithRemoteChronik(broker.Broker.BootstrapServers));
        app.System.ActorOf(Props.Create(() => new Worker(ChronikShareSubscription.Props<string>(_name, _name, 10), this)));
        Assert.Equal("bad\n", await FirstLetterAsync());
        _aside.SetResult();
        await Eventually.GetAsync(() => broker.OutputAsync($"group describe {_name} --json"), text => Regex.IsMatch(text, "\"lag\": ?0"));
        Assert.Equal("a1 aside1 bad1 bad2 bad3 bad4 bad5 c1 d1 e1", Runs);
    }

    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    public async Task A_job_that_an_actor_does_not_answer_comes_again_and_is_done_by_the_next_answer(int maxRecords)
    {
        await FillAsync("forgotten");
        await using (RemoteApp app = await RemoteApp.StartAsync(akka => akka.WithRemoteChronik(broker.Broker.BootstrapServers)))
        {
            Props jobs = ChronikShareSubscription.Props<string>(_name, _name, maxRecords, maxLockTime: TimeSpan.FromSeconds(2));
            app.System.ActorOf(Props.Create(() => new Worker(jobs, this)));
            await Eventually.TrueAsync(() => Runs == "forgotten1 forgotten2");
        }

        Assert.Equal("", await RestAsync());
    }

    [Fact]
    public async Task A_service_runs_jobs_side_by_side_each_in_a_scope_and_answers_by_their_result()
    {
        await FillAsync("a b c again never");
        TaskCompletionSource threeRun = new(TaskCreationOptions.RunContinuationsAsynchronously);
        ConcurrentBag<MemoryStream> scoped = [];
        using IHost host = await StartAsync(async (job, services, _) =>
        {
            scoped.Add(services.GetRequiredService<MemoryStream>());
            await threeRun.Task;
            if (job is { Value: "again", DeliveryCount: 1 }) throw new IOException("The mail server is away.");
            if (job.Value == "never") throw new RejectRecordException("There is no such address.");
        }, o => o.MaxConcurrency = 3, services => services.AddScoped(_ => new MemoryStream()));
        await Eventually.TrueAsync(() => _runs.Count >= 3);
        await Task.Delay(300);
        Assert.Equal("a1 b1 c1", Runs);
        threeRun.SetResult();
        Assert.Equal("never\n", await FirstLetterAsync());
        await Eventually.TrueAsync(() => _runs.Count >= 6);
        await host.StopAsync();
        Assert.Equal("a1 again1 again2 b1 c1 never1", Runs);
        Assert.Equal(6, scoped.Distinct().Count(one => !one.CanRead));
    }

    [Fact]
    public async Task A_stop_lets_running_jobs_finish_until_the_host_gives_up()
    {
        await FillAsync("slow endless later");
        TaskCompletionSource ended = new(TaskCreationOptions.RunContinuationsAsynchronously);
        using IHost host =
            await StartAsync((job, _, stop) => job.Value == "slow" ? ended.Task : Task.Delay(-1, stop), o => o.MaxConcurrency = 2);
        await Eventually.TrueAsync(() => _runs.Count == 2);
        using CancellationTokenSource patience = new(TimeSpan.FromSeconds(1));
        Task stopping = host.StopAsync(patience.Token);
        ended.SetResult();
        await stopping;
        Assert.Equal("endless\nlater\n", await RestAsync());
    }

    [Fact]
    public async Task A_job_is_cancelled_and_repeated_after_its_limit()
    {
        await FillAsync("hangs");
        using IHost host = await StartAsync(
            (job, _, stop) => Task.Delay(job.DeliveryCount == 1 ? -1 : 0, stop), o => o.MaxLockTime = TimeSpan.FromSeconds(1));
        await Eventually.TrueAsync(() => Runs == "hangs1 hangs2");
        await host.StopAsync();
    }

    [Fact]
    public async Task A_handler_that_returns_because_it_was_cancelled_has_not_done_its_job()
    {
        await FillAsync("unfinished");
        using IHost host =
            await StartAsync(async (_, _, stop) => await Task.Delay(-1, stop).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing));
        await Eventually.TrueAsync(() => Runs == "unfinished1");
        using CancellationTokenSource patience = new(TimeSpan.FromSeconds(1));
        await host.StopAsync(patience.Token);
        Assert.Equal("unfinished\n", await RestAsync());
    }

    [Fact]
    public async Task A_job_whose_deserializer_fails_waits_without_losing_a_delivery_or_holding_up_others()
    {
        await FillAsync("new old");
        Registry registry = new();
        using IHost host = await StartAsync(
            (_, _, _) => Task.CompletedTask, register: services => services.AddSingleton<IAsyncRecordSerializer<string>>(registry));
        await Eventually.TrueAsync(() => Runs == "old1");
        registry.IsAway = false;
        await Eventually.TrueAsync(() => Runs == "new1 old1");
        await host.StopAsync();
    }

    [Fact]
    public async Task A_running_job_does_not_begin_again_when_its_connection_is_lost()
    {
        await FillAsync("long");
        TaskCompletionSource ended = new(TaskCreationOptions.RunContinuationsAsynchronously);
        using IHost host =
            await StartAsync((job, _, _) => job.Value == "long" ? ended.Task : Task.CompletedTask, o => o.MaxConcurrency = 3);
        await Eventually.TrueAsync(() => Runs == "long1");
        broker.Broker.DropNextAnswer("ShareFetch");
        await broker.Broker.ProduceAsync(_name, null, "next");
        await Eventually.TrueAsync(() => _runs.Count > 1);
        ended.SetResult();
        await host.StopAsync();
        Assert.Matches("^long1 next[12]$", Runs);
        Assert.Equal("", await RestAsync());
    }

    [Fact]
    public async Task A_handler_that_returns_because_its_lock_has_ended_has_not_done_its_job()
    {
        await FillAsync("long");
        await broker.OutputAsync($"group config {_name} share.record.lock.duration.ms=15000 share.renew.acknowledge.enable=false");
        using IHost host = await StartAsync((job, _, stop) => Task.WhenAny(Task.Delay(job.DeliveryCount == 1 ? -1 : 0, stop)));
        await Eventually.TrueAsync(() => Runs == "long1 long2");
        await host.StopAsync();
    }

    [Fact]
    public async Task The_command_takes_only_the_records_that_it_prints()
    {
        await FillAsync("a b c d e f g");
        foreach (char value in "abcdef") Assert.Equal($"{value}\n", await RestAsync(" -n 1"));
        Assert.Equal("g\n", await RestAsync(" -n 9 --release"));
        Assert.Equal("g\n", await RestAsync(" --reject"));
        Assert.Equal("g\n", await FirstLetterAsync());
        string[] refused =
            ["--reject", "--share-group a -g b", "--share-group a --release", "--share-group a --filter x", "other --share-group a"];
        foreach (string wrong in refused)
            Assert.Equal(2, (await broker.RunAsync($"consume {_name} {wrong}")).Code);
    }

    private string Runs => string.Join(' ', _runs.Order(StringComparer.Ordinal));

    private void Note(Received<string> job) => _runs.Enqueue($"{job.Value}{job.DeliveryCount}");

    private Task<string> RestAsync(string options = "") => broker.OutputAsync($"consume {_name} --share-group {_name}{options}");

    private Task<string> FirstLetterAsync() => Eventually.GetAsync(() => broker.OutputAsync($"consume dlq.{_name}"), text => text != "");

    private async Task FillAsync(string values)
    {
        await broker.Broker.CreateTopicAsync(_name);
        await broker.Broker.CreateTopicAsync($"dlq.{_name}", 1, ("errors.deadletterqueue.group.enable", "true"));
        await broker.OutputAsync(
            $"group config {_name} share.auto.offset.reset=earliest errors.deadletterqueue.topic.name=dlq.{_name} "
            + "errors.deadletterqueue.copy.record.enable=true share.retry.backoff.ms=0");
        await broker.OutputAsync($"produce {_name}", values.Replace(' ', '\n'));
    }

    private async Task<IHost> StartAsync(
        Func<Received<string>, IServiceProvider, CancellationToken, Task> handler, Action<ChronikQueueOptions>? configure = null,
        Action<IServiceCollection>? register = null)
    {
        HostApplicationBuilder builder = Host.CreateEmptyApplicationBuilder(new());
        register?.Invoke(builder.Services);
        builder.Services.AddChronikQueue<string>(broker.Broker.BootstrapServers, _name, _name, (job, services, stop) =>
        {
            Note(job);
            return handler(job, services, stop);
        }, configure);
        IHost host = builder.Build();
        await host.StartAsync();
        return host;
    }

    private sealed class Worker : ReceiveActor
    {
        public Worker(Props subscription, JobTests test)
        {
            Context.ActorOf(subscription);
            ReceiveAsync<Received<string>>(async job =>
            {
                test.Note(job);
                await Task.Delay(10);
                if (job is { Value: "forgotten", DeliveryCount: 1 }) return;
                if (job.Value == "aside") _ = test._aside.Task.PipeTo(Sender, success: () => job.Ack);
                else Sender.Tell(job.Value == "bad" ? throw new IOException("This job fails.") : job.Ack);
                if (job.Value == "d") throw new IOException("The actor fails after its answer.");
            });
        }
    }

    private sealed class Registry : IAsyncRecordSerializer<string>
    {
        public bool IsAway { get; set; } = true;

        public ValueTask<byte[]> SerializeAsync(string value, RecordContext context) => new(Encoding.UTF8.GetBytes(value));

        public async ValueTask<string> DeserializeAsync(ReadOnlyMemory<byte> bytes, RecordContext context)
        {
            await Task.Yield();
            string text = Encoding.UTF8.GetString(bytes.Span);
            return text == "new" && IsAway ? throw new HttpRequestException("The registry is away.") : text;
        }
    }
}
