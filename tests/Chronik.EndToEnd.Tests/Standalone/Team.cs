using System.Buffers.Binary;
using System.Text;
using System.Text.Json;
using Chronik.Client;
using Chronik.Model;
using Chronik.Protocol;
using Chronik.Protocol.Messages;

namespace Chronik.EndToEnd.Tests.Standalone;

/// <summary>A user of a shared broker. The names of its topics begin with its own, and each call shows the broker's exact answer.</summary>
internal sealed class Team(string name, BrokerProcess broker, int loginPort, int registryPort) : IDisposable
{
    public const string Password = "a-test-password";

    private readonly HttpClient _http = new()
    {
        DefaultRequestHeaders = { Authorization = new("Basic", Convert.ToBase64String(Encoding.UTF8.GetBytes($"{name}:{Password}"))) },
    };

    /// <summary>A value in Confluent's format, for the schema in an answer of the registry.</summary>
    public static byte[] WithSchema(string answer, string json)
    {
        Assert.StartsWith("{\"id\"", answer);
        byte[] value = [0, 0, 0, 0, 0, .. Encoding.UTF8.GetBytes(json)];
        BinaryPrimitives.WriteInt32BigEndian(value.AsSpan(1), JsonElement.Parse(answer).GetProperty("id").GetInt32());
        return value;
    }

    /// <param name="settings">Each as KEY=VALUE.</param>
    public async Task CreateAsync(string topic, params string[] settings)
    {
        CreateTopicsRequest.CreatableTopic wanted = new() { Name = $"{name}.{topic}", NumPartitions = 1, ReplicationFactor = 1 };
        foreach (string[] pair in settings.Select(one => one.Split('='))) wanted.Configs.Add(new() { Name = pair[0], Value = pair[1] });
        CreateTopicsResponse answer = await AskAsync(new CreateTopicsRequest { Topics = [wanted] }, 7);
        Assert.Equal((0, null), (answer.Topics[0].ErrorCode, answer.Topics[0].ErrorMessage));
    }

    /// <summary>Returns the refusal; null for none. It retries what clients retry after a start.</summary>
    public async Task<string?> SendAsync(string topic, byte[] batch)
    {
        ProduceRequest request = new() { Acks = -1, TimeoutMs = (int)Eventually.Timeout.TotalMilliseconds };
        request.TopicData.Add(new() { Name = $"{name}.{topic}", PartitionData = [new() { Records = new MemoryRecords(batch) }] });
        ProduceResponse.PartitionProduceResponse answer = await Eventually.GetAsync(
            async () => (await AskAsync(request, 9)).Responses[0].PartitionResponses[0],
            one => (KafkaError)one.ErrorCode is not (KafkaError.NotLeaderOrFollower or KafkaError.NotEnoughReplicas));
        return answer.ErrorCode == 0 ? null : $"{(KafkaError)answer.ErrorCode}: {answer.ErrorMessage}";
    }

    public Task<string> RegisterAsync(string topic, object schema) =>
        CallRegistryAsync(HttpMethod.Post, $"subjects/{name}.{topic}-value/versions", new
        {
            schemaType = "JSON",
            schema = JsonSerializer.Serialize(schema),
        });

    public Task<string> ConfigureAsync(string topic, object config) =>
        CallRegistryAsync(HttpMethod.Put, $"config/{name}.{topic}-value", config);

    /// <summary>Asks the console's API about a topic.</summary>
    public Task<string> GetAsync(string path) => CallAsync(HttpMethod.Get, broker.HttpPort, $"api/v1/topics/{name}.{path}", null);

    public Task<string> MetricsAsync() => CallAsync(HttpMethod.Get, broker.HttpPort, "metrics", null);

    public void Dispose() => _http.Dispose();

    private Task<string> CallRegistryAsync(HttpMethod method, string path, object body) =>
        CallAsync(method, registryPort, path, JsonContent.Create(body));

    private async Task<string> CallAsync(HttpMethod method, int port, string path, HttpContent? body)
    {
        using HttpRequestMessage request = new(method, $"http://127.0.0.1:{port}/{path}") { Content = body };
        using HttpResponseMessage response = await _http.SendAsync(request);
        return await response.Content.ReadAsStringAsync();
    }

    private async Task<T> AskAsync<T>(IRequestMessage<T> request, short version)
        where T : IResponseMessage
    {
        string address = $"127.0.0.1:{loginPort}";
        BrokerSocket socket = new(name) { Login = new("SCRAM-SHA-512", name, Password) };
        (Stream stream, _) = await socket.OpenAsync(address, Eventually.Timeout, CancellationToken.None);
        using ClientConnection connection = new(address, name, stream, stream, Eventually.Timeout, CancellationToken.None);
        return await connection.AskAsync(request, version);
    }
}
