using System.Collections.Concurrent;
using Chronik.Cli.Tests;
using Chronik.Hosting;
using Chronik.Hosting.Tests;
using Chronik.Server.Tests.Queues;
using Confluent.Kafka;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;

namespace Chronik.Client.Tests;

/// <summary>A topic and a group with the same name, and the jobs that have begun in it.</summary>
internal sealed class TestQueue(BrokerFixture broker)
{
    private readonly ConcurrentQueue<string> _runs = new();

    public string Name { get; } = $"q{Guid.NewGuid():N}";

    public string Servers => broker.Broker.BootstrapServers;

    /// <summary>Each job's text and delivery, sorted.</summary>
    public string Runs => string.Join(' ', _runs.Order(StringComparer.Ordinal));

    public static TaskCompletionSource NewGate() => new(TaskCreationOptions.RunContinuationsAsynchronously);

    public static async Task<string> AwaitProblemAsync(WorkerApp app, HealthStatus status, string text, string check = "chronik-queues")
    {
        HealthReportEntry entry = await Eventually.GetAsync(
            async () => (await app.CheckHealthAsync()).Entries[check],
            one => one.Status == status && one.Description?.Contains(text, StringComparison.Ordinal) == true);
        return entry.Description!;
    }

    public async Task CreateAsync(string settings = "")
    {
        await broker.Broker.CreateTopicAsync(Name);
        await broker.Broker.CreateTopicAsync($"dlq.{Name}", 1, ("errors.deadletterqueue.group.enable", "true"));
        await broker.OutputAsync(
            $"group config {Name} share.auto.offset.reset=earliest errors.deadletterqueue.topic.name=dlq.{Name} "
            + "errors.deadletterqueue.copy.record.enable=true share.retry.backoff.ms=0");
        if (settings != "") await broker.OutputAsync($"group config {Name} {settings}");
    }

    public Task AddAsync(params IEnumerable<string> jobs) => broker.OutputAsync($"produce {Name}", string.Join('\n', jobs));

    /// <summary>Adds the records "aborted" and "committed".</summary>
    public async Task AddTransactionsAsync()
    {
        ProducerConfig config = new() { BootstrapServers = Servers, TransactionalId = Name };
        using IProducer<Null, string> producer = new ProducerBuilder<Null, string>(config).Build();
        producer.InitTransactions(Eventually.Timeout);
        foreach (string end in (string[])["aborted", "committed"])
        {
            producer.BeginTransaction();
            await producer.ProduceAsync(Name, new() { Value = end });
            if (end == "aborted") producer.AbortTransaction();
            else producer.CommitTransaction();
        }
    }

    /// <summary>Takes jobs, and leaves without an answer, as a crashed worker does.</summary>
    public async Task<IAsyncDisposable> HoldAsync(int count)
    {
        TestWorker worker = new(Servers, Name, count);
        for (int i = 0; i < count; i++) await worker.NextAsync();
        return worker;
    }

    public Task<string> FirstLetterAsync() => Eventually.GetAsync(() => broker.OutputAsync($"consume dlq.{Name}"), text => text != "");

    public Task<WorkerApp> StartAsync(
        Func<Received<string>, Task> handler, int places, int maxLockSeconds = 300, Action<IServiceCollection>? register = null) =>
        WorkerApp.StartAsync(services =>
        {
            register?.Invoke(services);
            services.AddChronikQueue<string>(Servers, Name, Name, (job, _, _) =>
            {
                _runs.Enqueue($"{job.Value}{job.DeliveryCount}");
                return handler(job);
            }, o => (o.MaxConcurrency, o.MaxLockTime) = (places, TimeSpan.FromSeconds(maxLockSeconds)));
        });
}
