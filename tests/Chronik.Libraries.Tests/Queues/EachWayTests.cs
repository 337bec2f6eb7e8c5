using Chronik.Cli.Tests;
using Chronik.Hosting;
using Chronik.Hosting.Tests;
using Chronik.Server.Configuration;
using Chronik.Testing;

namespace Chronik.Client.Tests;

/// <summary>What holds for every <see cref="Way"/> of working off a queue, in a group that nobody has prepared.</summary>
public sealed class EachWayTests(BrokerFixture broker) : IClassFixture<BrokerFixture>
{
    private readonly TestQueue _queue = new(broker);

    private string Name => _queue.Name;

    [Theory]
    [MemberData(nameof(Way.All), MemberType = typeof(Way))]
    public async Task A_new_group_gets_the_old_jobs_that_are_committed_and_meant_for_it(string kind)
    {
        await broker.OutputAsync($"produce {Name} -H {ResentHeader.Name}={Name}:others", "theirs");
        await broker.OutputAsync($"produce {Name} -H {ResentHeader.Name}={Name}:{Name}", "ours");
        await _queue.AddTransactionsAsync();
        Assert.Equal(["ours", "committed"], await Of(kind).TakeAsync<string>(Name, Name, 2));
    }

    [Theory]
    [MemberData(nameof(Way.All), MemberType = typeof(Way))]
    public async Task A_rejected_job_becomes_a_letter_of_its_own_topic(string kind)
    {
        foreach (string topic in (string[])[Name, $"{Name}.second"])
        {
            await broker.OutputAsync($"produce {topic}", topic);
            await Of(kind).TakeAsync<string>(topic, Name, 1, JobAnswer.Reject);
            Assert.Equal(topic, Assert.Single(await broker.Broker.ReadAsync($"dlq.{topic}", atLeast: 1)).Value);
        }
    }

    [Theory]
    [MemberData(nameof(Way.All), MemberType = typeof(Way))]
    public async Task An_orderly_stop_costs_a_running_job_no_attempt(string kind)
    {
        await _queue.AddAsync("long");
        Assert.Equal(["long"], await Of(kind).TakeAsync<string>(Name, Name, 1, JobAnswer.Return));
        await using WorkerApp next = await _queue.StartAsync(_ => Task.CompletedTask, places: 1);
        Assert.Equal("long1", await Eventually.GetAsync(() => Task.FromResult(_queue.Runs), runs => runs != ""));
    }

    [Theory]
    [MemberData(nameof(Way.WithHandlers), MemberType = typeof(Way))]
    public async Task A_group_skips_the_siblings_of_its_type_and_refuses_other_types_until_its_type_is_changed(string kind)
    {
        await SendEventsAsync();
        Assert.Equal([$"{new OrderPlaced("own")}"], await Of(kind).TakeAsync<OrderPlaced>(Name, Name, 1));
        Assert.Empty(await broker.Broker.ReadAsync($"dlq.{Name}"));
        await Assert.ThrowsAsync<ClientException>(() => Of(kind).TakeAsync<OrderEvent>(Name, Name, 1));
        string refusal = (await Assert.ThrowsAsync<ClientException>(() => Of(kind).TakeAsync<OrderCancelled>(Name, Name, 1))).Message;
        await broker.OutputAsync(refusal.Split("run: chronik ")[1]);
        await SendEventsAsync();
        Assert.Equal([$"{new OrderCancelled("sibling")}"], await Of(kind).TakeAsync<OrderCancelled>(Name, Name, 1));
    }

    [Theory]
    [MemberData(nameof(Way.WithHandlers), MemberType = typeof(Way))]
    public async Task A_type_that_can_never_be_read_fails_the_start(string kind) => Assert.Contains(
        "cannot be the value", (await Assert.ThrowsAsync<ChronikStartException>(() => Of(kind).TakeAsync<Action>(Name, Name, 1))).Message);

    [Fact]
    public async Task A_consumer_group_refuses_a_worker_before_it_gets_any_setting()
    {
        await _queue.AddAsync("job");
        await broker.OutputAsync($"consume {Name} -g {Name}");
        await broker.RefusedAsync($"consume {Name} --share-group {Name}", "is not a share group");
        Assert.DoesNotContain("\tgroup", await broker.OutputAsync($"group config {Name}"));
    }

    [Fact]
    public async Task A_sibling_becomes_a_letter_in_a_group_without_a_type()
    {
        await _queue.CreateAsync();
        await SendEventsAsync();
        await using WorkerApp app = await WorkerApp.StartAsync(services => services.AddChronikQueue<OrderPlaced>(
            _queue.Servers, Name, Name, (_, _, _) => Task.CompletedTask, o => o.ConfigureGroup = false));
        BrokerRecord letter = Assert.Single(await broker.Broker.ReadAsync($"dlq.{Name}", atLeast: 1));
        Assert.Contains("sibling", letter.Value);
        await app.Log.WaitForAsync("the group has no share.value.types");
    }

    [Fact]
    public async Task Of_workers_that_start_at_once_each_topic_gets_its_letters_and_one_type()
    {
        string[] topics = [Name, $"{Name}.b", $"{Name}.c"];
        foreach (string topic in topics) await broker.Broker.CreateTopicAsync(topic);
        Exception?[] failures = await Task.WhenAll(topics.SelectMany(
            _ => (string[])["placed", "cancelled"], (topic, type) => Record.ExceptionAsync(() => SetUpAsync(topic, type))));
        Assert.All(failures.Chunk(2), pair => Assert.Contains("its own group", Assert.Single(pair.OfType<Exception>()).Message));
        string settings = await broker.OutputAsync($"group config {Name}");
        Assert.All(topics, topic => Assert.Matches($@"[\s,]dlq\.{topic}[\s,]", settings));
    }

    [Theory]
    [InlineData(true, null, true)]
    [InlineData(true, "", false)]
    [InlineData(false, null, false)]
    public async Task Without_letters_a_handler_runs_only_if_the_application_accepts_that(bool hasHandler, string? letters, bool fails)
    {
        await broker.Broker.CreateTopicAsync(Name);
        EditingDialer kafka = new(_queue.Servers, (_, answer) =>
        {
            EditingDialer.Hide(answer, "errors.deadletterqueue.topic.name"u8);
            EditingDialer.Hide(answer, "share.retry.backoff.ms"u8);
        });
        using KafkaCluster cluster = new(kafka, Eventually.Timeout, default);
        QueueOptions options = new();
        if (letters is not null) options.GroupSettings["errors.deadletterqueue.topic.name"] = letters;
        GroupSetup setup = new(options.For(Name, Name, user: null) with { HasHandler = hasHandler }, Assert.Fail);
        Exception? failure = await Record.ExceptionAsync(() => setup.ApplyAsync(cluster));
        Assert.Equal(fails, failure?.Message.Contains("would drop its failed jobs", StringComparison.Ordinal) ?? false);
        Assert.Equal(!fails, (await broker.OutputAsync($"group config {Name}")).Contains("read_committed", StringComparison.Ordinal));
    }

    private Way Of(string kind) => new(kind, _queue.Servers, command => broker.RunAsync(command));

    private async Task SetUpAsync(string topic, string type)
    {
        using KafkaCluster cluster = new(new ExternalDialer(_queue.Servers, new ChronikClientOptions()), Eventually.Timeout, default);
        await new GroupSetup(new QueueOptions().For(topic, Name, user: null) with { DerivedType = type }, Assert.Fail).ApplyAsync(cluster);
    }

    private async Task SendEventsAsync()
    {
        await using ChronikClient client = ClientApp.Connect(_queue.Servers, Name, 1);
        await client.SendAsync(Name, new OrderCancelled("sibling"));
        await client.SendAsync(Name, new OrderPlaced("own"));
    }
}
