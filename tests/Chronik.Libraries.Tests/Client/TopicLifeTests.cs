using Chronik.Cli.Tests;
using Chronik.Hosting.Tests;
using Microsoft.Extensions.Diagnostics.HealthChecks;

namespace Chronik.Client.Tests;

/// <summary>What a client knows about a topic ends with that topic.</summary>
public sealed class TopicLifeTests(BrokerFixture broker) : IClassFixture<BrokerFixture>
{
    private string Servers => broker.Broker.BootstrapServers;

    [Fact]
    public async Task A_deleted_topic_of_the_options_comes_back_with_its_settings()
    {
        await using ChronikClient client = ClientApp.Connect(Servers, "prices", 3, "key.index=versions");
        await client.PutAsync("prices", "tea", "old", 0);
        await broker.OutputAsync("topic delete prices --yes");

        await client.SendAsync("prices", "plain", new() { Key = "other" });

        Assert.Equal(1, await client.PutAsync("prices", "tea", "new", 0));
        using KafkaCluster cluster = new(client.Cluster.Dialer, Eventually.Timeout, default);
        Assert.Equal(3, (await cluster.TopicAsync("prices")).Partitions.Count);
    }

    [Fact]
    [Trait("Tier", "2")]
    public async Task A_running_queue_creates_its_deleted_topic_of_the_options_again()
    {
        await using WorkerApp app = await ClientApp.StartAsync(
            Servers, chronik => chronik.AddQueue<Mail, MailHandler>("invoices", "printers"), "chronik:Topics:invoices=3");
        await broker.OutputAsync("produce invoices", """{"text":"old"}""");
        await app.NextJobAsync();

        await broker.OutputAsync("topic delete invoices --yes");

        using KafkaCluster cluster = new(new ExternalDialer(Servers, new ChronikClientOptions()), Eventually.Timeout, default);
        await Eventually.GetAsync(() => StartTopics.ExistsAsync(cluster, "invoices"), exists => exists);
        Assert.Equal(3, (await cluster.TopicAsync("invoices")).Partitions.Count);
        await broker.OutputAsync("produce invoices", """{"text":"new"}""");
        Assert.Equal("new", (await app.NextJobAsync()).Value.Text);
    }

    [Fact]
    [Trait("Tier", "2")]
    public async Task A_running_queue_goes_on_waiting_for_a_deleted_topic_that_it_cannot_create()
    {
        await broker.Broker.CreateTopicAsync("parcels");
        await using WorkerApp app = await ClientApp.StartAsync(
            Servers, chronik => chronik.AddQueue<Mail, MailHandler>("parcels", "packers"),
            "chronik:Topics:parcels=1", "chronik:TopicSettings:parcels:no.such.setting=1");
        await broker.OutputAsync("produce parcels", """{"text":"old"}""");
        await app.NextJobAsync();

        await broker.OutputAsync("topic delete parcels --yes");

        await TestQueue.AwaitProblemAsync(app, HealthStatus.Unhealthy, "The topic parcels was not created");
        await broker.OutputAsync("produce parcels", """{"text":"new"}""");
        Assert.Equal("new", (await app.NextJobAsync()).Value.Text);
    }

    [Fact]
    public async Task The_first_send_after_a_deletion_treats_the_topic_as_any_missing_one()
    {
        await broker.Broker.CreateTopicAsync("versioned", 1, ("key.index", "versions"));
        await using ChronikClient client = new(Servers);
        await Task.WhenAll(client.SendAsync("plain", "old"), client.PutAsync("versioned", "k", "old", 0));
        await broker.OutputAsync("topic delete plain versioned --yes");

        Assert.Equal(0, (await client.SendAsync("plain", "new")).Offset);

        ChronikException failure = await Assert.ThrowsAsync<ChronikException>(() => client.PutAsync("versioned", "k", "new", 1));
        Assert.Contains("not written. There is no topic versioned", failure.Message);
    }

    [Fact]
    public async Task A_topic_that_was_created_again_without_versions_takes_no_write_with_one()
    {
        await broker.Broker.CreateTopicAsync("stock", 4, ("key.index", "versions"));
        await using ChronikClient client = new(Servers);
        await client.PutAsync("stock", "tea", "old", 0);
        await broker.OutputAsync("topic delete stock --yes");
        await broker.Broker.CreateTopicAsync("stock", 1);

        Task wrong = client.PutAsync("stock", "tea", "wrong", 7);
        await Task.WhenAll(Enumerable.Range(0, 8).Select(i => client.SendAsync("stock", "plain", new() { Key = $"{i}" })));

        ChronikException failure = await Assert.ThrowsAsync<ChronikException>(() => wrong);
        Assert.Contains("The record is not written. stock lacks key.index=versions", failure.Message);
        Assert.Equal(string.Concat(Enumerable.Repeat("plain\n", 8)), await broker.OutputAsync("consume stock"));
    }

    [Fact]
    public async Task The_writers_of_unused_topics_end()
    {
        await using ChronikClient client = new(Servers);
        await using TopicWriters writers = new(client.Cluster, client.Cluster.Options.ForWriters) { MaxIdle = TimeSpan.Zero };
        for (int i = 0; i < 100; i++) writers.Of($"unused-{i}");
        Assert.Equal(1, writers.Count);
    }

    [Fact]
    public async Task One_mistaken_call_leaves_a_service_healthy_but_a_topic_that_it_needs_does_not()
    {
        await using ChronikClient client = new(Servers);
        for (int i = 0; i < 2; i++) await Assert.ThrowsAsync<ChronikException>(() => client.SendAsync("no name!", "x"));
        await Assert.ThrowsAsync<ChronikException>(() => client.PutAsync("misspelt", "k", "x", 0));
        Assert.Null(client.Cluster.Health.FindProblem());

        await Assert.ThrowsAsync<ChronikException>(() => client.PutAsync("misspelt", "k", "x", 0));

        Assert.Contains("There is no topic misspelt", client.Cluster.Health.FindProblem()?.Description);
    }
}
