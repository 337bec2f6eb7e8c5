using System.Text;
using System.Threading.Channels;
using Akka.Actor;
using Akka.Event;
using Akka.Hosting;
using Akka.TestKit;
using Confluent.Kafka;
using Microsoft.Extensions.DependencyInjection;

namespace Chronik.Hosting.Tests;

/// <summary>Actors that fail or do not answer. The application's timers use the test's clock.</summary>
public sealed class FailureTests : IDisposable
{
    private const string Scheduler = """akka.scheduler.implementation = "Akka.TestKit.TestScheduler, Akka.TestKit" """;

    private readonly string _data = Directory.CreateTempSubdirectory("shop-").FullName;
    private readonly Channel<int> _tried = Channel.CreateUnbounded<int>();

    public void Dispose() => Directory.Delete(_data, recursive: true);

    [Fact]
    public async Task A_failing_record_is_retried_and_then_moved_to_the_dead_letter_topic()
    {
        await using Shop shop = await OpenAsync(ChronikSubscription.Props<Order>("orders", "shipping", "orders-failed", attempts: 3));
        TestScheduler time = (TestScheduler)shop.Services.GetRequiredService<ActorSystem>().Scheduler;
        Produced bad = await shop.OrderAsync("anna", new Order("tea", Shipping.Bad));
        await shop.OrderAsync("anna", new Order("tea", 1));

        Assert.Equal(Shipping.Bad, await NextTryAsync());
        await shop.Log.WaitForAsync($"failed 1 times with the record at offset {bad.Offset}, and gets it again in 1 s");
        Assert.False(_tried.Reader.TryRead(out _));
        time.Advance(TimeSpan.FromSeconds(1));
        Assert.Equal(Shipping.Bad, await NextTryAsync());
        await shop.Log.WaitForAsync("gets it again in 2 s");
        time.Advance(TimeSpan.FromSeconds(2));
        Assert.Equal(Shipping.Bad, await NextTryAsync());
        Assert.Equal(1, await NextTryAsync());

        using IConsumer<string, string> client = new ConsumerBuilder<string, string>(
            new ConsumerConfig { BootstrapServers = shop.Servers, GroupId = "unused" }).Build();
        client.Assign(new TopicPartitionOffset("orders-failed", 0, Offset.Beginning));
        Message<string, string> failed = client.Consume(Eventually.Timeout).Message;
        Assert.Equal(("anna", $$"""{"goods":"tea","count":{{Shipping.Bad}}}"""), (failed.Key, failed.Value));
        Assert.Equal(
            [
                "chronik.topic=orders", $"chronik.partition={bad.Partition}", $"chronik.offset={bad.Offset}", "chronik.group=shipping",
                "chronik.attempts=3", "chronik.error=InvalidOperationException: This one cannot be shipped.",
            ],
            failed.Headers.Select(header => $"{header.Key}={Encoding.UTF8.GetString(header.GetValueBytes())}"));
    }

    [Fact]
    public async Task A_subscription_tells_the_broker_which_topic_has_its_letters()
    {
        await using Shop shop = await OpenAsync(ChronikSubscription.Props<Order>("orders", "shipping", "orders-failed"));
        using IAdminClient admin = new AdminClientBuilder(new AdminClientConfig { BootstrapServers = shop.Servers }).Build();
        await Eventually.GetAsync(
            () => admin.DescribeConfigsAsync([new() { Type = Confluent.Kafka.Admin.ResourceType.Topic, Name = "orders-failed" }]),
            topics => topics[0].Entries["errors.deadletterqueue.group.enable"].Value == "true");
    }

    [Fact]
    public async Task A_letter_that_is_too_large_with_its_cause_does_not_stop_the_subscription()
    {
        await using Shop shop =
            await OpenAsync(ChronikSubscription.Props<Order>("orders", "shipping", "orders-failed", attempts: 1), letterBytes: 200);
        TestScheduler time = (TestScheduler)shop.Services.GetRequiredService<ActorSystem>().Scheduler;
        await shop.OrderAsync("anna", new Order("tea", Shipping.Bad));
        await shop.OrderAsync("anna", new Order("tea", 1));
        await shop.Log.WaitForAsync("orders-failed cannot be written");
        await Eventually.TrueAsync(() =>
        {
            time.Advance(TimeSpan.FromSeconds(1));
            return _tried.Reader.TryRead(out int count) && count == 1;
        });
    }

    [Fact]
    public async Task An_actor_that_forgets_its_Ack_is_named_in_the_log()
    {
        await using Shop shop = await OpenAsync(ChronikSubscription.Props<Order>("orders", "shipping"));
        TestScheduler time = (TestScheduler)shop.Services.GetRequiredService<ActorSystem>().Scheduler;
        await shop.OrderAsync("anna", new Order("tea", Shipping.Forgotten));
        Assert.Equal(Shipping.Forgotten, await NextTryAsync());
        for (int i = 0; i < 60; i++) time.Advance(TimeSpan.FromSeconds(1));
        await shop.Log.WaitForAsync("/user/shipping has had the record at offset 0 for a minute");
    }

    [Fact]
    public async Task An_order_that_was_told_from_outside_of_an_actor_makes_no_dead_letter()
    {
        await using Shop shop = await OpenAsync(ChronikSubscription.Props<Order>("orders", "shipping"));
        ActorSystem system = shop.Services.GetRequiredService<ActorSystem>();
        IActorRef deadLetters = system.ActorOf(Props.Create(() => new Counter()));
        system.EventStream.Subscribe(deadLetters, typeof(DeadLetter));
        shop.Services.GetRequiredService<IRequiredActor<ChronikProducer<Order>>>().ActorRef.Tell(
            new Produce<Order>("anna", new Order("tea", 1)), ActorRefs.NoSender);
        Assert.Equal(1, (await shop.OrderAsync("anna", new Order("tea", 2))).Offset); // The answer to the first order would arrive earlier.
        Assert.Equal(0, await deadLetters.Ask<int>(Counter.Get, Eventually.Timeout));
    }

    private Task<Shop> OpenAsync(Props orders, int letterBytes = 10_000) => Shop.OpenAsync(_data, o =>
    {
        o.Topics["orders-failed"] = 1;
        o.TopicSettings["orders-failed"] = new() { ["max.message.bytes"] = $"{letterBytes}" };
    }, akka => akka
        .AddHocon(Scheduler, HoconAddMode.Prepend)
        .ConfigureLoggers(loggers =>
        {
            loggers.ClearLoggers();
            loggers.AddLoggerFactory();
        })
        .WithActors((system, _) => system.ActorOf(Props.Create(() => new Shipping(orders, _tried.Writer)), "shipping")));

    private async Task<int> NextTryAsync() => await _tried.Reader.ReadAsync().AsTask().WaitAsync(Eventually.Timeout);

    private sealed class Shipping : ReceiveActor
    {
        public const int Bad = 13;
        public const int Forgotten = 14;

        public Shipping(Props orders, ChannelWriter<int> tried)
        {
            Context.ActorOf(orders);
            Receive<Received<Order>>(order =>
            {
                int count = order.Value!.Count;
                tried.TryWrite(count);
                if (count == Bad) throw new InvalidOperationException("This one cannot be shipped.");
                if (count != Forgotten) Sender.Tell(order.Ack);
            });
        }
    }

    private sealed class Counter : ReceiveActor
    {
        public const string Get = "get";

        private int _count;

        public Counter()
        {
            Receive<DeadLetter>(_ => _count++);
            Receive<string>(_ => Sender.Tell(_count));
        }
    }
}
