using Chronik.Client;
using Confluent.Kafka;

namespace Chronik.Testing.Tests;

/// <summary>A test reads topics and configures groups without a client of its own.</summary>
public sealed class ReadAndConfigureTests
{
    [Fact]
    public async Task All_records_are_read_in_the_order_of_partitions_and_offsets()
    {
        await using ChronikBroker broker = await ChronikBroker.StartAsync();
        await broker.CreateTopicAsync("orders", partitions: 3);
        Assert.Empty(await broker.ReadAsync("orders"));
        string large = new('x', 600_000); // Two of these do not fit into one fetch.
        foreach (int partition in (int[])[2, 0, 2, 0]) await broker.ProduceAsync("orders", null, large, partition);

        IReadOnlyList<BrokerRecord> records = await broker.ReadAsync("orders", atLeast: 1);

        Assert.Equal([(0, 0L), (0, 1L), (2, 0L), (2, 1L)], records.Select(record => (record.Partition, record.Offset)));
    }

    [Fact]
    public async Task A_read_waits_for_its_topic_and_shows_keys_values_and_headers()
    {
        await using ChronikBroker broker = await ChronikBroker.StartAsync();
        await using ChronikClient client = new(broker.BootstrapServers);
        Task<IReadOnlyList<BrokerRecord>> read = broker.ReadAsync("orders", atLeast: 3, Eventually.Timeout);
        await broker.CreateTopicAsync("orders");
        await client.SendAsync("orders", "thé", new() { Key = "a-1", Headers = { ["shop"] = "north" } });
        await client.SendAsync<string>("orders", null, new() { Key = "a-1" });
        await client.SendAsync<byte[]>("orders", [0xFF]);

        IReadOnlyList<BrokerRecord> records = await read;

        Assert.Equal(("a-1", "thé", "north"), (records[0].Key, records[0].Value, records[0].Headers["shop"]));
        Assert.Null(records[1].Value);
        Assert.Null(records[2].Key);
        Assert.Equal([0xFF], records[2].ValueBytes);
    }

    [Fact]
    public async Task Records_of_open_and_aborted_transactions_are_left_out()
    {
        await using ChronikBroker broker = await ChronikBroker.StartAsync();
        await broker.CreateTopicAsync("orders");
        ProducerConfig config = new() { BootstrapServers = broker.BootstrapServers, TransactionalId = "shop" };
        using IProducer<Null, string> producer = new ProducerBuilder<Null, string>(config).Build();
        producer.InitTransactions(Eventually.Timeout);
        producer.BeginTransaction();
        await producer.ProduceAsync("orders", new() { Value = "aborted" });
        Assert.Empty(await broker.ReadAsync("orders"));

        producer.AbortTransaction();
        await broker.ProduceAsync("orders", null, "tea");
        Assert.Equal("tea", Assert.Single(await broker.ReadAsync("orders", atLeast: 1)).Value);
    }

    [Fact]
    public async Task A_failed_read_says_what_is_missing()
    {
        await using ChronikBroker broker = await ChronikBroker.StartAsync();
        await broker.CreateTopicAsync("orders");
        await broker.ProduceAsync("orders", null, "tea");

        Assert.Equal("There is no topic oders.", await MessageOfAsync<InvalidOperationException>(broker.ReadAsync("oders")));
        TimeSpan moment = TimeSpan.FromMilliseconds(100);
        Assert.Equal(
            "After 0.1 s, there is still no topic oders.", await MessageOfAsync<TimeoutException>(broker.ReadAsync("oders", 1, moment)));
        await Eventually.GetAsync( // On a busy machine, the time may end before the first fetch.
            () => MessageOfAsync<TimeoutException>(broker.ReadAsync("orders", 2, moment)),
            message => message == "After 0.1 s, only 1 of 2 records were read from orders.");
    }

    [Fact]
    public async Task Disposing_of_the_broker_ends_a_waiting_read()
    {
        await using ChronikBroker broker = await ChronikBroker.StartAsync();
        await broker.CreateTopicAsync("orders");
        Task read = broker.ReadAsync("orders", atLeast: 1);
        await Eventually.TrueAsync(() => broker.Requests.Any(request => request.Api == "ListOffsets"));
        await broker.DisposeAsync();
        await Assert.ThrowsAsync<ObjectDisposedException>(() => read);
    }

    [Theory]
    [InlineData("share.auto.ofset.reset", "earliest")]
    [InlineData("share.retry.backoff.ms", "soon")]
    public async Task A_wrong_setting_is_refused_with_its_name(string key, string value)
    {
        await using ChronikBroker broker = await ChronikBroker.StartAsync();
        Assert.Contains(key, await MessageOfAsync<InvalidOperationException>(broker.ConfigureGroupAsync("packers", (key, value))));
    }

    [Fact]
    public async Task A_secured_broker_asks_the_test_for_no_login()
    {
        await using ChronikBroker broker = await ChronikBroker.StartAsync(Secure);
        await broker.CreateTopicAsync("orders");
        await broker.ProduceAsync("orders", null, "tea");
        await broker.ConfigureGroupAsync("packers", ("share.auto.offset.reset", "earliest"));

        Assert.Equal("tea", Assert.Single(await broker.ReadAsync("orders")).Value);
        Assert.Equal("tea", await FirstJobAsync(broker.BootstrapServers, broker.CaPem));
    }

    [Fact]
    [Trait("Tier", "2")]
    public async Task A_secured_cluster_is_read_and_configured_after_the_loss_of_a_node()
    {
        await using ChronikCluster cluster = await ChronikCluster.StartAsync(3, Secure);
        await cluster.CreateTopicAsync("orders", partitions: 3);
        Task<IReadOnlyList<BrokerRecord>> read = cluster.ReadAsync("orders", atLeast: 4, Eventually.Timeout);
        for (int partition = 0; partition < 3; partition++) await cluster.ProduceAsync("orders", null, "tea", partition);
        await cluster.LoseNodeAsync(1);
        await cluster.ConfigureGroupAsync("packers", ("share.auto.offset.reset", "earliest"));
        Assert.Equal(3, (await cluster.ReadAsync("orders")).Count);
        await cluster.ProduceAsync("orders", null, "tea");

        Assert.Equal([0, 0, 1, 2], (await read).Select(record => record.Partition));
        await cluster.BringBackAsync(1);
        Assert.Equal("tea", await FirstJobAsync(cluster.BootstrapServers, cluster.CaPem));
    }

    [Fact]
    [Trait("Tier", "2")]
    public async Task Changes_that_are_on_their_way_to_a_lost_controller_are_repeated()
    {
        await using ChronikCluster cluster = await ChronikCluster.StartAsync(3);
        await cluster.LoseNodeAsync(1); // Node 1 takes the calls, so another one must be the controller.
        await cluster.CreateTopicAsync("older");
        await cluster.BringBackAsync(1);
        using IAdminClient admin = new AdminClientBuilder(new AdminClientConfig { BootstrapServers = cluster.BootstrapServers }).Build();
        int controller = (await admin.DescribeClusterAsync()).Controller.Id;
        foreach (int other in Enumerable.Range(1, 3).Except([controller])) cluster.CutLink(controller, other);

        Task<string> refusal = MessageOfAsync<InvalidOperationException>(cluster.CreateTopicAsync("older"));
        await Task.WhenAll(
            cluster.CreateTopicAsync("orders"), cluster.ConfigureGroupAsync("packers", ("share.auto.offset.reset", "earliest")));

        Assert.Equal(0, await cluster.ProduceAsync("orders", null, "tea"));
        Assert.Contains("TopicAlreadyExists", await refusal);
    }

    private static void Secure(ChronikBrokerOptions options)
    {
        options.Tls = true;
        options.Users["admin"] = "secret";
        options.SuperUsers.Add("admin");
    }

    private static async Task<string> MessageOfAsync<TException>(Task call)
        where TException : Exception => (await Assert.ThrowsAsync<TException>(() => call)).Message;

    // This worker leaves its group's settings alone, so it gets an older record only if the test's setting applies.
    private static async Task<string?> FirstJobAsync(string servers, string caPem)
    {
        await using ChronikClient client = new($"{servers};Tls=true;User=admin;Password=secret", options => options.CaPem = caPem);
        using CancellationTokenSource stop = new(Eventually.Timeout);
        string? first = null;
        await client.ProcessAsync<string>("orders", "packers", HandleAsync, new() { ConfigureGroup = false }, stop.Token);
        return first;

        Task HandleAsync(Job<string> job, CancellationToken cancel)
        {
            first ??= job.Value;
            return stop.CancelAsync();
        }
    }
}
