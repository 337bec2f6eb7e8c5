using System.Text.Json;
using Chronik.Cli;
using Chronik.Cli.Tests;
using Chronik.Client;
using Chronik.Schemas;

namespace Chronik.Registry.Tests;

public sealed class ValidationTests(BrokerFixture chronik) : IClassFixture<BrokerFixture>
{
    [Fact]
    public async Task A_topic_refuses_the_whole_batch_and_names_the_record_and_the_cause()
    {
        await chronik.Broker.CreateTopicAsync("checked", 1, ("confluent.value.schema.validation", "true"));
        Assert.Contains("names schema 1, which is not a version", await SendAsync(Value(1, 2)), StringComparison.Ordinal);
        (int own, int foreign) = (await RegisterAsync("checked-value", "int"), await RegisterAsync("other-value", "long"));
        byte[] good = Value(own, 2);
        Assert.Equal("", await SendAsync(good, null, Value(own, 2, 2)));
        Assert.Matches("record 1 of the batch is refused: its value names no schema", await SendAsync(good, "tea"u8.ToArray()));
        Assert.Matches($"record 2 .* schema {foreign}, .* subject checked-value", await SendAsync(good, good, Value(foreign, 2)));

        await chronik.OutputAsync("topic config checked chronik.schema.validation=payload");
        Assert.Matches($"record 1 .* does not fit schema {own}: ", await SendAsync(good, Value(own, 2, 2)));
        Assert.Equal("", await SendAsync(good));
        Assert.Equal("0123", await chronik.OutputAsync("consume checked --format %o"));

        await chronik.OutputAsync("schema delete checked-value");
        await Eventually.GetAsync(() => SendAsync(good), errors => errors.Contains("is not a version", StringComparison.Ordinal));
    }

    [Fact]
    public async Task Keys_are_checked_apart_from_values()
    {
        await chronik.Broker.CreateTopicAsync("keyed", 1, ("confluent.key.schema.validation", "true"));
        await RegisterAsync("keyed-key", "string");
        await chronik.OutputAsync("produce keyed -k anna --key-schema latest", "any value");
        Assert.Matches("its key names no schema", (await chronik.RunAsync("produce keyed -k anna", "any value")).Errors);
    }

    [Fact]
    public async Task The_repetition_of_an_appended_batch_is_not_refused_by_a_new_setting()
    {
        await chronik.Broker.CreateTopicAsync("repeated");
        using SocketDialer dialer = new(chronik.Broker.BootstrapServers, null);
        using KafkaCluster cluster = new(dialer, Eventually.Timeout, CancellationToken.None);
        IdempotentProducer producer = new(cluster, new TopicInfo("repeated", 1), new ProducerOptions { RequestTimeoutMs = 60_000 });
        producer.TryAdd(0, new NewRecord(null, "plain"u8.ToArray(), [], null));
        chronik.Broker.DropNextAnswer("Produce");
        Assert.Equal(BatchOutcome.Retrying, Assert.Single(await producer.SendAsync()).Outcome);
        await chronik.OutputAsync("topic config repeated confluent.value.schema.validation=true");
        Assert.Equal(BatchOutcome.Written, Assert.Single(await producer.SendAsync()).Outcome);
        Assert.Equal("plain\n", await chronik.OutputAsync("consume repeated"));
    }

    [Fact]
    public async Task A_setting_that_would_check_nothing_is_refused()
    {
        Exception refusal = await Assert.ThrowsAsync<InvalidOperationException>(
            () => chronik.Broker.CreateTopicAsync("lax", 1, ("chronik.schema.validation", "payload")));
        Assert.Contains("also set confluent.value.schema.validation=true", refusal.Message, StringComparison.Ordinal);
    }

    private static byte[] Value(int id, params byte[] data) => SchemaPrefix.Write(id, SchemaType.Avro, [], data);

    private async Task<int> RegisterAsync(string subject, string type) => JsonElement.Parse(
        await chronik.OutputAsync($"schema register {subject} - --type avro --json", $"\"{type}\"")).GetProperty("id").GetInt32();

    /// <summary>Sends one batch, and returns the errors.</summary>
    private async Task<string> SendAsync(params byte[]?[] values)
    {
        IEnumerable<object> records = values.Select(bytes => bytes is null ? (object)new { value = bytes } : new { valueBase64 = bytes });
        return (await chronik.RunAsync("produce checked --json", JsonSerializer.Serialize(records))).Errors;
    }
}
