using Chronik.Gateway.Access;
using Chronik.Gateway.Network;
using Chronik.Metadata;
using Chronik.Model;
using Chronik.Protocol;
using Chronik.Protocol.Messages;

namespace Chronik.Gateway.Handlers;

/// <summary>AlterConfigs: replaces all configs of a resource. Configs that the request does not name return to their defaults.</summary>
internal sealed class AlterConfigsHandler(GatewayServices services)
    : ApiHandler<AlterConfigsRequest, AlterConfigsResponse>(services, ApiKey.AlterConfigs)
{
    protected override void Authorize(AlterConfigsRequest body, RequestAccess<AlterConfigsResponse> access) =>
        access.FilterChanges(
            body.Resources, Read,
            (answer, resource, refusal) => answer.Responses.Add(Describe(resource, refusal.Error, refusal.Message)));

    protected override async ValueTask<AlterConfigsResponse> HandleAsync(AlterConfigsRequest body, Request request)
    {
        LetterSigning signing = new(Services.Access, request.Connection.Client);
        AlterConfigs command = new([.. body.Resources.Select(Read).Select(signing.Sign)], body.ValidateOnly);
        IReadOnlyList<ItemResult> results = await Services.Node.SubmitAsync(command, Services.Limits.AdminTimeout).ConfigureAwait(false);
        AlterConfigsResponse response = new();
        for (int i = 0; i < results.Count; i++) response.Responses.Add(Describe(body.Resources[i], results[i].Error, results[i].Message));
        return response;
    }

    protected override AlterConfigsResponse Failure(AlterConfigsRequest body, Request request, KafkaError error) =>
        new() { Responses = [.. body.Resources.Select(resource => Describe(resource, error, null))] };

    private static ConfigReplacement Read(AlterConfigsRequest.AlterConfigsResource resource) =>
        new(
            new ConfigResource((ConfigResourceKind)resource.ResourceType, resource.ResourceName),
            [.. resource.Configs.Select(config => KeyValuePair.Create(config.Name, config.Value))]);

    private static AlterConfigsResponse.AlterConfigsResourceResponse Describe(
        AlterConfigsRequest.AlterConfigsResource resource, KafkaError error, string? message) =>
        new()
        {
            ErrorCode = (short)error,
            ErrorMessage = message,
            ResourceType = resource.ResourceType,
            ResourceName = resource.ResourceName,
        };
}
