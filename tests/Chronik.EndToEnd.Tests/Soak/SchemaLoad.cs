using System.Buffers.Binary;
using System.Net;
using System.Text.Json;
using Chronik.EndToEnd.Tests.Clusters.Processes;
using Confluent.Kafka;

namespace Chronik.EndToEnd.Tests.Soak;

/// <summary>Registers schemas at any node. Each must keep an id of its own, and a topic must take only records that fit one.</summary>
internal sealed class SchemaLoad(TestCluster cluster) : FeatureLoad(cluster)
{
    private const string Topic = "typed";
    private const byte AvroOne = 2;
    private const byte AvroUnfinishedNumber = 0x80;

    private readonly List<int> _ids = [];
    private IProducer<string, byte[]> _producer = null!;

    protected override TimeSpan Pause => TimeSpan.FromSeconds(1);

    protected override Task PrepareAsync()
    {
        _producer = NewProducer<byte[]>();
        return Cluster.Client.CreateTopicAsync(
            Topic, 1, 3, ("confluent.value.schema.validation", "true"), ("chronik.schema.validation", "payload"));
    }

    protected override async Task<bool> StepAsync()
    {
        int id = await RegisterAsync(_ids.Count);
        Assert.DoesNotContain(id, _ids);
        _ids.Add(id);
        await WriteAsync(Value(id, AvroOne));
        KafkaException refusal = await Assert.ThrowsAnyAsync<KafkaException>(() => WriteAsync(Value(id, AvroUnfinishedNumber)));
        Assert.Equal(ErrorCode.InvalidRecord, refusal.Error.Code);
        return true;
    }

    protected override async Task<string> CheckAsync()
    {
        foreach ((int number, int id) in _ids.Index()) Assert.Equal(id, await Eventually.SucceedsAsync(() => RegisterAsync(number)));
        List<ConsumeResult<string, byte[]>> stored = await TopicTail.ReadAllAsync(Cluster.Brokers, Topic);
        Assert.Equal(_ids.Select(id => Value(id, AvroOne)), stored.Select(record => record.Message.Value));
        return $"{_ids.Count} schemas";
    }

    private static byte[] Value(int id, byte payload)
    {
        byte[] value = [0, 0, 0, 0, 0, payload];
        BinaryPrimitives.WriteInt32BigEndian(value.AsSpan(1), id);
        return value;
    }

    private async Task WriteAsync(byte[] value) => await _producer.ProduceAsync(Topic, new() { Value = value }, Abandoned);

    private async Task<int> RegisterAsync(int number)
    {
        string schema = $$"""{"type":"record","name":"Order","fields":[{"name":"f{{number}}","type":"int","default":0}]}""";
        NodeProcess node = Cluster.AnyNode();
        using HttpClient http = node.NewHttpClient();
        try
        {
            Uri address = new($"http://{node.RegistryAddress}/subjects/{Topic}-value/versions");
            using HttpResponseMessage answer = await http.PostAsJsonAsync(address, new { schema });
            string body = await answer.Content.ReadAsStringAsync();
            if (answer.StatusCode >= HttpStatusCode.InternalServerError) throw new RetryException(body);
            Assert.True(answer.IsSuccessStatusCode, body);
            return JsonElement.Parse(body).GetProperty("id").GetInt32();
        }
        catch (Exception failure) when (failure is HttpRequestException or TaskCanceledException)
        {
            throw new RetryException("the registry does not answer", failure);
        }
    }
}
