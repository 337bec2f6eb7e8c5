using System.Net;
using System.Net.Security;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using Chronik.Gateway.Telemetry;
using Chronik.Metadata;
using Chronik.Model;
using Chronik.Protocol;
using Chronik.Protocol.Messages;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.Time.Testing;

namespace Chronik.Gateway.Tests;

/// <summary>Metrics of clients (KIP-714). The errors are those of Kafka 4.3.1.</summary>
public sealed class TelemetryTests
{
    private static readonly byte[] Metrics = [1, 2, 3];

    [Fact]
    public async Task Clients_are_asked_for_metrics_only_when_there_is_a_collector()
    {
        await using GatewayHost without = await GatewayHost.StartAsync();
        Assert.Null(without.Apis.Find((short)ApiKey.GetTelemetrySubscriptions));
        await using FakeCollector collector = await FakeCollector.StartAsync();
        await using GatewayHost host = await StartAsync(collector);
        using KafkaClient client = await host.ConnectAsync();
        ApiVersionsRequest ask = new() { ClientSoftwareName = "test", ClientSoftwareVersion = "1" };
        Assert.Subset(
            (await client.CallAsync(ask, 4)).ApiKeys.Select(api => api.ApiKey).ToHashSet(),
            new HashSet<short> { (short)ApiKey.GetTelemetrySubscriptions, (short)ApiKey.PushTelemetry });
    }

    [Fact]
    public async Task A_client_sends_what_its_subscriptions_name()
    {
        await using FakeCollector collector = await FakeCollector.StartAsync();
        await using GatewayHost host = await StartAsync(collector);
        using KafkaClient client = await host.ConnectAsync();
        GetTelemetrySubscriptionsResponse none = await client.CallAsync(new GetTelemetrySubscriptionsRequest(), 0);
        Assert.NotEqual(Guid.Empty, none.ClientInstanceId);
        Assert.Equal((300_000, 1 << 20, 0), (none.PushIntervalMs, none.TelemetryMaxBytes, none.RequestedMetrics.Count));
        Assert.Equal([1], none.AcceptedCompressionTypes);

        await client.CallAsync(new ApiVersionsRequest { ClientSoftwareName = "librdkafka", ClientSoftwareVersion = "2.15.0" }, 4);
        Subscribe(host, "a", ("metrics", "b,a"), ("interval.ms", "5000"));
        Subscribe(host, "b", ("metrics", "c,a"), ("match", "client_software_name=librd.*,client_source_address=127[.]0[.]0[.]1"));
        Subscribe(host, "c", ("metrics", "*"), ("match", "client_software_name=librd"));
        GetTelemetrySubscriptionsResponse some = await client.CallAsync(new GetTelemetrySubscriptionsRequest(), 0);
        Assert.Equal((5_000, "a b c"), (some.PushIntervalMs, string.Join(' ', some.RequestedMetrics)));
        Assert.NotEqual(none.SubscriptionId, some.SubscriptionId);
        Subscribe(host, "c", ("metrics", "*"));
        Assert.Equal(["*"], (await client.CallAsync(new GetTelemetrySubscriptionsRequest(), 0)).RequestedMetrics);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task The_collector_gets_metrics_as_the_client_sent_them(bool usesGrpc)
    {
        await using FakeCollector collector = await FakeCollector.StartAsync(usesGrpc);
        await using GatewayHost host = await StartAsync(collector, usesGrpc: usesGrpc);
        using KafkaClient client = await host.ConnectAsync();
        GetTelemetrySubscriptionsResponse told = await client.CallAsync(new GetTelemetrySubscriptionsRequest(), 0);
        Assert.Equal(KafkaError.None, await PushAsync(client, told, compression: 1));
        await Eventually.TrueAsync(() => !collector.Got.IsEmpty, "the collector has the metrics");
        (string path, IHeaderDictionary headers, byte[] body) = collector.Got.Single();
        Assert.Equal("secret", headers["key"]);
        Assert.Equal(told.ClientInstanceId.ToString(), headers["kafka-client-instance-id"]);
        if (usesGrpc)
        {
            Assert.Equal("/opentelemetry.proto.collector.metrics.v1.MetricsService/Export", path);
            Assert.Equal(("application/grpc", "gzip"), (headers.ContentType.ToString(), headers["grpc-encoding"].ToString()));
            Assert.Equal([1, 0, 0, 0, 3, .. Metrics], body);
        }
        else
        {
            Assert.Equal("/v1/metrics", path);
            Assert.Equal(("application/x-protobuf", "gzip"), (headers.ContentType.ToString(), headers.ContentEncoding.ToString()));
            Assert.Equal(Metrics, body);
        }
    }

    [Fact]
    public async Task Early_large_and_unknown_metrics_are_refused_as_in_Kafka()
    {
        FakeTimeProvider time = new();
        await using FakeCollector collector = await FakeCollector.StartAsync();
        await using GatewayHost host = await StartAsync(collector, time);
        Subscribe(host, "all", ("metrics", "*"), ("interval.ms", "100"));
        using KafkaClient client = await host.ConnectAsync();
        GetTelemetrySubscriptionsResponse told = await client.CallAsync(new GetTelemetrySubscriptionsRequest(), 0);
        Assert.Equal(KafkaError.None, await PushAsync(client, told));
        Assert.Equal(KafkaError.ThrottlingQuotaExceeded, await PushAsync(client, told));
        time.Advance(TimeSpan.FromMilliseconds(100));
        Assert.Equal(KafkaError.UnknownSubscriptionId, await PushAsync(client, told, subscription: told.SubscriptionId + 1));
        Assert.Equal(KafkaError.None, await AskAsync());
        Assert.Equal(KafkaError.UnsupportedCompressionType, await PushAsync(client, told, compression: 4));
        Assert.Equal(KafkaError.None, await AskAsync());
        Assert.Equal(KafkaError.ThrottlingQuotaExceeded, await AskAsync());
        time.Advance(TimeSpan.FromMilliseconds(100));
        Assert.Equal(KafkaError.TelemetryTooLarge, await PushAsync(client, told, data: new byte[(1 << 20) + 1]));
        Assert.Equal(KafkaError.ThrottlingQuotaExceeded, await AskAsync());
        Assert.Equal(KafkaError.None, await PushAsync(client, told, isLast: true));
        time.Advance(TimeSpan.FromMilliseconds(100));
        Assert.Equal(KafkaError.InvalidRequest, await PushAsync(client, told));
        Assert.Equal(KafkaError.InvalidRequest, await PushAsync(client, new GetTelemetrySubscriptionsResponse()));

        async Task<KafkaError> AskAsync() => (KafkaError)(await client.CallAsync(
            new GetTelemetrySubscriptionsRequest { ClientInstanceId = told.ClientInstanceId }, 0)).ErrorCode;
    }

    [Fact]
    public async Task A_slow_collector_makes_clients_try_again_later()
    {
        await using FakeCollector collector = await FakeCollector.StartAsync(isHeld: true);
        await using GatewayHost host = await StartAsync(collector);
        using KafkaClient client = await host.ConnectAsync();
        GetTelemetrySubscriptionsResponse told = await client.CallAsync(new GetTelemetrySubscriptionsRequest(), 0);
        for (int i = 0; i < 64; i++) Assert.Equal(KafkaError.None, await AnotherAsync());
        Assert.Equal(KafkaError.ThrottlingQuotaExceeded, await AnotherAsync());
        Assert.True(host.Log.Has("64 reports of clients wait"));
        collector.Answer();
        await Eventually.TrueAsync(() => collector.Got.Count == 64, "the collector has everything that was taken");
        await Eventually.TrueAsync(async () => await AnotherAsync() == KafkaError.None, "there is room again");

        Task<KafkaError> AnotherAsync()
        {
            told.ClientInstanceId = Guid.NewGuid();
            return PushAsync(client, told);
        }
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Data_points_that_the_collector_rejects_are_logged(bool usesGrpc)
    {
        byte[] partial = Field(1, [0x08, 0xAC, 0x02, .. Field(2, "too old"u8.ToArray())]);
        await using FakeCollector collector = await FakeCollector.StartAsync(usesGrpc);
        collector.Respond = async response =>
        {
            await response.BodyWriter.WriteAsync(usesGrpc ? (byte[])[0, 0, 0, 0, (byte)partial.Length, .. partial] : partial);
            if (usesGrpc) response.AppendTrailer("grpc-status", "0");
        };
        await using GatewayHost host = await StartAsync(collector, usesGrpc: usesGrpc);
        using KafkaClient client = await host.ConnectAsync();
        Assert.Equal(KafkaError.None, await PushAsync(client, await client.CallAsync(new GetTelemetrySubscriptionsRequest(), 0)));
        await Eventually.TrueAsync(() => host.Log.Has("it rejected 300 data points: 'too old'"));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_collector_gets_the_pause_that_it_asks_for(bool usesGrpc)
    {
        byte[] retry = [.. Field(1, "type.googleapis.com/google.rpc.RetryInfo"u8.ToArray()), .. Field(2, Field(1, [0x08, 30]))];
        FakeTimeProvider time = new();
        await using FakeCollector collector = await FakeCollector.StartAsync(usesGrpc);
        collector.Respond = response =>
        {
            if (usesGrpc)
            {
                response.Headers["grpc-status"] = "14";
                response.Headers["grpc-status-details-bin"] = Convert.ToBase64String([0x08, 14, .. Field(3, retry)]).TrimEnd('=');
                return Task.CompletedTask;
            }

            response.StatusCode = StatusCodes.Status429TooManyRequests;
            response.Headers.RetryAfter = "30";
            return Task.CompletedTask;
        };
        await using GatewayHost host = await StartAsync(collector, time, usesGrpc);
        using KafkaClient client = await host.ConnectAsync();
        Assert.Equal(KafkaError.None, await AnotherAsync());
        await Eventually.TrueAsync(() => host.Log.Has("wants a pause of 30 s"));
        time.Advance(TimeSpan.FromSeconds(29));
        Assert.Equal(KafkaError.ThrottlingQuotaExceeded, await AnotherAsync());
        time.Advance(TimeSpan.FromSeconds(1));
        Assert.Equal(KafkaError.None, await AnotherAsync());
        await Eventually.TrueAsync(() => collector.Got.Count == 2);

        async Task<KafkaError> AnotherAsync() => await PushAsync(client, await client.CallAsync(new GetTelemetrySubscriptionsRequest(), 0));
    }

    [Fact]
    public async Task A_collector_may_have_a_path_and_an_authority_of_its_own_and_demand_a_certificate()
    {
        using ECDsa key = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        CertificateRequest request = new("CN=collector", key, HashAlgorithmName.SHA256);
        SubjectAlternativeNameBuilder names = new();
        names.AddIpAddress(IPAddress.Loopback);
        request.CertificateExtensions.Add(names.Build());
        using X509Certificate2 signed = request.CreateSelfSigned(DateTimeOffset.UtcNow.AddDays(-1), DateTimeOffset.UtcNow.AddDays(1));
        using X509Certificate2 certificate = X509CertificateLoader.LoadPkcs12(signed.Export(X509ContentType.Pkcs12), password: null);
        await using FakeCollector collector = await FakeCollector.StartAsync(certificate: certificate);
        ClientMetricsSettings settings = new(new Uri($"https://127.0.0.1:{collector.Address.Port}/in"), UsesGrpc: false, [])
        {
            HasPath = true,
            Authorities = [certificate],
            Certificate = SslStreamCertificateContext.Create(certificate, null, offline: true),
        };
        await using GatewayHost host = await GatewayHost.StartAsync(settings: new GatewaySettings { ClientMetrics = settings });
        using KafkaClient client = await host.ConnectAsync();
        Assert.Equal(KafkaError.None, await PushAsync(client, await client.CallAsync(new GetTelemetrySubscriptionsRequest(), 0)));
        await Eventually.TrueAsync(() => !collector.Got.IsEmpty || host.Log.Has("does not take them"));
        Assert.Equal("/in", Assert.Single(collector.Got).Path);
    }

    /// <summary>A short text or message in protobuf.</summary>
    private static byte[] Field(int number, byte[] content) => [(byte)((number << 3) | 2), (byte)content.Length, .. content];

    private static Task<GatewayHost> StartAsync(FakeCollector collector, TimeProvider? time = null, bool usesGrpc = false)
    {
        ClientMetricsSettings settings = new(collector.Address, usesGrpc, [new("key", "secret")]);
        return GatewayHost.StartAsync(settings: new GatewaySettings { ClientMetrics = settings }, time: time);
    }

    private static void Subscribe(GatewayHost host, string name, params (string Key, string Value)[] configs)
    {
        foreach ((string key, string value) in configs)
            host.Node.Apply(new ConfigChanged(ConfigResource.OfClientMetrics(name), key, value));
        if (configs.Length == 1) host.Node.Apply(new ConfigChanged(ConfigResource.OfClientMetrics(name), "match", null));
    }

    private static async Task<KafkaError> PushAsync(
        KafkaClient client, GetTelemetrySubscriptionsResponse told, int? subscription = null, sbyte compression = 0, byte[]? data = null,
        bool isLast = false) => (KafkaError)(await client.CallAsync(
        new PushTelemetryRequest
        {
            ClientInstanceId = told.ClientInstanceId,
            SubscriptionId = subscription ?? told.SubscriptionId,
            CompressionType = compression,
            Metrics = data ?? Metrics,
            Terminating = isLast,
        }, 0)).ErrorCode;
}
