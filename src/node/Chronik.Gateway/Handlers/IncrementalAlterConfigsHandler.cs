using Chronik.Gateway.Access;
using Chronik.Gateway.Network;
using Chronik.Metadata;
using Chronik.Model;
using Chronik.Protocol;
using Chronik.Protocol.Messages;

namespace Chronik.Gateway.Handlers;

/// <summary>IncrementalAlterConfigs: sets or resets single configs, or adds and removes items of a list (KIP-339).</summary>
internal sealed class IncrementalAlterConfigsHandler(GatewayServices services)
    : ApiHandler<IncrementalAlterConfigsRequest, IncrementalAlterConfigsResponse>(services, ApiKey.IncrementalAlterConfigs)
{
    protected override void Authorize(IncrementalAlterConfigsRequest body, RequestAccess<IncrementalAlterConfigsResponse> access) =>
        access.FilterChanges(
            body.Resources, resource => NewValuesOf(Read(resource), access.Metadata),
            (answer, resource, refusal) => answer.Responses.Add(Describe(resource, refusal.Error, refusal.Message)));

    protected override async ValueTask<IncrementalAlterConfigsResponse> HandleAsync(IncrementalAlterConfigsRequest body, Request request)
    {
        // Signing records this client as the author of each change to a group's dead-letter settings.
        LetterSigning signing = new(Services.Access, request.Connection.Client);
        IncrementalAlterConfigs command = new([.. body.Resources.Select(Read).Select(signing.Sign)], body.ValidateOnly);
        IReadOnlyList<ItemResult> results = await Services.Node.SubmitAsync(command, Services.Limits.AdminTimeout).ConfigureAwait(false);
        IncrementalAlterConfigsResponse response = new();
        for (int i = 0; i < results.Count; i++) response.Responses.Add(Describe(body.Resources[i], results[i].Error, results[i].Message));
        return response;
    }

    protected override IncrementalAlterConfigsResponse Failure(IncrementalAlterConfigsRequest body, Request request, KafkaError error) =>
        new() { Responses = [.. body.Resources.Select(resource => Describe(resource, error, null))] };

    /// <summary>Who edits a list becomes the author of all its items, and so needs the permissions for those that it has already.</summary>
    private static ConfigReplacement NewValuesOf(ConfigAlteration alteration, MetadataImage image) => new(
        alteration.Resource,
        [
            .. alteration.Changes.Select(change => KeyValuePair.Create(change.Key, change.Operation switch
            {
                ConfigOperation.Delete => null,
                ConfigOperation.Append or ConfigOperation.Subtract when alteration.Resource.Kind == ConfigResourceKind.Group =>
                    $"{image.ConfigsOf(alteration.Resource).GetValueOrDefault(change.Key)},{change.Value}",
                _ => change.Value,
            })),
        ]);

    private static ConfigAlteration Read(IncrementalAlterConfigsRequest.AlterConfigsResource resource) =>
        new(
            new ConfigResource((ConfigResourceKind)resource.ResourceType, resource.ResourceName),
            [.. resource.Configs.Select(config => new ConfigChange(config.Name, (ConfigOperation)config.ConfigOperation, config.Value))]);

    private static IncrementalAlterConfigsResponse.AlterConfigsResourceResponse Describe(
        IncrementalAlterConfigsRequest.AlterConfigsResource resource, KafkaError error, string? message) =>
        new()
        {
            ErrorCode = (short)error,
            ErrorMessage = message,
            ResourceType = resource.ResourceType,
            ResourceName = resource.ResourceName,
        };
}
