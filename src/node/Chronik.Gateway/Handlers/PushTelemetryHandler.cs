using Chronik.Gateway.Access;
using Chronik.Gateway.Network;
using Chronik.Gateway.Telemetry;
using Chronik.Model;
using Chronik.Protocol;
using Chronik.Protocol.Compression;
using Chronik.Protocol.Messages;

namespace Chronik.Gateway.Handlers;

/// <summary>PushTelemetry: metrics of a client, which go on to the collector (KIP-714).</summary>
internal sealed class PushTelemetryHandler(GatewayServices services, ClientTelemetry telemetry)
    : ApiHandler<PushTelemetryRequest, PushTelemetryResponse>(services, ApiKey.PushTelemetry)
{
    protected override void Authorize(PushTelemetryRequest body, RequestAccess<PushTelemetryResponse> access) => access.RequireNothing();

    protected override ValueTask<PushTelemetryResponse> HandleAsync(PushTelemetryRequest body, Request request)
    {
        TelemetryClient client = TelemetryClient.Of(body.ClientInstanceId, request);
        CompressionType compression = (CompressionType)body.CompressionType;
        KafkaError error = telemetry.Push(client, Services.Node.Metadata, body.SubscriptionId, body.Terminating, compression, body.Metrics);
        return new(new PushTelemetryResponse { ErrorCode = (short)error });
    }

    protected override PushTelemetryResponse Failure(PushTelemetryRequest body, Request request, KafkaError error) =>
        new() { ErrorCode = (short)error };
}
