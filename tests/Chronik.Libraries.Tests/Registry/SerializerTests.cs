using Avro;
using Avro.Generic;
using Chronik.Cli.Tests;
using Confluent.Kafka;
using Confluent.SchemaRegistry;
using Confluent.SchemaRegistry.Serdes;

namespace Chronik.Registry.Tests;

/// <summary>Confluent's client and serializers, unchanged, against topics that check every byte.</summary>
public sealed class SerializerTests(BrokerFixture chronik) : IClassFixture<BrokerFixture>, IDisposable
{
    private const string Item = """{"name":"item","type":"string"}""";

    private readonly CachedSchemaRegistryClient _writers = new(new SchemaRegistryConfig { Url = chronik.Broker.SchemaRegistryUrl });
    private readonly CachedSchemaRegistryClient _readers = new(new SchemaRegistryConfig { Url = chronik.Broker.SchemaRegistryUrl });

    public void Dispose()
    {
        _writers.Dispose();
        _readers.Dispose();
    }

    [Theory]
    [InlineData(SchemaIdSerializerStrategy.Prefix)]
    [InlineData(SchemaIdSerializerStrategy.Header)]
    public async Task Avro_is_written_read_and_shown(SchemaIdSerializerStrategy strategy)
    {
        string topic = $"avro-{strategy}";
        AvroSerializer<GenericRecord> serializer = new(_writers, new AvroSerializerConfig { SchemaIdStrategy = strategy });
        GenericRecord read = await RoundTripAsync(topic, OrderOf(Item), serializer, new AvroDeserializer<GenericRecord>(_readers));
        Assert.Equal("grüner Tee", read["item"]);
        Assert.Equal("{\"item\": \"grüner Tee\"}\n", await chronik.OutputAsync($"consume {topic} --value-format json"));
    }

    [Fact]
    public async Task JSON_is_written_and_read()
    {
        Parcel sent = new() { Town = "Köln", Grams = 250 };
        Parcel read = await RoundTripAsync("json", sent, new JsonSerializer<Parcel>(_writers), new JsonDeserializer<Parcel>(_readers));
        Assert.Equal(sent, read);
    }

    [Fact]
    public async Task An_incompatible_schema_is_refused_with_its_field_and_advice()
    {
        AvroSerializer<GenericRecord> serializer = new(_writers);
        SerializationContext context = new(MessageComponentType.Value, "evolving", []);
        await serializer.SerializeAsync(OrderOf(Item), context);
        SchemaRegistryException refusal = await Assert.ThrowsAsync<SchemaRegistryException>(
            () => serializer.SerializeAsync(OrderOf(Item + """,{"name":"amount","type":"int"}"""), context));
        Assert.Equal(409, refusal.ErrorCode);
        Assert.Matches("amount.*default", refusal.Message);
    }

    private static GenericRecord OrderOf(string fields)
    {
        GenericRecord order = new((RecordSchema)Avro.Schema.Parse($$"""{"type":"record","name":"Order","fields":[{{fields}}]}"""));
        order.Add("item", "grüner Tee");
        return order;
    }

    private async Task<T> RoundTripAsync<T>(string topic, T value, IAsyncSerializer<T> serializer, IAsyncDeserializer<T> deserializer)
    {
        await chronik.Broker.CreateTopicAsync(
            topic, 1, ("confluent.value.schema.validation", "true"), ("chronik.schema.validation", "payload"));
        string servers = chronik.Broker.BootstrapServers;
        ProducerConfig config = new() { BootstrapServers = servers, CompressionType = CompressionType.Lz4 };
        using IProducer<Null, T> producer = new ProducerBuilder<Null, T>(config).SetValueSerializer(serializer).Build();
        await producer.ProduceAsync(topic, new() { Value = value });

        using IConsumer<Null, byte[]> consumer =
            new ConsumerBuilder<Null, byte[]>(new ConsumerConfig { BootstrapServers = servers, GroupId = topic }).Build();
        consumer.Assign(new TopicPartitionOffset(topic, 0, Offset.Beginning));
        Message<Null, byte[]> record = consumer.Consume(Eventually.Timeout).Message;
        return await deserializer.DeserializeAsync(record.Value, isNull: false, new(MessageComponentType.Value, topic, record.Headers));
    }

    public sealed record Parcel
    {
        public string? Town { get; init; }

        public int Grams { get; init; }
    }
}
