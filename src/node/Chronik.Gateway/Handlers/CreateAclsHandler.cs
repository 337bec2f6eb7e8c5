using Chronik.Gateway.Access;
using Chronik.Gateway.Network;
using Chronik.Metadata;
using Chronik.Model;
using Chronik.Protocol;
using Chronik.Protocol.Messages;

namespace Chronik.Gateway.Handlers;

/// <summary>CreateAcls: adds ACLs, each independently (KIP-140).</summary>
internal sealed class CreateAclsHandler(GatewayServices services)
    : ApiHandler<CreateAclsRequest, CreateAclsResponse>(services, ApiKey.CreateAcls)
{
    protected override void Authorize(CreateAclsRequest body, RequestAccess<CreateAclsResponse> access) =>
        access.Require(AclOperation.Alter, AclResource.Cluster);

    protected override async ValueTask<CreateAclsResponse> HandleAsync(CreateAclsRequest body, Request request)
    {
        if (!Services.Access.IsUsed) return Answer(body, KafkaError.SecurityDisabled, "No Authorizer is configured.");
        AclRule[] rules = [.. body.Creations.Select(Read)];
        IReadOnlyList<ItemResult> results =
            await Services.Node.SubmitAsync(new CreateAcls(rules), Services.Limits.AdminTimeout).ConfigureAwait(false);
        CreateAclsResponse response = new();
        for (int i = 0; i < rules.Length; i++)
        {
            if (results[i].Error == KafkaError.None) Services.Audit.Changed(request.Connection.Client, $"added the rule {rules[i]}");
            response.Results.Add(Describe(results[i].Error, results[i].Message));
        }

        return response;
    }

    protected override CreateAclsResponse Failure(CreateAclsRequest body, Request request, KafkaError error) => Answer(body, error, null);

    private static AclRule Read(CreateAclsRequest.AclCreation creation) => new(
        (AclResourceType)creation.ResourceType, creation.ResourceName, (AclPatternType)creation.ResourcePatternType, creation.Principal,
        creation.Host, (AclOperation)creation.Operation, (AclPermission)creation.PermissionType);

    private static CreateAclsResponse Answer(CreateAclsRequest body, KafkaError error, string? message) =>
        new() { Results = body.Creations.ConvertAll(_ => Describe(error, message)) };

    private static CreateAclsResponse.AclCreationResult Describe(KafkaError error, string? message) =>
        new() { ErrorCode = (short)error, ErrorMessage = message };
}
