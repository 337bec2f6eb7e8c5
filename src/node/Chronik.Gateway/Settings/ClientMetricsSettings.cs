using System.Net.Security;
using System.Security.Cryptography.X509Certificates;

namespace Chronik.Gateway.Telemetry;

/// <summary>The OpenTelemetry collector that gets the metrics of clients.</summary>
/// <param name="Endpoint">Without a path for a signal, as in OTEL_EXPORTER_OTLP_ENDPOINT, unless <see cref="HasPath"/>.</param>
/// <param name="UsesGrpc">True for gRPC, false for protobuf over HTTP.</param>
/// <param name="Headers">Go with each request.</param>
public sealed record ClientMetricsSettings(Uri Endpoint, bool UsesGrpc, IReadOnlyList<KeyValuePair<string, string>> Headers)
{
    /// <summary>OpenTelemetry's default of <see cref="Timeout"/>.</summary>
    public static readonly TimeSpan DefaultTimeout = TimeSpan.FromSeconds(10);

    /// <summary>True if requests over HTTP go to the endpoint as it is, as with OTEL_EXPORTER_OTLP_METRICS_ENDPOINT.</summary>
    public bool HasPath { get; init; }

    /// <summary>How long a request may take.</summary>
    public TimeSpan Timeout { get; init; } = DefaultTimeout;

    /// <summary>The root certificates that the collector's certificate must come from; null: those of the system.</summary>
    public X509Certificate2Collection? Authorities { get; init; }

    /// <summary>What the broker shows to the collector; null: nothing.</summary>
    public SslStreamCertificateContext? Certificate { get; init; }
}
