using System.Collections.Concurrent;
using System.Diagnostics;
using System.Diagnostics.Metrics;
using Chronik.Cli.Tests;
using Chronik.Hosting.Tests;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using OpenTelemetry;
using OpenTelemetry.Trace;

namespace Chronik.Client.Tests;

[Collection(ClientBroker.Name)]
public sealed class ClientQueueTests(BrokerFixture broker)
{
    private string Servers => broker.Broker.BootstrapServers;

    [Fact]
    public async Task A_new_queue_starts_at_the_oldest_record_pauses_and_keeps_its_letters()
    {
        await broker.OutputAsync("produce mails -k key -H from=shop", """{"text":"fail"}""");
        await using WorkerApp app = await ClientApp.StartAsync(
            Servers, chronik => chronik.AddQueue<Mail, MailHandler>("mails", "mailers"),
            "chronik:Queues:mailers:GroupSettings:share.delivery.count.limit=2");
        Job<Mail> first = await app.NextJobAsync();
        Assert.Equal(("mails", "key", "shop", 1), (first.Topic, first.Key, first.Headers["from"], first.DeliveryCount));
        Assert.Equal(2, (await app.NextJobAsync()).DeliveryCount);
        string letter = await Eventually.GetAsync(() => broker.OutputAsync("consume dlq.mails --headers"), output => output != "");
        Assert.Contains("the mail server is full", letter);
        Assert.Contains("""{"text":"fail"}""", letter);
        Assert.Equal("1000", (await SettingsOfAsync("mailers"))["share.retry.backoff.ms"]);
        Assert.Equal(["chronik-client", "chronik-queues"], (await app.AwaitHealthAsync(HealthStatus.Healthy)).Entries.Keys.Order());
    }

    [Fact]
    public async Task The_settings_of_a_group_stay()
    {
        await broker.OutputAsync("group config tuned share.auto.offset.reset=latest share.retry.backoff.ms=0");
        await broker.OutputAsync("group config tuned errors.deadletterqueue.topic.name=dlq.own share.isolation.level=read_uncommitted");
        Dictionary<string, string?> before = await SettingsOfAsync("tuned");
        await using WorkerApp app = await ClientApp.StartAsync(
            Servers, one => one.AddQueue<Mail, MailHandler>("tuned", "tuned", o => o.GroupSettings["share.retry.backoff.ms"] = "5s"));
        await app.AwaitHealthAsync(HealthStatus.Healthy);
        await app.Log.WaitForAsync("keeps share.retry.backoff.ms=0");
        before["share.value.types"] = "tuned:*";
        Assert.Equal(before, await SettingsOfAsync("tuned"));
        Assert.DoesNotContain("dlq.tuned", await broker.OutputAsync("topic list"));
    }

    [Theory]
    [InlineData("share.retry.backof.ms", "5", "did you mean share.retry.backoff.ms?")]
    [InlineData("errors.deadletterqueue.topic.name", "dlq.other-use", "takes no dead letters")]
    public async Task A_queue_with_an_unusable_setting_does_not_begin(string name, string value, string cause)
    {
        await using ChronikClient client = ClientApp.Connect(Servers, "dlq.other-use", 1);
        Task running =
            client.ProcessAsync<string>("odd", "odd", (_, _) => Task.CompletedTask, new() { GroupSettings = { [name] = value } });
        Assert.Contains(cause, (await Assert.ThrowsAsync<ChronikException>(() => running.WaitAsync(Eventually.Timeout))).Message);
    }

    [Fact]
    public async Task Without_a_host_a_cancelled_queue_finishes_its_running_job()
    {
        await using ChronikClient client = ClientApp.Connect(Servers, "chores", 1);
        List<int> done = [];
        foreach (int chore in (int[])[1, 2])
        {
            await client.SendAsync("chores", chore);
            using CancellationTokenSource stop = new(Eventually.Timeout);
            await client.ProcessAsync<int>("chores", "helpers", async (job, cancelled) =>
            {
                await stop.CancelAsync();
                cancelled.ThrowIfCancellationRequested();
                done.Add(job.Value);
            }, cancellationToken: stop.Token);
        }

        Assert.Equal([1, 2], done);
    }

    [Fact]
    public async Task A_job_that_returns_because_it_was_cancelled_comes_again()
    {
        await broker.OutputAsync("produce halves", "job");
        for (int start = 0; start < 2; start++)
        {
            ChronikClient client = new(Servers);
            TaskCompletionSource<int> delivery = new(TaskCreationOptions.RunContinuationsAsynchronously);
            Task running = client.ProcessAsync<string>("halves", "halves", async (job, cancelled) =>
            {
                delivery.SetResult(job.DeliveryCount);
                await Task.Delay(Timeout.Infinite, cancelled).Quietly();
            });
            await using (client) Assert.Equal(1, await delivery.Task.WaitAsync(Eventually.Timeout));
            await running;
        }
    }

    [Fact]
    public async Task A_trace_runs_from_sender_to_handler_and_both_are_counted()
    {
        await using WorkerApp app = await ClientApp.StartAsync(Servers, chronik => chronik.AddQueue<Mail, MailHandler>("traced", "traced"));
        KeptSpans spans = new();

        // The provider names no source: the registration does.
        using TracerProvider tracing = Sdk.CreateTracerProviderBuilder().SetSampler(new AlwaysOnSampler()).AddProcessor(spans)
            .ConfigureServices(services => services.AddChronikClient("chronik")).Build();
        ConcurrentQueue<string> counted = new();
        IMeterFactory own = app.Services.GetRequiredService<IMeterFactory>();
        using MeterListener meters = new();
        meters.InstrumentPublished = (instrument, _) =>
        {
            if (instrument.Meter.Scope == own) meters.EnableMeasurementEvents(instrument);
        };
        meters.SetMeasurementEventCallback<long>((instrument, _, _, _) => counted.Enqueue(instrument.Name));
        meters.Start();

        using Activity request = new Activity("request").Start();
        await app.Client().SendAsync("traced", new Mail("hello"));
        await Eventually.TrueAsync(() => counted.Count == 2);
        Assert.Equal(["messaging.client.consumed.messages", "messaging.client.sent.messages"], counted.Order());
        Assert.Equal(request.SpanId, spans.ByName["send traced"].ParentSpanId);
        Assert.Equal(spans.ByName["send traced"].SpanId, spans.ByName["process traced"].ParentSpanId);
    }

    private async Task<Dictionary<string, string?>> SettingsOfAsync(string group)
    {
        using KafkaCluster cluster = new(new ExternalDialer(Servers, new ChronikClientOptions()), Eventually.Timeout, default);
        IReadOnlyList<SettingRow> rows = await new SettingsOwner(Metadata.ConfigResourceKind.Group, group).ReadAsync(cluster);
        return rows.ToDictionary(row => row.Name, row => row.Value);
    }

    private sealed class KeptSpans : BaseProcessor<Activity>
    {
        public ConcurrentDictionary<string, Activity> ByName { get; } = new();

        public override void OnEnd(Activity data) => ByName[data.DisplayName] = data;
    }
}
