using System.Threading.Channels;
using Akka.Actor;
using Akka.Streams.Dsl;
using Chronik.Cli.Tests;
using Chronik.Hosting;
using Chronik.Hosting.Tests;
using Chronik.Server.Configuration;

namespace Chronik.Client.Tests;

/// <summary>Topics with several types of records.</summary>
[Collection(ClientBroker.Name)]
public sealed class SeveralTypesTests(BrokerFixture broker)
{
    private string Servers => broker.Broker.BootstrapServers;

    [Fact]
    public async Task A_second_type_for_one_topic_and_group_fails_the_start()
    {
        await AssertRefusedAsync(ClientApp.StartAsync(Servers, chronik => chronik
            .AddQueue<OrderPlaced, Idle<OrderPlaced>>("twice", "twice", LettersIn)
            .AddQueue<OrderCancelled, Idle<OrderCancelled>>("twice", "twice", LettersIn)));
        await AssertRefusedAsync(WorkerApp.StartAsync(services => services
            .AddChronikQueue<OrderPlaced>(Servers, "twice", "twice", (_, _, _) => Task.CompletedTask)
            .AddChronikQueue<OrderCancelled>(Servers, "twice", "twice", (_, _, _) => Task.CompletedTask)));

        await using ChronikClient client = new(Servers);
        using CancellationTokenSource stop = new();
        Task[] running = [ProcessAsync<OrderPlaced>(), ProcessAsync<OrderPlaced>()];
        await Assert.ThrowsAsync<ChronikStartException>(ProcessAsync<OrderCancelled>);
        await stop.CancelAsync();
        await Task.WhenAll(running);
        await ProcessAsync<OrderCancelled>();

        Task ProcessAsync<T>() => client.ProcessAsync<T>("twice", "twice", (_, _) => Task.CompletedTask, cancellationToken: stop.Token);

        static void LettersIn(QueueOptions queue) => queue.GroupSettings["errors.deadletterqueue.topic.name"] = "dlq.twice";

        static async Task AssertRefusedAsync(Task start) =>
            Assert.Contains("Give each type its own group", (await Assert.ThrowsAsync<ChronikStartException>(() => start)).Message);
    }

    [Fact]
    public async Task A_queue_accepts_siblings_without_its_handler_and_makes_letters_of_unknown_types()
    {
        await using ChronikClient client = ClientApp.Connect(Servers, "mixed", 1);
        await client.SendAsync("mixed", new OrderCancelled("sibling"));
        await client.SendAsync("mixed", """{"order":"unknown","$type":"lost"}""");
        await client.SendAsync("mixed", new OrderPlaced("own"));
        Channel<OrderPlaced> handled = Channel.CreateUnbounded<OrderPlaced>();
        using CancellationTokenSource stop = new(Eventually.Timeout);
        QueueOptions options = new() { GroupSettings = { ["share.delivery.count.limit"] = "2", ["share.retry.backoff.ms"] = "0" } };
        Task running = client.ProcessAsync<OrderPlaced>(
            "mixed", "mixed", (job, cancel) => handled.Writer.WriteAsync(job.Value, cancel).AsTask(), options, stop.Token);
        Assert.Equal(new("own"), await handled.Reader.ReadAsync(stop.Token));
        Assert.Contains("unknown", Assert.Single(await broker.Broker.ReadAsync("dlq.mixed", atLeast: 1)).Value);
        await stop.CancelAsync();
        await running;
        Assert.Equal(0, handled.Reader.Count);
    }

    [Fact]
    public async Task A_key_with_a_sibling_cannot_be_read()
    {
        await using ChronikClient client = ClientApp.Connect(Servers, "states", 1, "key.index=versions");
        await client.PutAsync("states", "1", new OrderCancelled("1"), 0);
        ChronikException failure = await Assert.ThrowsAsync<ChronikException>(() => client.GetAsync<OrderPlaced>("states", "1"));
        Assert.Contains(nameof(OrderCancelled), failure.Message);
        Assert.Equal(new OrderCancelled("1"), (await client.GetAsync<OrderEvent>("states", "1"))!.Value);
    }

    [Fact]
    public async Task Subscriptions_and_streams_skip_siblings_and_use_the_serializer_of_the_base()
    {
        await using ChronikClient client = ClientApp.Connect(Servers, "payments", 1);
        await Task.WhenAll(Enumerable.Range(0, 1500).Select(_ => client.SendAsync("payments", "cash"))); // More than maxInFlight.
        await using RemoteApp app = await RemoteApp.StartAsync(akka => akka
            .WithRemoteChronik(Servers).WithChronikSerializer(new PaymentSerializer()).WithChronikProducer<CardPayment>("payments"));
        await app.System.ChronikProducerOf<CardPayment>("payments").Ask<Produced>(new Produce<CardPayment>(null, new("7")));
        Assert.Equal("card 7", (await broker.Broker.ReadAsync("payments", atLeast: 1501))[^1].Value);
        _ = ChronikSource.Create<CardPayment>("payments", "stream").RunForeach(one => app.Add(one.Record), app.System);
        Assert.Equal(new("7"), (await app.NextAsync<Received<CardPayment>>()).Value);
        app.System.ActorOf(Props.Create(() => new Parent(ChronikSubscription.Props<CardPayment>("payments", "actor"), app)));
        Assert.Equal(new("7"), (await app.NextAsync<Received<CardPayment>>()).Value);
    }

    [Fact]
    public async Task A_queue_of_Hosting_accepts_siblings_without_its_handler()
    {
        await using ChronikClient client = ClientApp.Connect(Servers, "hosted-mixed", 1);
        await broker.Broker.ConfigureGroupAsync("hosted-mixed", ("share.auto.offset.reset", "earliest"));
        await client.SendAsync("hosted-mixed", new OrderCancelled("sibling"));
        await client.SendAsync("hosted-mixed", new OrderPlaced("own"));
        TaskCompletionSource<OrderPlaced?> first = new(TaskCreationOptions.RunContinuationsAsynchronously);
        await using WorkerApp app = await WorkerApp.StartAsync(services => services.AddChronikQueue<OrderPlaced>(
            Servers, "hosted-mixed", "hosted-mixed", (job, _, _) => Task.FromResult(first.TrySetResult(job.Value))));
        Assert.Equal(new("own"), await first.Task.WaitAsync(Eventually.Timeout));
        Assert.DoesNotContain(app.Log.Lines, line => line.Contains("unreadable", StringComparison.Ordinal));
        await Eventually.TrueAsync(() => app.Log.Lines.Any(line => line.Contains("gets no record of hosted-mixed")));
    }

    [Fact]
    public async Task A_queue_of_Hosting_does_not_start_with_a_type_that_cannot_be_read()
    {
        Task start = WorkerApp.StartAsync(services =>
            services.AddChronikQueue<ValueTypeTests.Stock>(Servers, "stocks", "stocks", (_, _, _) => Task.CompletedTask));
        Assert.Contains("Stock.Counts", (await Assert.ThrowsAsync<ChronikStartException>(() => start)).Message);
    }

    private sealed class Idle<T> : IJobHandler<T>
    {
        public Task HandleAsync(Job<T> job, CancellationToken cancellationToken) => Task.CompletedTask;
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
