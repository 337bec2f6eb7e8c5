using System.Collections.Concurrent;
using Akka.Actor;
using Chronik.Cli.Tests;
using Chronik.Hosting;
using Chronik.Hosting.Tests;
using Chronik.Server.Configuration;
using Chronik.Testing;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;

namespace Chronik.Client.Tests;

/// <summary>What a worker with OrderByKey does to its group, and when it refuses to work.</summary>
public sealed class OrderStartTests(BrokerFixture broker) : IClassFixture<BrokerFixture>
{
    private readonly TestQueue _queue = new(broker);

    private string Name => _queue.Name;

    private string OrderCommand => $"chronik group config {Name} share.ordering=key";

    [Theory]
    [InlineData("", "ConfigureGroup=true", 10)]
    [InlineData("share.ordering=key", "ConfigureGroup=true", 10)]
    [InlineData("share.delivery.count.limit=5", "ConfigureGroup=true", 5)]
    [InlineData("", "GroupSettings:share.delivery.count.limit=3", 3)]
    [InlineData("share.ordering=key", "ConfigureGroup=false", 5)]
    [Trait("Tier", "2")]
    [Trait("Systems", "All")]
    public async Task A_group_gets_order_and_ten_attempts_unless_someone_has_chosen(string prepared, string option, int attempts)
    {
        await _queue.CreateAsync(prepared);
        await _queue.AddAsync("""{"text":"first"}""");
        await using WorkerApp app = await ClientApp.StartAsync(
            _queue.Servers, chronik => chronik.AddQueue<Mail, MailHandler>(Name, Name),
            $"chronik:Queues:{Name}:OrderByKey=true", $"chronik:Queues:{Name}:{option}");
        await app.NextJobAsync();
        string settings = await broker.OutputAsync($"group config {Name}");
        Assert.Matches(@"share.ordering\s+key", settings);
        Assert.Matches($@"share.delivery.count.limit\s+{attempts}\s", settings);
    }

    [Theory]
    [InlineData(7, 5, "7")]
    [InlineData(4, 4, "4")]
    [InlineData(20, 15, "15")]
    public async Task The_attempts_respect_the_brokers_limit_and_default(int highest, int usual, string expected)
    {
        await using ChronikBroker own = await ChronikBroker.StartAsync(options =>
        {
            options.Settings["chronik.broker.group.share.max.delivery.count.limit"] = $"{highest}";
            options.Settings["chronik.broker.group.share.delivery.count.limit"] = $"{usual}";
        });
        using KafkaCluster cluster = new(new EditingDialer(own.BootstrapServers, (_, _) => { }), Eventually.Timeout, default);
        await new GroupOrder(Name).RequireAsync(cluster, Assert.Fail);
        string settings = await broker.OutputAsync($"group config {Name} -b {own.BootstrapServers}");
        Assert.Matches(@"share.ordering\s+key", settings);
        Assert.Matches($@"share.delivery.count.limit\s+{expected}\s", settings);
    }

    [Theory]
    [InlineData("share.ordering=none", true, "it has share.ordering=none")]
    [InlineData("", false, "ConfigureGroup is false")]
    public async Task A_group_without_order_fails_the_start(string prepared, bool configures, string cause)
    {
        await _queue.CreateAsync(prepared);
        await _queue.AddAsync("job");
        await using ChronikClient client = new(_queue.Servers);
        QueueOptions options = new() { OrderByKey = true, ConfigureGroup = configures };
        Task running = client.ProcessAsync<string>(Name, Name, (_, _) => Task.CompletedTask, options);
        string message = (await Assert.ThrowsAsync<ChronikException>(() => running.WaitAsync(Eventually.Timeout))).Message;
        Assert.Contains(cause, message);
        Assert.Contains(OrderCommand, message);
        Assert.Equal("job\n", await broker.OutputAsync($"consume {Name} --share-group {Name} -n 1 --follow"));
    }

    [Fact]
    public async Task Group_settings_may_not_contradict_the_option()
    {
        await using ChronikClient client = new(_queue.Servers);
        QueueOptions options = new() { OrderByKey = true, GroupSettings = { ["share.ordering"] = "none" } };
        ChronikStartException refusal = await Assert.ThrowsAsync<ChronikStartException>(
            () => client.ProcessAsync<string>(Name, Name, (_, _) => Task.CompletedTask, options));
        Assert.Contains("OrderByKey contradicts share.ordering=none", refusal.Message);
    }

    [Fact]
    public async Task A_cluster_without_the_setting_fails_the_start_before_the_group_changes()
    {
        EditingDialer older = new(_queue.Servers, (_, answer) => EditingDialer.Hide(answer, "share.ordering"u8));
        using KafkaCluster cluster = new(older, Eventually.Timeout, default);
        GroupOrder order = new(Name);
        GroupSetup setup = new(new(Name, Name, 1, Eventually.Timeout) { Order = order, HasHandler = true }, Assert.Fail);
        await broker.Broker.CreateTopicAsync(Name);
        foreach (Func<Task> start in (Func<Task>[])[() => setup.ApplyAsync(cluster), () => order.RequireAsync(cluster, Assert.Fail)])
        {
            ClientException refusal = await Assert.ThrowsAsync<ClientException>(start);
            Assert.Contains("the brokers do not know share.ordering", refusal.Message);
            Assert.False(refusal.IsRetriable());
        }

        Assert.DoesNotContain("\tgroup", await broker.OutputAsync($"group config {Name}"));
    }

    [Fact]
    public async Task A_queue_and_an_actor_of_Hosting_fail_too()
    {
        await _queue.CreateAsync("share.ordering=none");
        await _queue.AddAsync("job");
        await using RemoteApp actors = await RemoteApp.StartAsync(akka => akka.WithRemoteChronik(_queue.Servers));
        actors.System.ActorOf(Props.Create(() => new Parent(ChronikShareSubscription.Props<string>(Name, Name, true, 1, null), actors)));
        Assert.Contains(OrderCommand, (await actors.NextAsync<SubscriptionFailed>()).Cause.Message);

        // A host that stops at the failure would set the exit code of the tests' process.
        await using WorkerApp app = await WorkerApp.StartAsync(services => services
            .Configure<HostOptions>(host => host.BackgroundServiceExceptionBehavior = BackgroundServiceExceptionBehavior.Ignore)
            .AddChronikQueue<string>(_queue.Servers, Name, Name, (_, _, _) => Task.CompletedTask, o => o.OrderByKey = true));
        Assert.Contains(OrderCommand, await app.AwaitFailureAsync());
    }

    [Fact]
    public async Task A_worker_reports_that_its_group_has_lost_the_order_until_it_is_back()
    {
        await _queue.CreateAsync();
        KeptLog log = new();
        ShareOptions options = new(Name, Name, 1, Eventually.Timeout) { Order = new(Name) { CheckInterval = TimeSpan.Zero } };
        QueueWorker worker = new(new EditingDialer(_queue.Servers, (_, _) => { }), options, _ => default, log);
        using CancellationTokenSource stop = new(Eventually.Timeout);
        Task running = worker.RunAsync(stop.Token, default);
        await Eventually.TrueAsync(() => worker.FindProblem() is null);
        await broker.OutputAsync($"group config {Name} share.ordering=none");
        await log.WaitForAsync($"the group no longer has share.ordering=key. Run: {OrderCommand}");
        await Eventually.TrueAsync(() => worker.FindProblem()?.Cause.Contains("may run out of order", StringComparison.Ordinal) == true);
        await broker.OutputAsync($"group config {Name} share.ordering=key");
        await Eventually.TrueAsync(() => worker.FindProblem() is null);
        await stop.CancelAsync();
        await running;
    }

    [Fact]
    [Trait("Tier", "2")]
    public async Task The_start_waits_for_each_broker_that_answers()
    {
        await using ChronikCluster nodes = await ChronikCluster.StartAsync();
        await nodes.CreateTopicAsync(Name);
        string[] addresses = nodes.BootstrapServers.Split(',');
        ConcurrentDictionary<string, int> oldAnswersLeft = new() { [addresses[2]] = 3 };
        EditingDialer lagging = new(nodes.BootstrapServers, (address, answer) =>
        {
            if (answer.IndexOf("share.ordering\0\u0003key"u8) < 0 || oldAnswersLeft.GetValueOrDefault(address) == 0) return;
            oldAnswersLeft[address]--;
            EditingDialer.Hide(answer, "share.ordering"u8);
        });
        using KafkaCluster cluster = new(lagging, Eventually.Timeout, default);
        await Eventually.GetAsync(cluster.BrokerIdsAsync, brokers => brokers.Count == 3);
        await new GroupOrder(Name).RequireAsync(cluster, Assert.Fail);
        Assert.Equal(0, oldAnswersLeft[addresses[2]]);

        await nodes.LoseNodeAsync(3);
        await new GroupOrder(Name).RequireAsync(cluster, Assert.Fail);
    }

    private sealed class Parent : ReceiveActor
    {
        public Parent(Props subscription, RemoteApp app)
        {
            Context.ActorOf(subscription);
            ReceiveAny(app.Add);
        }
    }
}
