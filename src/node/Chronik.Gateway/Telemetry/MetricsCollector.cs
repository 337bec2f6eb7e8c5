using System.Buffers.Binary;
using System.Net;
using System.Net.Http.Headers;
using Chronik.Gateway.Diagnostics;
using Chronik.Protocol.Compression;
using Chronik.Security;
using Chronik.Storage;
using Microsoft.Extensions.Logging;

namespace Chronik.Gateway.Telemetry;

/// <summary>Metrics as a client sent them.</summary>
/// <param name="Compression">None or gzip, which every collector reads.</param>
/// <param name="Data">OTLP MetricsData, which has the same bytes as a request to a collector.</param>
internal sealed record ClientReport(Guid Instance, string ClientId, CompressionType Compression, ReadOnlyMemory<byte> Data);

/// <summary>
/// Passes metrics of clients on to an OpenTelemetry collector (OTLP), without reading them. Metrics that the collector does not take are
/// lost: the next ones come soon.
/// </summary>
internal sealed class MetricsCollector
{
    private const int AnswerBytesMax = 1 << 20;
    private const int ConnectionsMax = 4;

    private readonly ClientMetricsSettings _settings;
    private readonly Uri _address;
    private readonly ILogger _log;
    private readonly TimeProvider _time;
    private readonly HttpClient _http;
    private readonly LogLimiter _failureLines;
    private int _reportsInFlight;
    private long _pausedUntil = long.MinValue; // A timestamp.

    public MetricsCollector(ClientMetricsSettings settings, ILogger log, TimeProvider time)
    {
        _settings = settings;
        _log = log;
        _time = time;
        _failureLines = new LogLimiter(time, TimeSpan.FromMinutes(1));
        _address = AddressOf(settings);
        _http = new HttpClient(HandlerOf(settings)) { Timeout = settings.Timeout, MaxResponseContentBufferSize = AnswerBytesMax };
    }

    /// <summary>
    /// Sends metrics later, and copies them before it returns. Returns false when too many are waiting, or the collector wants a pause.
    /// </summary>
    public bool TrySend(ClientReport report)
    {
        if (_time.GetTimestamp() < Interlocked.Read(ref _pausedUntil)) return false;
        if (Interlocked.Increment(ref _reportsInFlight) > GatewayLimits.ClientMetricsWaiting)
        {
            Interlocked.Decrement(ref _reportsInFlight);
            LogFailure($"{GatewayLimits.ClientMetricsWaiting} reports of clients wait for it already");
            return false;
        }

        _ = SendAsync(Prepare(report));
        return true;
    }

    private static Uri AddressOf(ClientMetricsSettings settings)
    {
        string root = settings.Endpoint.AbsoluteUri.TrimEnd('/');
        if (settings.UsesGrpc) return new Uri($"{root}/opentelemetry.proto.collector.metrics.v1.MetricsService/Export");
        return settings.HasPath ? settings.Endpoint : new Uri($"{root}/v1/metrics");
    }

    private static SocketsHttpHandler HandlerOf(ClientMetricsSettings settings)
    {
        SocketsHttpHandler handler =
            new() { MaxConnectionsPerServer = ConnectionsMax, AllowAutoRedirect = false, Proxy = OutboundProxy.Default };
        TrustStore? authorities = settings.Authorities is { } listed ? new TrustStore(listed) : null;
        handler.SslOptions = OutboundTls.Trusting(new ServerTrust(authorities, "Check the authority in OTEL_EXPORTER_OTLP_CERTIFICATE."));
        handler.SslOptions.ClientCertificateContext = settings.Certificate;
        return handler;
    }

    private HttpRequestMessage Prepare(ClientReport report)
    {
        bool isGzip = report.Compression == CompressionType.Gzip;
        byte[] body = new byte[report.Data.Length + (_settings.UsesGrpc ? CollectorAnswer.GrpcPrefixBytes : 0)];
        report.Data.CopyTo(body.AsMemory(body.Length - report.Data.Length));
        HttpRequestMessage request = new(HttpMethod.Post, _address) { Content = new ByteArrayContent(body) };
        if (_settings.UsesGrpc)
        {
            request.Version = HttpVersion.Version20;
            request.VersionPolicy = HttpVersionPolicy.RequestVersionExact;

            // gRPC's prefix: one byte that says whether the message is compressed, then the message's length.
            body[0] = isGzip ? (byte)1 : (byte)0;
            BinaryPrimitives.WriteInt32BigEndian(body.AsSpan(1), report.Data.Length);
            request.Content.Headers.ContentType = new MediaTypeHeaderValue("application/grpc");
            request.Headers.TE.Add(new TransferCodingWithQualityHeaderValue("trailers"));
            if (isGzip) request.Headers.Add("grpc-encoding", "gzip");
        }
        else
        {
            request.Content.Headers.ContentType = new MediaTypeHeaderValue("application/x-protobuf");
            if (isGzip) request.Content.Headers.ContentEncoding.Add("gzip");
        }

        // The metrics themselves do not say which client they are from.
        request.Headers.Add("kafka-client-id", Uri.EscapeDataString(report.ClientId));
        request.Headers.Add("kafka-client-instance-id", report.Instance.ToString());
        foreach ((string name, string value) in _settings.Headers) request.Headers.TryAddWithoutValidation(name, value);
        return request;
    }

    private async Task SendAsync(HttpRequestMessage request)
    {
        try
        {
            using HttpResponseMessage response = await _http.SendAsync(request).ConfigureAwait(false);
            byte[] body = await response.Content.ReadAsByteArrayAsync().ConfigureAwait(false);
            DateTimeOffset now = _time.GetUtcNow();
            (string? problem, TimeSpan pause) =
                _settings.UsesGrpc ? CollectorAnswer.OfGrpc(response, body, now) : CollectorAnswer.OfHttp(response, body, now);
            if (pause > TimeSpan.Zero)
            {
                Interlocked.Exchange(ref _pausedUntil, _time.GetTimestamp() + (long)(pause.TotalSeconds * _time.TimestampFrequency));
                problem += $", and wants a pause of {pause.TotalSeconds:0} s";
            }

            if (problem is not null) LogFailure(problem);
        }
        catch (Exception failure) when (failure is HttpRequestException or OperationCanceledException or IOException)
        {
            bool isSilent = failure is OperationCanceledException;
            LogFailure(isSilent ? $"no answer within {_settings.Timeout.TotalSeconds} s" : OutboundTls.ReasonOf(failure));
        }
        finally
        {
            request.Dispose();
            Interlocked.Decrement(ref _reportsInFlight);
        }
    }

    private void LogFailure(string reason)
    {
        if (_failureLines.Allows()) Log.MetricsNotPassedOn(_log, Model.AddressText.WithoutSecrets($"{_settings.Endpoint}"), reason);
    }
}
