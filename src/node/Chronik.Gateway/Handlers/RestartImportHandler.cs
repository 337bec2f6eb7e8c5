using Chronik.Gateway.Access;
using Chronik.Gateway.Network;
using Chronik.Metadata;
using Chronik.Model;
using Chronik.Protocol;
using Chronik.Protocol.Messages;

namespace Chronik.Gateway.Handlers;

/// <summary>RestartImport, which is Chronik's own: empties an unfinished copy, so that its import begins again.</summary>
internal sealed class RestartImportHandler(GatewayServices services)
    : ApiHandler<RestartImportRequest, RestartImportResponse>(services, ApiKey.RestartImport)
{
    public override bool IsAdvertised => false;

    protected override void Authorize(RestartImportRequest body, RequestAccess<RestartImportResponse> access) =>
        access.Require(AclOperation.Alter, AclResource.Cluster);

    protected override async ValueTask<RestartImportResponse> HandleAsync(RestartImportRequest body, Request request)
    {
        RestartImport command = new(body.Topic, new TopicId(body.TopicId));
        ItemResult result =
            (await Services.Node.SubmitAsync(command, Services.Limits.AdminTimeoutFor(body.TimeoutMs)).ConfigureAwait(false))[0];
        return new() { ErrorCode = (short)result.Error, ErrorMessage = result.Message };
    }

    protected override RestartImportResponse Failure(RestartImportRequest body, Request request, KafkaError error) =>
        new() { ErrorCode = (short)error, ErrorMessage = TextOf(error) };
}
