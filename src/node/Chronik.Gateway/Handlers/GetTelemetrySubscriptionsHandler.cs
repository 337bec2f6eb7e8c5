using Chronik.Gateway.Access;
using Chronik.Gateway.Network;
using Chronik.Gateway.Telemetry;
using Chronik.Model;
using Chronik.Protocol;
using Chronik.Protocol.Compression;
using Chronik.Protocol.Messages;

namespace Chronik.Gateway.Handlers;

/// <summary>GetTelemetrySubscriptions: which metrics the client should send, and how often (KIP-714).</summary>
internal sealed class GetTelemetrySubscriptionsHandler(GatewayServices services, ClientTelemetry telemetry)
    : ApiHandler<GetTelemetrySubscriptionsRequest, GetTelemetrySubscriptionsResponse>(services, ApiKey.GetTelemetrySubscriptions)
{
    protected override void Authorize(
        GetTelemetrySubscriptionsRequest body, RequestAccess<GetTelemetrySubscriptionsResponse> access) => access.RequireNothing();

    protected override ValueTask<GetTelemetrySubscriptionsResponse> HandleAsync(GetTelemetrySubscriptionsRequest body, Request request)
    {
        Guid instance = body.ClientInstanceId == Guid.Empty ? Guid.NewGuid() : body.ClientInstanceId;
        if (telemetry.Subscribe(TelemetryClient.Of(instance, request), Services.Node.Metadata) is not { } subscription)
            return new(Failure(body, request, KafkaError.ThrottlingQuotaExceeded));
        return new(new GetTelemetrySubscriptionsResponse
        {
            ClientInstanceId = instance,
            SubscriptionId = subscription.Id,
            AcceptedCompressionTypes = [(sbyte)CompressionType.Gzip],
            PushIntervalMs = subscription.IntervalMs,
            TelemetryMaxBytes = GatewayLimits.ClientMetricsBytes,
            DeltaTemporality = true,
            RequestedMetrics = [.. subscription.Metrics],
        });
    }

    protected override GetTelemetrySubscriptionsResponse Failure(
        GetTelemetrySubscriptionsRequest body, Request request, KafkaError error) => new() { ErrorCode = (short)error };
}
