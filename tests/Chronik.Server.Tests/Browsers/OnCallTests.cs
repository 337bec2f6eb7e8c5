using System.Diagnostics;
using System.Text.Json;
using Chronik.Server.Tests.Api;
using Confluent.Kafka;
using Xunit.Abstractions;
using static Chronik.Server.Tests.Page.FailureTests;

namespace Chronik.Server.Tests.Browsers;

/// <summary>
/// Stages the usual incidents on three nodes, and looks where an operator would: the console in a browser, the status, and Prometheus. The
/// output says how soon the console named the cause.
/// </summary>
[Collection(nameof(BrowserCollection))]
[Trait("Tier", "2")]
public sealed class OnCallTests(Browser browser, ITestOutputHelper output) : IAsyncLifetime, IDisposable
{
    private readonly CancellationTokenSource _over = new();
    private readonly List<Task> _clients = [];
    private readonly Dictionary<int, (string, string)[]> _settings = [];
    private readonly TestCluster _cluster = new();
    private string _brokers = "";

    public Task InitializeAsync() => Task.CompletedTask;

    public async Task DisposeAsync()
    {
        await _over.CancelAsync();
        await Task.WhenAll(_clients);
        await _cluster.DisposeAsync();
    }

    public void Dispose() => _over.Dispose();

    [OnCallFact]
    public async Task A_restless_member_an_open_transaction_and_a_flood_are_named_and_nobody_else()
    {
        await StartAsync();
        await CreateAsync("events", "payments", "clicks");
        await using Prometheus prometheus = await Prometheus.StartAsync(_cluster.Hosts);
        await using Tab tab = await browser.OpenAsync(_cluster[1].HttpAddress, "#/");
        Write("shop", "events", "payments");
        Consume("shipping", "steady-1", "events");
        Consume("ledger", "bookkeeper", "payments");
        Consume("mail", "mailer", "events");
        using ApiClient api = new(_cluster[2]);
        await api.UntilAsync("groups", page => page.Items("rows").Count(group => group.Text("state") == "Stable") == 3);

        using IProducer<Null, byte[]> refunds = NewProducer("refunds", transactionalId: "refund-job-7");
        refunds.InitTransactions(Eventually.Timeout);
        refunds.BeginTransaction();
        await refunds.ProduceAsync("payments", new() { Value = [1] });
        Run(() => Flood("tracker-9", "clicks"));
        Run(() => JoinAgainAndAgain("shipping", "restless-7", "events"));

        await NamesAsync(tab, "refund-job-7", "restless-7", "2 problems");
        Assert.DoesNotMatch("steady-1|bookkeeper|mailer|Add members", await tab.Page.InnerTextAsync(".findings"));

        // Each node keeps its view of the groups for some seconds, so the other nodes may name the second problem later.
        JsonElement[] problems = (await api.UntilAsync("failures", report => report.Items("problems").Length >= 2)).Items("problems");
        Assert.Equal(["group ledger", "group shipping"], problems.Select(problem => problem.Text("subject")).Order());
        string status = await Eventually.GetAsync(
            () => RunAsync(_cluster[3], "cluster status"), text => text.Contains("refund-job-7") && text.Contains("restless-7"));
        Assert.Contains("3 of 3 advertised", status);

        await tab.GoAsync("#/clients");
        await tab.UntilAsync("() => document.querySelector('main tbody tr')?.innerText.includes('tracker-9') ?? false");
        const string Busiest = "topk(1, sum by (topic) (rate(chronik_topic_received_bytes_total[20s])))";
        Assert.Equal(["clicks"], await prometheus.QueryAsync(Busiest, "topic"));

        // Alerts about the machine, such as its disk, may be pending.
        const string Named = """ALERTS{group!=""} or ALERTS{alertstate="firing"}""";
        await Eventually.GetAsync(
            async () => string.Join(", ", await prometheus.QueryAsync(Named, "alertname", "group")),
            alerts => alerts == "ChronikGroupRebalancing shipping");
    }

    [OnCallFact]
    public async Task A_node_that_clients_cannot_reach_is_named()
    {
        await StartAsync(ofNode3: ("chronik.kafka.advertise", $"127.0.0.1:{FreePort.Next()}"));
        await CreateAsync("orders");
        await using Tab tab = await browser.OpenAsync(_cluster[1].HttpAddress, "#/");
        Write("shop", "orders");
        await NamesAsync(tab, "Clients may not reach node 3", "1 problem");
        string status = await RunAsync(_cluster[1], "cluster status");
        Assert.All(["2 of 3 advertised", "This machine cannot reach node 3"], text => Assert.Contains(text, status));
        Assert.DoesNotMatch("reach node [12]", status);
    }

    [OnCallFact]
    public async Task A_rolling_restart_and_a_deployment_of_consumers_page_nobody()
    {
        await StartAsync();
        await CreateAsync("orders");
        await using Prometheus prometheus = await Prometheus.StartAsync(_cluster.Hosts);
        Write("shop", "orders");
        using ApiClient api = new(_cluster[1]);
        CancellationTokenSource[] members = [.. Enumerable.Range(0, 6).Select(_ => Consume("billing", "billing", "orders"))];
        await UntilStableAsync();
        foreach (CancellationTokenSource member in members)
        {
            await member.CancelAsync();
            await UntilStableAsync(members.Length - 1);
            Consume("billing", "billing", "orders");
            await UntilStableAsync();
            Assert.Empty((await api.GetAsync("failures")).Items("problems"));
        }

        foreach (int id in (int[])[3, 2, 1])
        {
            await _cluster.StopAsync(id);
            await (await _cluster.BeginAsync(id, expect: 3, more: _settings[id])).Ready.WaitAsync(Eventually.Timeout);
            await api.UntilAsync("cluster", cluster => cluster.Items("problems").Length == 0);
        }

        await UntilStableAsync();
        await using Tab tab = await browser.OpenAsync(_cluster[2].HttpAddress, "#/");
        await tab.ShowsAsync("All is well.");

        // Nothing has fired, and nothing is left that could page later.
        await Eventually.GetAsync(() => prometheus.QueryAsync("""ALERTS{severity="page"}""", "alertname"), alerts => alerts.Length == 0);
        Assert.Empty(await prometheus.QueryAsync("""count_over_time(ALERTS{alertstate="firing"}[1h])""", "alertname"));

        Task UntilStableAsync(int count = 6) => api.UntilAsync(
            "groups", page => page.Items("rows") is [var group] && group.Texts("state", "members") == $"Stable {count}");
    }

    /// <summary>All ports are fixed, so that clients and Prometheus find a node again after its restart.</summary>
    private async Task StartAsync(params (string, string)[] ofNode3)
    {
        for (int id = 1; id <= 3; id++)
        {
            _settings[id] =
            [
                ("chronik.kafka.listeners", $"[\"127.0.0.1:{FreePort.Next()}\"]"), ("chronik.http", $"127.0.0.1:{FreePort.Next()}"),
                TestCluster.AkkaAt(FreePort.Next()), ("chronik.broker.group.initial.rebalance.delay.ms", "0"),
                ("chronik.broker.transaction.state.log.num.partitions", "1"), .. id == 3 ? ofNode3 : [],
            ];
            await _cluster.BeginAsync(id, expect: 3, more: _settings[id]);
        }

        foreach (ChronikHost host in _cluster.Hosts) await host.Ready.WaitAsync(Eventually.Timeout);
        await Eventually.TrueAsync(() => _cluster.Hosts.All(host => host.Node!.Metadata.LiveCount == 3));
        _brokers = string.Join(',', _cluster.Hosts.Select(host => host.KafkaEndpoints[0]));
    }

    private async Task NamesAsync(Tab tab, params string[] texts)
    {
        Stopwatch time = Stopwatch.StartNew();
        await tab.ShowsAsync(texts);
        output.WriteLine($"named after {time.Elapsed.TotalSeconds:0} s");
    }

    private async Task CreateAsync(params string[] topics)
    {
        foreach (string topic in topics) await TestCluster.CreateTopicAsync(_cluster[1].Node!, topic, 6, replicas: 3);
    }

    private void Run(Action client) => _clients.Add(Task.Factory.StartNew(client, TaskCreationOptions.LongRunning));

    private IProducer<Null, byte[]> NewProducer(string client, string? transactionalId = null)
    {
        ProducerConfig config = new() { BootstrapServers = _brokers, ClientId = client, TransactionalId = transactionalId };
        if (transactionalId is not null) config.TransactionTimeoutMs = 300_000;
        return new ProducerBuilder<Null, byte[]>(config).SetLogHandler((_, _) => { }).Build();
    }

    private void Write(string client, params string[] topics) => Run(() =>
    {
        using IProducer<Null, byte[]> producer = NewProducer(client);
        for (int i = 0; !_over.Token.WaitHandle.WaitOne(30); i++)
            foreach (string topic in topics) producer.Produce(new TopicPartition(topic, i % 6), new() { Value = [1] });
    });

    private void Flood(string client, string topic)
    {
        using IProducer<Null, byte[]> producer = NewProducer(client);
        while (!_over.Token.WaitHandle.WaitOne(100)) producer.Produce(topic, new() { Value = new byte[50_000] });
    }

    /// <summary>The result stops the member.</summary>
    private CancellationTokenSource Consume(string group, string client, string topic)
    {
        CancellationTokenSource stop = CancellationTokenSource.CreateLinkedTokenSource(_over.Token);
        Run(() => Consume(group, client, topic, until: _ => stop.IsCancellationRequested));
        return stop;
    }

    private void JoinAgainAndAgain(string group, string client, string topic)
    {
        while (!_over.Token.WaitHandle.WaitOne(1_000))
            Consume(group, client, topic, until: member => member.Assignment.Count > 0 || _over.IsCancellationRequested);
    }

    private void Consume(string group, string client, string topic, Func<IConsumer<Ignore, Ignore>, bool> until)
    {
        ConsumerConfig config = new()
        {
            BootstrapServers = _brokers,
            GroupId = group,
            ClientId = client,
            AutoOffsetReset = AutoOffsetReset.Earliest,
            HeartbeatIntervalMs = 500,
            AutoCommitIntervalMs = 1_000,
        };
        using IConsumer<Ignore, Ignore> member = new ConsumerBuilder<Ignore, Ignore>(config).SetLogHandler((_, _) => { }).Build();
        member.Subscribe(topic);
        while (!until(member))
        {
            try
            {
                member.Consume(100);
            }
            catch (ConsumeException moved) when (moved.Error.Code == ErrorCode.NotCoordinatorForGroup)
            {
                // librdkafka does not ask the new coordinator for its offsets (docs/troubleshooting.md).
                member.Unsubscribe();
                member.Subscribe(topic);
            }
        }

        member.Close();
    }
}
