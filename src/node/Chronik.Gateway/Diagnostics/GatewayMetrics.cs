using System.Diagnostics;
using System.Diagnostics.Metrics;
using Chronik.Broker.Partitions;
using Chronik.Gateway.Access;
using Chronik.Gateway.Clients;
using Chronik.Metadata;
using Chronik.Model;
using Chronik.Protocol;
using Chronik.Security;

namespace Chronik.Gateway;

/// <summary>The metrics of a node's Kafka ports: requests, bytes, connections, errors and quotas.</summary>
internal sealed class GatewayMetrics : IDisposable
{
    public const string MeterName = "Chronik.Gateway";

    /// <summary>The most clients with series of their own, for each quota. Clients choose their client ids.</summary>
    private const int ClientsMax = 100;

    /// <summary>The order matters: the first two are byte rates, and the last is a percentage of a processor's time.</summary>
    private static readonly (string Key, string Type)[] MeasuredQuotas =
    [
        (QuotaKeys.ProducerByteRate, "Produce"), (QuotaKeys.ConsumerByteRate, "Fetch"), (QuotaKeys.RequestPercentage, "Request"),
    ];

    private readonly Meter _meter;
    private readonly CounterFamily _errors;
    private readonly CounterFamily _throttled;
    private readonly Histogram<double> _latency;
    private readonly KeyValuePair<string, object?>[] _apiTags;
    private readonly CounterSeries[] _followerReads; // By policy.
    private readonly CounterFamily _forwarded;
    private readonly long[] _requests; // By API.
    private readonly PartitionResults _produced = new(ApiKey.Produce);
    private readonly PartitionResults _fetched = new(ApiKey.Fetch);
    private long _bytesIn;
    private long _bytesOut;
    private long _connections;

    public GatewayMetrics(NodeMeters node)
    {
        _meter = node.Create(MeterName);
        _requests = new long[ApiCatalog.All.Max(api => (int)api.Key) + 1];
        _apiTags = new KeyValuePair<string, object?>[_requests.Length];
        foreach (ApiInfo api in ApiCatalog.All) _apiTags[(int)api.Key] = new KeyValuePair<string, object?>("api", api.Name);
        _meter.CreateObservableCounter("chronik.gateway.requests", RequestsByApi, "{request}", "Requests answered, by API.");
        _meter.CreateObservableCounter(
            "chronik.gateway.partition.results", () => _produced.Measure().Concat(_fetched.Measure()), "{partition}",
            "Partitions in responses to Produce and Fetch, by API and error code. The error None means success.");
        _errors = new CounterFamily(
            _meter, "chronik.gateway.errors", "{error}",
            "Client errors by reason: handler (a request failed), closed (the broker closed a connection), framing (not Kafka's protocol), "
            + "connections (above the connection limit).", "reason");

        // Of creates a series, so that it is reported as 0 before its first event. The loops below do the same.
        foreach (string reason in (string[])["handler", "closed", "framing", "connections"]) _errors.Of(reason);
        _throttled = new CounterFamily(
            _meter, "chronik.gateway.throttled", "{pause}",
            "Times that the broker made a connection wait, by reason: in-flight (too many unanswered requests on it), "
            + "memory (the memory for requests or answers is full), quota (the client is above a quota).", "reason");
        foreach (string reason in (string[])["in-flight", "memory", "quota"]) _throttled.Of(reason);
        _meter.CreateObservableCounter("chronik.gateway.received", () => BytesReceived, "By", "Bytes received from clients.");
        _meter.CreateObservableCounter("chronik.gateway.sent", () => BytesSent, "By", "Bytes sent to clients.");
        _latency = _meter.CreateDurationHistogram(
            "chronik.gateway.latency", "Seconds from the last byte of a request to the last byte of its response, by API.");
        CounterFamily reads = new(
            _meter, "chronik.follower.reads", "{read}", "Partitions that a follower answered in Fetch responses, by read policy.",
            "policy");
        _followerReads = [.. Enum.GetNames<FollowerReadPolicy>().Select(policy => reads.Of(policy.ToLowerInvariant()))];
        _forwarded = new CounterFamily(
            _meter, "chronik.gateway.forwarded", "{request}", "Requests, or parts of them, forwarded to the partition leader, by API.",
            "api");
        foreach (ApiKey api in (ApiKey[])[ApiKey.Produce, ApiKey.Fetch]) _forwarded.Of(api.ToString());
        _meter.CreateObservableUpDownCounter("chronik.gateway.connections", () => Connections, "{connection}", "Open client connections.");
        _meter.CreateObservableGauge(
            "chronik.client.byte.rate", () => MeasureClients(MeasuredQuotas[..2], usage => usage.Rate), "By/s",
            "Bytes that a client with a quota produces or fetches (type Produce or Fetch), Kafka's byte-rate. "
            + $"For the {ClientsMax} busiest clients of each type.");
        _meter.CreateObservableGauge(
            "chronik.client.request.time", () => MeasureClients(MeasuredQuotas[2..], usage => usage.Rate / 100), "s",
            "Seconds of a processor's time that the requests of a client with a quota take per second, Kafka's request-time. "
            + $"For the {ClientsMax} busiest clients.");
        _meter.CreateObservableGauge(
            "chronik.client.throttle.time", () => MeasureClients(MeasuredQuotas, usage => usage.PauseMs / 1000), "s",
            "Seconds that a client above its quota was told to pause, on average, Kafka's throttle-time. The type is that of the quota.");
    }

    public long Connections => Volatile.Read(ref _connections);

    /// <summary>Since the start.</summary>
    public long BytesReceived => Volatile.Read(ref _bytesIn);

    /// <summary>Since the start.</summary>
    public long BytesSent => Volatile.Read(ref _bytesOut);

    /// <summary>Answered since the start.</summary>
    public long Requests => _requests.Sum();

    /// <summary>Partitions with an error in answers to Produce and Fetch, since the start.</summary>
    public long PartitionErrors => _produced.Errors + _fetched.Errors;

    /// <summary>How long Produce requests took.</summary>
    public DurationCounts ProduceTimes { get; } = new();

    public void Dispose() => _meter.Dispose();

    internal ClientNotes Notes { get; } = new();

    /// <summary>Knows what clients use of their quotas; null until the node is ready.</summary>
    internal QuotaManager? Clients { get; set; }

    /// <summary>What each client does, with or without a quota. It has no metrics, because clients choose their names.</summary>
    internal ClientTable ClientTable { get; } = new(TimeProvider.System);

    internal long ConnectionOpened() => Interlocked.Increment(ref _connections);

    internal void ConnectionClosed() => Interlocked.Decrement(ref _connections);

    internal void BytesIn(long bytes)
    {
        Interlocked.Add(ref _bytesIn, bytes);
    }

    internal void CountAnswer(ApiKey api, long receivedAt, int bytes)
    {
        TimeSpan taken = Stopwatch.GetElapsedTime(receivedAt);
        Interlocked.Increment(ref _requests[(int)api]);
        Interlocked.Add(ref _bytesOut, bytes);
        if (api == ApiKey.Produce) ProduceTimes.Add(taken);
        _latency.Record(taken.TotalSeconds, _apiTags[(int)api]);
    }

    internal void FollowerRead(FollowerReadPolicy policy) => _followerReads[(int)policy].Add();

    internal void CountForwarded(ApiKey api) => _forwarded.Of(api.ToString()).Add();

    internal void CountProduceResult(short error) => _produced.Add(error);

    internal void CountFetchResult(short error) => _fetched.Add(error);

    internal void CountThrottle(string reason) => _throttled.Of(reason).Add();

    internal void CountError(string reason) => _errors.Of(reason).Add();

    private IEnumerable<Measurement<double>> MeasureClients((string Key, string Type)[] quotas, Func<ClientUsage, double> value) =>
        from quota in quotas
        from usage in Clients?.Busiest(quota.Key, ClientsMax) ?? []
        select new Measurement<double>(
            value(usage), new("type", quota.Type), new("user", usage.Clients.User ?? ""), new("client_id", usage.Clients.ClientId ?? ""));

    private IEnumerable<Measurement<long>> RequestsByApi()
    {
        // Produce and Fetch are listed from the start. The other APIs, about 70, are listed once used: most never are,
        // and would clutter charts.
        for (int api = 0; api < _requests.Length; api++)
        {
            long count = Volatile.Read(ref _requests[api]);
            bool isAlwaysListed = api is (int)ApiKey.Produce or (int)ApiKey.Fetch;
            if (count > 0 || isAlwaysListed) yield return new Measurement<long>(count, _apiTags[api]);
        }
    }

    /// <summary>Counts partitions by error code; one atomic add each.</summary>
    private sealed class PartitionResults(ApiKey api)
    {
        private const int LowestErrorCode = (int)KafkaError.UnknownServerError;

        private readonly long[] _counts = new long[256]; // By error code, shifted so that the lowest code, -1, has index 0.

        public long Errors => _counts.Sum() - Volatile.Read(ref _counts[(int)KafkaError.None - LowestErrorCode]);

        public void Add(short error) =>
            Interlocked.Increment(ref _counts[Math.Clamp(error - LowestErrorCode, 0, _counts.Length - 1)]);

        public IEnumerable<Measurement<long>> Measure()
        {
            for (int i = 0; i < _counts.Length; i++)
            {
                KafkaError error = (KafkaError)(i + LowestErrorCode);
                long count = Volatile.Read(ref _counts[i]);
                if (count > 0 || error == KafkaError.None)
                    yield return new Measurement<long>(count, new("api", api.ToString()), new("error", error.ToString()));
            }
        }
    }
}
