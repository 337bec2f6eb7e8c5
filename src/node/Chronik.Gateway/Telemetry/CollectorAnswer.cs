using System.Buffers.Text;
using System.Net;
using System.Text;
using Chronik.Security;

namespace Chronik.Gateway.Telemetry;

/// <summary>What an OpenTelemetry collector says about a report (OTLP).</summary>
/// <param name="Problem">Why metrics were lost; null if it took all.</param>
/// <param name="Pause">How long it wants no further reports.</param>
/// <remarks>The comments below show protobuf messages with their field numbers, which the code passes to <c>ProtobufField</c>.</remarks>
internal readonly record struct CollectorAnswer(string? Problem, TimeSpan Pause = default)
{
    /// <summary>Before each message of gRPC: whether it is compressed, and its length.</summary>
    public const int GrpcPrefixBytes = 5;

    /// <summary>A wrong answer must not turn the metrics off until the next restart.</summary>
    private const int PauseSecondsMax = 600;

    private const string GrpcOk = "0";

    public static CollectorAnswer OfHttp(HttpResponseMessage response, byte[] body, DateTimeOffset now)
    {
        if (response.IsSuccessStatusCode) return new(Rejected(body));
        bool isBusy = response.StatusCode is HttpStatusCode.TooManyRequests or HttpStatusCode.ServiceUnavailable;
        TimeSpan? wanted = isBusy ? RetryAfter(response, now) : null;
        return new($"it answered {(int)response.StatusCode}", Limited(wanted?.TotalSeconds ?? 0));
    }

    public static CollectorAnswer OfGrpc(HttpResponseMessage response, byte[] body, DateTimeOffset now)
    {
        if (!response.IsSuccessStatusCode) return OfHttp(response, body, now);
        string status = Header(response, "grpc-status") ?? "none";
        bool hasUncompressedMessage = body.Length >= GrpcPrefixBytes && body[0] == 0;
        if (status == GrpcOk) return new(hasUncompressedMessage ? Rejected(body.AsMemory(GrpcPrefixBytes)) : null);
        return new($"it answered gRPC status {status}", Limited(RetryDelaySeconds(Header(response, "grpc-status-details-bin") ?? "")));
    }

    /// <summary>The header has either a duration or a date.</summary>
    private static TimeSpan? RetryAfter(HttpResponseMessage response, DateTimeOffset now)
    {
        if (response.Headers.RetryAfter is not { } header) return null;
        return header.Delta ?? (header.Date - now);
    }

    private static TimeSpan Limited(double seconds) => TimeSpan.FromSeconds(Math.Clamp(seconds, 0, PauseSecondsMax));

    private static string? Header(HttpResponseMessage response, string name) =>
        response.TrailingHeaders.TryGetValues(name, out IEnumerable<string>? values) || response.Headers.TryGetValues(name, out values)
            ? values.First()
            : null;

    /// <summary>Reads ExportMetricsServiceResponse { 1: partial_success { 1: rejected_data_points, 2: error_message } }.</summary>
    private static string? Rejected(ReadOnlyMemory<byte> response)
    {
        ReadOnlyMemory<byte> partial = ProtobufField.Find(response, 1).Bytes;
        ulong points = ProtobufField.Find(partial, 1).Value;
        string message = Encoding.UTF8.GetString(ProtobufField.Find(partial, 2).Bytes.Span);
        return points == 0 ? null : $"it rejected {points} data points: {SaslStep.Shown(message)}";
    }

    /// <summary>Reads Status { 3: details { 1: type_url, 2: RetryInfo { 1: retry_delay { 1: seconds } } } }.</summary>
    private static ulong RetryDelaySeconds(string base64)
    {
        string text = base64.Replace('+', '-').Replace('/', '_'); // gRPC may leave the padding out, which only Base64Url allows.
        if (!Base64Url.IsValid(text)) return 0;
        ReadOnlyMemory<byte> detail = ProtobufField.ReadAll(Base64Url.DecodeFromChars(text))
            .FirstOrDefault(field => field.Number == 3 && ProtobufField.Find(field.Bytes, 1).Bytes.Span.EndsWith(".RetryInfo"u8)).Bytes;
        ReadOnlyMemory<byte> delay = ProtobufField.Find(ProtobufField.Find(detail, 2).Bytes, 1).Bytes;
        return ProtobufField.Find(delay, 1).Value;
    }
}
