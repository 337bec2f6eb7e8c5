using Akka.Actor;
using Chronik.Client;
using Chronik.Metadata;
using Chronik.Testing;

namespace Chronik.Hosting.Tests;

/// <summary>Share groups and scheduled records.</summary>
[Collection(nameof(RemoteApplications))]
public sealed class QueueTests(RemoteFixture remote)
{
    private const string LetterTopic = "errors.deadletterqueue.topic.name";

    [Fact]
    public async Task A_retried_record_comes_again_and_a_rejected_or_unreadable_one_becomes_one_letter()
    {
        await remote.Broker.CreateTopicAsync("dlq.jobs", 1, ("errors.deadletterqueue.group.enable", "true"));
        await using RemoteApp app = await remote.StartAsync("jobs");
        await ConfigureAsync(app, (LetterTopic, "dlq.jobs"), ("errors.deadletterqueue.copy.record.enable", "true"));
        RecordHeader header = RecordHeader.Of("correlation-id", "7f3a");
        await app.WriteAsync(Tea(1) with { Headers = [header] });
        await remote.Broker.ProduceAsync("jobs", null, "no JSON");
        await app.WriteAsync(Tea(2));
        Join(app, "jobs");
        Assert.Equal((1, 1), await AnswerAsync(app, record => record.Retry));
        Assert.Equal((1, 2), await AnswerAsync(app, record => record.Reject));
        Assert.Equal((2, 1), await AnswerAsync(app, record => record.Ack));

        app.Subscribe(ChronikSubscription.Props<Order>("dlq.jobs", "letters"));
        Assert.Contains(header, (await app.NextAsync<Received<Order>>()).Headers);
        Assert.Equal(1, (await app.NextAsync<Unreadable>()).Offset);
    }

    [Fact]
    public async Task A_letter_waits_while_its_topic_refuses_and_names_the_limit_if_its_record_is_too_large()
    {
        const string Consent = "errors.deadletterqueue.group.enable";
        await remote.Broker.CreateTopicAsync("dlq.small", 1, (Consent, "true"), ("max.message.bytes", "600"));
        await using RemoteApp app = await remote.StartAsync("large-jobs");
        Exception refused = await Assert.ThrowsAsync<ClientException>(() => ConfigureAsync(app, (LetterTopic, "large-jobs")));
        Assert.Contains("does not begin with \"dlq.\"", refused.Message, StringComparison.Ordinal);
        await ConfigureAsync(app, (LetterTopic, "dlq.small"), ("errors.deadletterqueue.copy.record.enable", "true"));
        using KafkaCluster cluster = new(IActorCluster.Of(app.System).Dialer, Eventually.Timeout, CancellationToken.None);
        SettingsOwner letters = new(ConfigResourceKind.Topic, "dlq.small");
        await letters.AlterAsync(cluster, [(Consent, "false")]);
        await app.WriteAsync(new Produce<Order>(null, new Order(new string('x', 600), 1)));
        await app.WriteAsync(Tea(2));
        Join(app, "large-jobs");
        Assert.Equal((1, 1), await AnswerAsync(app, record => record.Reject));
        Assert.Equal((2, 1), await AnswerAsync(app, record => record.Ack));

        await letters.AlterAsync(cluster, [(Consent, "true")]);
        app.Subscribe(ChronikSubscription.Props<Order>("dlq.small", "small-letters"));
        Received<Order> letter = await app.NextAsync<Received<Order>>();
        Assert.Null(letter.Value);
        Assert.EndsWith("max.message.bytes of dlq.small is 600.", letter.Headers[^1].Text, StringComparison.Ordinal);
    }

    [Fact]
    [Trait("Tier", "2")]
    [Trait("Systems", "All")]
    public async Task A_member_of_a_hosted_broker_that_stops_gives_back_only_its_unanswered_record()
    {
        string data = Directory.CreateTempSubdirectory("queue-").FullName;
        try
        {
            await using RemoteApp app = await RemoteApp.StartAsync(akka => akka
                .WithChronik(o => (o.Data, o.Port, o.Topics["jobs"]) = (data, 0, 1)).WithChronikProducer<Order>("jobs"));
            await AssertNoScheduleAsync(app);
            await ConfigureAsync(app);
            await Task.WhenAll(app.WriteAsync(Tea(1)), app.WriteAsync(Tea(2)), app.WriteAsync(Tea(3)));
            Join(app, "jobs");
            Assert.Equal((1, 1), await AnswerAsync(app, record => record.Ack));
            Assert.Equal((2, 1), await AnswerAsync(app, _ => "no answer"));
            await IActorCluster.Of(app.System).Subscriptions.StopAsync();
            Join(app, "jobs");
            Assert.Equal((2, 1), await AnswerAsync(app, record => record.Ack));
            Assert.Equal((3, 1), await AnswerAsync(app, record => record.Ack));
        }
        finally
        {
            Directory.Delete(data, recursive: true);
        }
    }

    [Fact]
    public async Task DeliverAt_fails_for_an_ordinary_topic()
    {
        await using RemoteApp app = await remote.StartAsync("ordinary");
        await AssertNoScheduleAsync(app);
        Assert.Equal(0, (await app.WriteAsync(Tea(1))).Offset);
    }

    [Fact]
    public async Task A_scheduled_record_arrives_when_it_is_due_unless_it_is_cancelled()
    {
        await using ChronikBroker broker = await ChronikBroker.StartAsync(); // Its own, because the clock moves.
        await broker.CreateTopicAsync("due");
        await broker.CreateTopicAsync("later", 3, ("schedule.target", "due"));
        await using RemoteApp app =
            await RemoteApp.StartAsync(akka => akka.WithRemoteChronik(broker.BootstrapServers).WithChronikProducer<Order>("later"));
        DateTimeOffset due = DateTimeOffset.UtcNow.AddHours(1);
        Produced first = await app.WriteAsync(Tea(1) with { DeliverAt = due, ScheduleId = "a" });
        Assert.Equal(first.Partition, (await app.WriteAsync(new Produce<Order>(null, null) { CancelScheduleId = "a" })).Partition);
        Assert.Equal(first.Partition, (await app.WriteAsync(Tea(2) with { Key = "a", DeliverAt = due })).Partition);
        broker.AdvanceTime(TimeSpan.FromHours(2));
        app.Subscribe(ChronikSubscription.Props<Order>("due", "billing"));
        Received<Order> delivered = await app.NextAsync<Received<Order>>();
        Assert.Equal(2, delivered.Value!.Count);
        Assert.True(delivered.Timestamp >= due);
    }

    [Theory]
    [InlineData(10_000, "1")]
    [InlineData(10_001, "2")]
    public void DeliverAt_is_rounded_up(long ticks, string header) => Assert.Equal(
        [header], TextHeaders.ReadAll(new Scheduling(DateTimeOffset.UnixEpoch.AddTicks(ticks), null, null).ApplyTo([])).Values);

    [Fact]
    [Trait("Tier", "3")]
    public async Task A_member_gets_every_record_while_each_node_is_lost_in_turn()
    {
        await using ChronikCluster cluster = await ChronikCluster.StartAsync();
        await cluster.CreateTopicAsync("jobs", partitions: 3);
        await using RemoteApp app =
            await RemoteApp.StartAsync(akka => akka.WithRemoteChronik(cluster.BootstrapServers).WithChronikProducer<Order>("jobs"));
        await ConfigureAsync(app);
        Join(app, "jobs", maxRecords: 4);
        await ExchangeAsync(0);
        for (int node = 1; node <= 3; node++)
        {
            await cluster.LoseNodeAsync(node);
            await ExchangeAsync(node * 100);
            await cluster.BringBackAsync(node);
        }

        async Task ExchangeAsync(int from)
        {
            HashSet<int> missing = [.. Enumerable.Range(from, 30)];
            await Task.WhenAll(missing.Select(n => app.WriteAsync(Tea(n) with { Key = $"{n}" })));
            while (missing.Count > 0) missing.Remove((await AnswerAsync(app, record => record.Ack)).Count);
        }
    }

    private static Produce<Order> Tea(int count) => new(null, new Order("tea", count));

    private static async Task AssertNoScheduleAsync(RemoteApp app)
    {
        Exception refused =
            await Assert.ThrowsAsync<InvalidOperationException>(() => app.WriteAsync(Tea(0) with { DeliverAt = DateTimeOffset.UtcNow }));
        Assert.Contains("has no setting schedule.target", refused.Message, StringComparison.Ordinal);
    }

    private static async Task ConfigureAsync(RemoteApp app, params (string, string?)[] settings)
    {
        using KafkaCluster cluster = new(IActorCluster.Of(app.System).Dialer, Eventually.Timeout, CancellationToken.None);
        await new SettingsOwner(ConfigResourceKind.Group, "workers")
            .AlterAsync(cluster, settings.Append(("share.retry.backoff.ms", "0")));
    }

    private static void Join(RemoteApp app, string topic, int maxRecords = 1) =>
        app.System.ActorOf(Props.Create(() => new Worker(ChronikShareSubscription.Props<Order>(topic, "workers", maxRecords), app)));

    private static async Task<(int Count, int Deliveries)> AnswerAsync(RemoteApp app, Func<Received<Order>, object> answer)
    {
        (Received<Order> record, IActorRef sender) = await app.NextAsync<(Received<Order>, IActorRef)>();
        sender.Tell(answer(record), ActorRefs.NoSender);
        return (record.Value!.Count, record.DeliveryCount!.Value);
    }

    private sealed class Worker : ReceiveActor
    {
        public Worker(Props subscription, RemoteApp app)
        {
            Context.ActorOf(subscription);
            Receive<Received<Order>>(record => app.Add((record, Sender)));
        }
    }
}
