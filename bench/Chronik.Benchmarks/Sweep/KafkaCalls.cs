using System.Collections;
using System.Diagnostics;
using System.Globalization;
using System.Reflection;
using System.Text;
using Chronik.Load;
using Chronik.Protocol;
using Chronik.Protocol.Clients;
using Chronik.Protocol.Messages;
using Chronik.Protocol.RecordBatches;
using Newtonsoft.Json;

namespace Chronik.Benchmarks;

/// <summary>Sends a step <c>API VERSION {FIELDS}</c>. SaslHandshake connects again, and SaslAuthenticate is a whole login.</summary>
internal sealed class KafkaCalls(Target target) : IDisposable
{
    /// <summary>The errors for an unknown topic, a missing leader or coordinator, and a transaction that has not ended yet.</summary>
    private static readonly HashSet<string> Retriable = ["3", "5", "6", "14", "15", "16", "51", "88", "100"];

    private Connection? _connection;

    public Answer Call(string call, Random random)
    {
        string[] words = call.Split(' ', 3);
        if (words[0] == nameof(ApiKey.SaslHandshake)) return Connect();
        if (words[0] == nameof(ApiKey.SaslAuthenticate)) return LogIn();
        if (_connection is null && (Connect().Failure ?? LogIn().Failure) is { } failure) return new Answer(default, failure);

        Type type = typeof(FetchRequest).Assembly.GetType($"{typeof(FetchRequest).Namespace}.{words[0]}Request", throwOnError: true)!;
        JsonSerializerSettings settings =
            new() { MissingMemberHandling = MissingMemberHandling.Error, Converters = [new Payloads(random)] };
        IRequestMessage request = (IRequestMessage)JsonConvert.DeserializeObject(words[2], type, settings)!;
        return Ask(request, short.Parse(words[1], CultureInfo.InvariantCulture), out _);
    }

    public void Dispose() => _connection?.Dispose();

    private static void AddFields(string name, object? value, List<(string Name, string Value)> fields)
    {
        switch (value)
        {
            case null or Records:
                break;
            case ReadOnlyMemory<byte> bytes:
                fields.Add((name, Convert.ToBase64String(bytes.Span)));
                break;
            case string or ValueType:
                fields.Add((name, $"{value}"));
                break;
            case IList items:
                foreach (object item in items) AddFields(name, item, fields);
                break;
            default:
                foreach (PropertyInfo field in value.GetType().GetProperties().Where(one => one.CanWrite))
                    AddFields(field.Name, field.GetValue(value), fields);
                break;
        }
    }

    private Answer Connect()
    {
        _connection?.Dispose();
        _connection = new Connection(Target.Host, int.Parse(target.Values["port"], CultureInfo.InvariantCulture), timeoutMs: 120_000);
        return Ask(new SaslHandshakeRequest { Mechanism = SaslClient.Sha512 }, 1, out _);
    }

    private Answer LogIn()
    {
        SaslClient client = new(new SaslCredentials(SaslClient.Sha512, target.User, target.Password), $"{Guid.NewGuid():N}");
        TimeSpan time = default;
        for (byte[]? token = client.First(); token is not null;)
        {
            Answer answer = Ask(new SaslAuthenticateRequest { AuthBytes = token }, 2, out IResponseMessage response);
            if (answer.Failure is not null) return answer;
            time += answer.Time;
            token = client.Next(((SaslAuthenticateResponse)response).AuthBytes.Span);
        }

        return new Answer(time);
    }

    private Answer Ask(IRequestMessage request, short version, out IResponseMessage response)
    {
        using KafkaWriter writer = new();
        RequestFrame.Write(writer, request, version, 0, "sweep");
        byte[] frame = writer.ToArray();
        long start = Stopwatch.GetTimestamp();
        _connection!.Send(frame);
        ReadOnlySpan<byte> body = _connection.Receive();
        TimeSpan time = Stopwatch.GetElapsedTime(start);

        response = RequestDecoder.ReadResponse(request.ApiKey, version, (byte[])[.. new byte[sizeof(int)], .. body], out _);
        List<(string Name, string Value)> fields = [];
        AddFields("", response, fields);
        string? error = fields.Find(field => field.Name.EndsWith("ErrorCode", StringComparison.Ordinal) && field.Value != "0").Value;
        string? failure = error is null ? null : $"error {error} {fields.Find(field => field.Name == "ErrorMessage").Value}";
        return new Answer(time, failure) { Fields = fields, IsRetriable = error is not null && Retriable.Contains(error) };
    }

    /// <summary>Reads bytes from Base64, and makes records from a <see cref="Batch"/>.</summary>
    private sealed class Payloads(Random random) : JsonConverter
    {
        public override bool CanConvert(Type objectType) => objectType == typeof(Records) || objectType == typeof(ReadOnlyMemory<byte>);

        public override object ReadJson(JsonReader reader, Type objectType, object? existingValue, JsonSerializer serializer) =>
            objectType == typeof(Records) ? serializer.Deserialize<Batch>(reader)!.Build(random)
                : new ReadOnlyMemory<byte>(Convert.FromBase64String((string)reader.Value!));

        public override void WriteJson(JsonWriter writer, object? value, JsonSerializer serializer) => throw new NotSupportedException();
    }

    /// <summary>Orders as JSON, of about 100 bytes each.</summary>
    private sealed class Batch
    {
        private static readonly long Yesterday = DateTimeOffset.UtcNow.AddDays(-1).ToUnixTimeMilliseconds();

        public int Count { get; set; } = 1;

        /// <summary>Each record's key is this text and its number in the batch.</summary>
        public string? Key { get; set; }

        /// <summary>In hundredths of a second since this time yesterday. Null is now.</summary>
        public long? Time { get; set; }

        public Dictionary<string, string> Headers { get; set; } = [];

        public long ProducerId { get; set; } = -1;

        public short ProducerEpoch { get; set; } = -1;

        public bool IsTransactional { get; set; }

        public MemoryRecords Build(Random random)
        {
            RecordBatchBuilder batch = new()
            {
                ProducerId = ProducerId,
                ProducerEpoch = ProducerEpoch,
                BaseSequence = ProducerId < 0 ? -1 : 0,
                IsTransactional = IsTransactional,
            };
            long time = Yesterday + (10 * Time) ?? DateTimeOffset.UtcNow.ToUnixTimeMilliseconds();
            KeyValuePair<string, byte[]?>[] headers = [.. Headers.Select(one => KeyValuePair.Create(one.Key, Bytes(one.Value)))];
            for (int n = 0; n < Count; n++)
            {
                string value =
                    $$"""{"customer":"c{{random.Next(1000)}}","total":{{random.Next(500)}},"note":"{{random.GetHexString(60)}}"}""";
                batch.Add(time, Key is null ? null : Bytes($"{Key}{n}"), Bytes(value), headers);
            }

            return new MemoryRecords(batch.Build());
        }

        private static byte[]? Bytes(string text) => Encoding.UTF8.GetBytes(text);
    }
}
