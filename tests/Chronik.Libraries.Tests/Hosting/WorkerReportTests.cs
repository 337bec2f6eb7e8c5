using System.Collections.Concurrent;
using Akka.Actor;
using Akka.Hosting;
using Chronik.Cli.Tests;
using Chronik.Client;
using Chronik.Server.Configuration;
using Microsoft.Extensions.DependencyInjection;

namespace Chronik.Hosting.Tests;

/// <summary>A worker tells its name, and why a job has failed.</summary>
public sealed class WorkerReportTests(BrokerFixture broker) : IClassFixture<BrokerFixture>
{
    private readonly string _name = $"q{Guid.NewGuid():N}";
    private readonly ConcurrentBag<string> _done = [];

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    [Trait("Tier", "2")]
    [Trait("Systems", "All")]
    public async Task The_group_shows_the_name_of_a_worker(bool isActor)
    {
        await broker.OutputAsync($"produce {_name}", JsonOf("tea"));
        await using WorkerApp app = await StartAsync(isActor);
        await Eventually.TrueAsync(() => _done.Contains("tea"));
        string group = await broker.OutputAsync($"group describe {_name} --json");
        Assert.Matches("\"mailer-7-[a-zA-Z0-9]{7}~\"", group);
        Assert.Contains("\"akka\"", group, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    [Trait("Tier", "2")]
    [Trait("Systems", "All")]
    public async Task A_letter_names_the_exception(bool isActor)
    {
        await broker.Broker.CreateTopicAsync(_name);
        await broker.Broker.CreateTopicAsync($"dlq.{_name}", 1, ("errors.deadletterqueue.group.enable", "true"));
        await broker.OutputAsync(
            $"group config {_name} share.auto.offset.reset=earliest share.delivery.count.limit=2 "
            + $"errors.deadletterqueue.topic.name=dlq.{_name}");
        await broker.OutputAsync($"produce {_name}", $"no JSON\n{JsonOf("locked")}\n{JsonOf("unknown")}");
        await using WorkerApp app = await StartAsync(isActor);
        string letters = await Eventually.GetAsync(
            () => broker.OutputAsync($"consume dlq.{_name} --json"), text => text.Count(one => one == '\n') == 3);
        foreach (string expected in (string[])["JsonException: ", "IOException: The stock is locked.", "RejectRecordException: No such"])
            Assert.Contains(expected, letters, StringComparison.Ordinal);
    }

    [Fact]
    public void An_id_is_unique_and_fits_the_limit_of_Kafka()
    {
        Assert.NotEqual(MemberIds.Create("a"), MemberIds.Create("a"));
        Assert.Matches($"-{Environment.ProcessId}-.{{8}}$", MemberIds.Create(null));
        string id = MemberIds.Create("invoice mailer-production-7d9f8b6c5d-x2x7k");
        Assert.Equal((36, "invoice_maile~f8b6c5d-x2x7k-"), (id.Length, id[..^8]));
    }

    [Theory]
    [InlineData("")]
    [InlineData("two words")]
    public void A_bad_name_is_refused(string name)
    {
        Action[] uses =
        [
            () => new RemoteChronikOptions { WorkerName = name }.Check(broker.Broker.BootstrapServers),
            () => new ChronikHostingOptions { WorkerName = name }.Load(),
        ];
        Assert.All(uses, use => Assert.Matches("^WorkerName = ", Assert.Throws<ChronikStartException>(use).Message));
    }

    private static string JsonOf(string goods) => System.Text.Json.JsonSerializer.Serialize(new Goods(goods));

    private Task<WorkerApp> StartAsync(bool isActor) => WorkerApp.StartAsync(isActor ? AddActor : AddHandler);

    private void AddHandler(IServiceCollection services) => services.AddChronikQueue<Goods>(
        broker.Broker.BootstrapServers, _name, _name, (job, _, _) => DoAsync(job), o => o.Connection.WorkerName = "mailer-7");

    private void AddActor(IServiceCollection services) => services.AddAkka("shop", akka => akka
        .ConfigureLoggers(loggers => loggers.ClearLoggers().AddLoggerFactory())
        .WithRemoteChronik(broker.Broker.BootstrapServers, o => o.InstanceName = "mailer-7")
        .WithActors((system, _) => system.ActorOf(Props.Create(() => new Worker(this)))));

    private Task DoAsync(Received<Goods> job)
    {
        _done.Add(job.Value!.Name switch
        {
            "locked" => throw new IOException("The stock is locked."),
            "unknown" => throw new RejectRecordException("No such goods."),
            string name => name,
        });
        return Task.CompletedTask;
    }

    private sealed record Goods(string Name);

    private sealed class Worker : ReceiveActor
    {
        public Worker(WorkerReportTests test)
        {
            Context.ActorOf(ChronikShareSubscription.Props<Goods>(test._name, test._name));
            ReceiveAsync<Received<Goods>>(async job =>
            {
                await test.DoAsync(job);
                Sender.Tell(job.Ack);
            });
        }
    }
}
