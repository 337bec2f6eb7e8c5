using Chronik.Protocol.Messages;
using Confluent.Kafka;

namespace Chronik.Cli.Tests;

public sealed class ImportSwitchTests(ImportFixture import) : IClassFixture<ImportFixture>
{
    [Theory]
    [InlineData("plain", null, "Produce")]
    [InlineData("ledger", "clerk", "AddPartitionsToTxn")]
    public async Task A_producer_waits_here_until_the_topic_is_finished(string topic, string? transactionalId, string refusedApi)
    {
        await CreateAsync(topic, "a\nb");
        await import.CopyAsync(topic);
        using IProducer<Null, string> producer = Producer(import.Target, clientId: topic, transactionalId);
        Task<DeliveryResult<Null, string>> written = producer.ProduceAsync(topic, new() { Value = "c" });
        await Eventually.TrueAsync(() => import.Target.Broker.Requests.Count(one => one.Api == refusedApi && one.ClientId == topic) > 1);
        Assert.False(written.IsCompleted);

        Assert.Matches($@"acl deny '\*' --operation Write --topic {topic} -b", await import.OutputAsync($"finish {topic} --quiet-for 0s"));

        Assert.Equal(2, (await written).Offset.Value);
        if (transactionalId is not null) producer.CommitTransaction(Eventually.Timeout);
        Assert.Matches($"^{topic}\tfinished", await import.OutputAsync($"status {topic}"));
        await import.Source.OutputAsync($"produce {topic}", "late");
        await import.RefusedAsync($"status {topic}", "the source's record at offset 2 is not here");
    }

    [Fact]
    public async Task Finish_names_an_open_transaction_and_the_copy_has_only_committed_records()
    {
        await CreateAsync("sales", "first");
        using IProducer<Null, string> producer = Producer(import.Source, clientId: "shop", "till");
        await producer.ProduceAsync("sales", new() { Value = "committed" });
        producer.CommitTransaction(Eventually.Timeout);
        await import.CopyAsync("sales");
        producer.BeginTransaction();
        await producer.ProduceAsync("sales", new() { Value = "aborted" });
        await using RunningImport running = import.Start("sales");
        await import.RefusedAsync("finish sales", @"open transaction of producer \d+ with the transactional.id till, from offset 3");
        Assert.Matches("sales-0: 1 offset cannot be copied until an open transaction ends", (await import.RunAsync("status sales")).Errors);

        producer.AbortTransaction(Eventually.Timeout);
        await import.CaughtUpAsync("sales");
        await import.OutputAsync("finish sales --quiet-for 0s");

        await import.AssertEqualAsync("sales", records: 2);
        Assert.Matches("\t0\t5\n", await import.Target.OutputAsync("topic describe sales"));
    }

    [Fact]
    public async Task Finish_refuses_a_source_that_grows_or_is_not_copied()
    {
        await CreateAsync("busy", "a");
        await import.CopyAsync("busy");
        await import.Source.OutputAsync("produce busy", "b");
        Task refused = import.RefusedAsync("finish busy", "the source still grows");
        while (!refused.IsCompleted) await import.Source.OutputAsync("produce busy", "c");
        await refused;
        await Eventually.TrueAsync(async () =>
            (await import.Target.RunAsync($"import finish busy --timeout 1 --from {import.Source.Broker.BootstrapServers}"))
            .Errors.Contains("does not advance", StringComparison.Ordinal));
        Assert.Matches("^busy\timporting", await import.OutputAsync("status busy"));
    }

    [Fact]
    public async Task A_group_brings_its_offset_and_its_metadata_and_replaces_none()
    {
        await CreateAsync("orders", "a\nb\nc");
        OffsetCommitRequest commit = new() { GroupId = "billing", Topics = [new() { Name = "orders" }] };
        commit.Topics[0].Partitions.Add(new() { CommittedOffset = 1, CommittedLeaderEpoch = 1, CommittedMetadata = "note" });
        await ImportFixture.UseAsync(
            import.Source, cluster => cluster.AskCoordinatorAsync("billing", commit, 7, one => one.Topics[0].Partitions[0].ErrorCode));
        await import.Source.OutputAsync("consume orders --group idle");
        await import.RefusedAsync("group billing", "no offsets in an imported topic");
        await import.CopyAsync("orders");

        Assert.Equal("orders\t0\t1\tcopied\n", await import.OutputAsync("group billing"));

        OffsetFetchResponse here = await ImportFixture.UseAsync(import.Target, cluster =>
            cluster.AskCoordinatorAsync("billing", new OffsetFetchRequest { GroupId = "billing", Topics = null }, 7, one => one.ErrorCode));
        Assert.True(here.Topics[0].Partitions is [{ CommittedOffset: 1, CommittedLeaderEpoch: -1, Metadata: "note" }]);
        Assert.Matches("billing\tunknown\tmoved\torders\nidle\tstopped\tnot moved", await import.OutputAsync("status orders"));
        await import.Target.OutputAsync("group reset billing --to 2 --execute");
        Assert.Equal("orders\t0\t1\tkeeps 2\n", await import.OutputAsync("group billing"));
        await import.Source.OutputAsync("group reset billing --to 3 --execute");
        await import.RefusedAsync("group billing", "its offset is 2 here, and 3 at the source");
        await import.OutputAsync("finish orders --quiet-for 0s");
        Assert.Matches("billing\tunknown\tnot moved\torders\nidle\tstopped\tmoved", await import.OutputAsync("status orders"));
    }

    [Fact]
    public async Task A_streams_application_is_awaited_until_its_session_ends_and_its_own_topics_are_named()
    {
        foreach (string topic in (string[])["shop-in", "shop-counts-changelog"]) await CreateAsync(topic, "a");
        await using RunningImport running = import.Start("shop-in shop-counts-changelog");
        foreach (string topic in (string[])["shop-in", "shop-counts-changelog"]) await import.CaughtUpAsync(topic);
        ConsumerConfig config = new()
        {
            BootstrapServers = import.Source.Broker.BootstrapServers,
            GroupId = "shop",
            ClientId = "shop-1-StreamThread-1-consumer",
            AutoOffsetReset = AutoOffsetReset.Earliest,
            EnableAutoCommit = false,
        };
        using IConsumer<Ignore, Ignore> thread = new ConsumerBuilder<Ignore, Ignore>(config).Build();
        thread.Subscribe("shop-in");
        thread.Commit(thread.Consume(Eventually.Timeout));

        await using RunningImport moving = import.Start("shop", verb: "group");
        await moving.SaysAsync("a closed Kafka Streams application stays in its group");
        thread.Close();

        Answer answer = await moving.EndAsync();
        Assert.Equal((0, "shop-in\t0\t1\tcopied\n"), (answer.Code, answer.Output));
        Assert.EndsWith("chronik import finish shop-counts-changelog", answer.Errors.TrimEnd(), StringComparison.Ordinal);
    }

    private static IProducer<Null, string> Producer(BrokerFixture broker, string clientId, string? transactionalId)
    {
        ProducerConfig config = new() { BootstrapServers = broker.Broker.BootstrapServers, ClientId = clientId, EnableIdempotence = true };
        if (transactionalId is null) return new ProducerBuilder<Null, string>(config).Build();
        config.TransactionalId = transactionalId;
        config.TransactionTimeoutMs = 900_000;
        IProducer<Null, string> producer = new ProducerBuilder<Null, string>(config).Build();
        producer.InitTransactions(Eventually.Timeout);
        producer.BeginTransaction();
        return producer;
    }

    private async Task CreateAsync(string topic, string lines)
    {
        await import.Source.OutputAsync($"topic create {topic} -p 1");
        await import.Source.OutputAsync($"produce {topic}", lines);
    }
}
