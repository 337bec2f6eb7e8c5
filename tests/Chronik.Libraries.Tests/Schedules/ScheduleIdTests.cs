using System.Text;
using System.Text.Json;
using Chronik.Cli.Tests;
using Confluent.Kafka;

namespace Chronik.Schedules.Tests;

/// <summary>An id holds in all partitions of a schedule, whichever one a client chooses.</summary>
public sealed class ScheduleIdTests(BrokerFixture chronik) : IClassFixture<BrokerFixture>, IDisposable
{
    private readonly IProducer<string?, string> _producer = NewProducer(chronik, transactionalId: null);

    public void Dispose() => _producer.Dispose();

    [Theory]
    [InlineData("cancelled", "anna", "cancel", "")]
    [InlineData("keyless", null, "cancel", "")]
    [InlineData("replaced", "anna", "id", "2")]
    [InlineData("other-key", "ben", "id", "0 2")]
    public async Task A_write_to_an_added_partition_finds_the_record(string topic, string? key, string header, string waiting)
    {
        await CreateAsync(topic, "-p 1");
        await chronik.OutputAsync($"produce {topic} -k anna -H chronik.schedule.id=x", "old");
        await chronik.OutputAsync($"topic partitions {topic} 3");
        await WriteAsync(_producer, topic, 2, key, header);
        await WaitsInAsync(topic, waiting);
    }

    [Fact]
    public async Task With_the_scope_of_a_partition_each_has_its_own_ids()
    {
        await CreateAsync("scoped", "-p 2 -c schedule.id.scope=partition");
        await WriteAsync(_producer, "scoped", 0, null, "id");
        await WriteAsync(_producer, "scoped", 1, null, "id");
        await WaitsInAsync("scoped", "0 1");
    }

    [Fact]
    public async Task The_command_for_one_partition_keeps_the_record_of_another_key()
    {
        await CreateAsync("one", "-p 2");
        await WriteAsync(_producer, "one", 0, "anna", "id");
        await WriteAsync(_producer, "one", 1, "ben", "id");
        await chronik.OutputAsync("schedule cancel one --id x -p 0");
        await WaitsInAsync("one", "1");
    }

    [Fact]
    public async Task Of_writes_at_the_same_time_exactly_one_waits()
    {
        await CreateAsync("race", "-p 4");
        await Task.WhenAll(Enumerable.Range(0, 200).Select(n => WriteAsync(_producer, "race", n % 4, null, "id", id: $"{n / 4}")));
        JsonElement[] rows = await Eventually.GetAsync(() => RowsAsync("race"), rows => rows.Length <= 50);
        Assert.Equal(50, rows.DistinctBy(row => row.GetProperty("id").GetString()).Count());
    }

    [Fact]
    [Trait("Tier", "2")]
    public async Task A_transaction_is_refused_only_if_its_id_waits_in_another_partition()
    {
        await CreateAsync("atomic", "-p 2");
        using IProducer<string?, string> atomic = NewProducer(chronik, "atomic");
        atomic.InitTransactions(TimeSpan.FromSeconds(30));
        atomic.BeginTransaction();
        await WriteAsync(atomic, "atomic", 0, null, "id");
        await WriteAsync(atomic, "atomic", 1, null, "id", id: "y");
        await WriteAsync(_producer, "atomic", 0, null, "cancel", id: "y");
        atomic.CommitTransaction();
        await WaitsInAsync("atomic", "0");

        atomic.BeginTransaction();
        KafkaException refusal = await Assert.ThrowsAnyAsync<KafkaException>(() => WriteAsync(atomic, "atomic", 1, null, "cancel"));
        Assert.Equal(ErrorCode.InvalidRecord, refusal.Error.Code);
    }

    private static IProducer<string?, string> NewProducer(BrokerFixture chronik, string? transactionalId) =>
        new ProducerBuilder<string?, string>(
            new ProducerConfig { BootstrapServers = chronik.Broker.BootstrapServers, TransactionalId = transactionalId }).Build();

    private static async Task WriteAsync(
        IProducer<string?, string> producer, string topic, int partition, string? key, string header, string id = "x")
    {
        Headers headers = [new Header($"chronik.schedule.{header}", Encoding.UTF8.GetBytes(id))];
        await producer.ProduceAsync(new TopicPartition(topic, partition), new() { Key = key, Value = "new", Headers = headers });
    }

    private Task<string> CreateAsync(string topic, string options) =>
        chronik.OutputAsync($"topic create {topic} {options} -c schedule.target=mail -c schedule.delay.ms=1h");

    private async Task<JsonElement[]> RowsAsync(string topic) =>
        [.. JsonElement.Parse(await chronik.OutputAsync($"schedule list {topic} -n 500 --json")).GetProperty("rows").EnumerateArray()];

    private async Task WaitsInAsync(string topic, string partitions)
    {
        Assert.Equal(partitions, await Eventually.GetAsync(ListAsync, found => found == partitions));

        async Task<string> ListAsync() =>
            string.Join(' ', (await RowsAsync(topic)).Select(row => row.GetProperty("record").GetProperty("partition").GetInt32()).Order());
    }
}
