using Chronik.Cli.Tests;
using Chronik.Hosting.Tests;
using Confluent.Kafka;
using Microsoft.Extensions.Logging;

namespace Chronik.Client.Tests;

public sealed class AbortedRecordTests(BrokerFixture broker) : IClassFixture<BrokerFixture>
{
    private readonly TestQueue _queue = new(broker);

    [Theory]
    [InlineData("", "committed")]
    [InlineData("share.isolation.level=read_uncommitted", "aborted")]
    public async Task An_aborted_record_is_a_job_only_if_the_group_asks_for_it(string setting, string expected)
    {
        await FillAsync(setting);
        await using ChronikClient client = new(_queue.Servers);
        using CancellationTokenSource stop = new(Eventually.Timeout);
        string? first = null;
        await client.ProcessAsync<string>(_queue.Name, _queue.Name, (job, _) =>
        {
            first ??= job.Value;
            return stop.CancelAsync();
        }, cancellationToken: stop.Token);
        Assert.Equal(expected, first);
    }

    [Theory]
    [InlineData("", "committed1")]
    [InlineData("share.isolation.level=read_uncommitted", "aborted1 committed1")]
    public async Task A_queue_of_Hosting_does_the_same(string setting, string runs)
    {
        await FillAsync(setting);
        await using WorkerApp app = await _queue.StartAsync(_ => Task.CompletedTask, places: 1);
        await Eventually.TrueAsync(() => _queue.Runs.Contains("committed", StringComparison.Ordinal));
        Assert.Equal(runs, _queue.Runs);
    }

    [Fact]
    public async Task A_worker_that_changes_no_group_warns_once_when_it_meets_a_transaction()
    {
        await FillAsync(setting: "");
        await using WorkerApp app = await ClientApp.StartAsync(
            _queue.Servers, chronik => chronik.AddQueue<string, Counter>(_queue.Name, _queue.Name, queue => queue.ConfigureGroup = false));
        await Eventually.TrueAsync(() => app.Log.Lines.Count(line => line.Contains(Counter.Done, StringComparison.Ordinal)) == 2);
        Assert.Single(app.Log.Lines, line => line.Contains(GroupIsolation.CommandFor(_queue.Name), StringComparison.Ordinal));
    }

    [Theory]
    [InlineData("", "aborted\n", true)]
    [InlineData("share.isolation.level=read_uncommitted", "aborted\n", false)]
    [InlineData("share.isolation.level=read_committed", "committed\n", false)]
    public async Task The_command_warns_unless_the_group_has_chosen(string setting, string first, bool warns)
    {
        await FillAsync(setting);
        Answer answer = await broker.RunAsync($"consume {_queue.Name} --share-group {_queue.Name} -n 1 --follow");
        Assert.Equal((0, first, warns), (answer.Code, answer.Output, answer.Errors.Contains("share.isolation.level=read_committed")));
    }

    [Fact]
    public async Task A_broker_that_does_not_know_the_isolation_level_gets_the_other_settings()
    {
        List<string> warnings = [];
        EditingDialer older = new(_queue.Servers, (_, answer) => EditingDialer.Hide(answer, "share.isolation.level"u8));
        using KafkaCluster cluster = new(older, Eventually.Timeout, default);
        await new GroupSetup(_queue.Name, _queue.Name, new Dictionary<string, string>(), user: null, warnings.Add).ApplyAsync(cluster);
        Assert.Contains("the brokers do not know share.isolation.level", Assert.Single(warnings));
        string settings = await broker.OutputAsync($"group config {_queue.Name}");
        Assert.Matches(@"share.auto.offset.reset\s+earliest", settings);
        Assert.Matches(@"share.isolation.level\s+read_uncommitted", settings);
    }

    private async Task FillAsync(string setting)
    {
        await _queue.CreateAsync(setting);
        ProducerConfig config = new() { BootstrapServers = _queue.Servers, TransactionalId = _queue.Name };
        using IProducer<Null, string> producer = new ProducerBuilder<Null, string>(config).Build();
        producer.InitTransactions(Eventually.Timeout);
        foreach (string end in (string[])["aborted", "committed"])
        {
            producer.BeginTransaction();
            await producer.ProduceAsync(_queue.Name, new() { Value = end });
            if (end == "aborted") producer.AbortTransaction();
            else producer.CommitTransaction();
        }
    }

    private sealed class Counter(ILogger<Counter> log) : IJobHandler<string>
    {
        public const string Done = "a job is done";

        public Task HandleAsync(Job<string> job, CancellationToken cancellationToken)
        {
            log.Warn(Done);
            return Task.CompletedTask;
        }
    }
}
