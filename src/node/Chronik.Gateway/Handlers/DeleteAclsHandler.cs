using Chronik.Gateway.Access;
using Chronik.Gateway.Network;
using Chronik.Metadata;
using Chronik.Model;
using Chronik.Protocol;
using Chronik.Protocol.Messages;

namespace Chronik.Gateway.Handlers;

/// <summary>DeleteAcls: deletes the ACLs that filters select, and names them (KIP-140).</summary>
internal sealed class DeleteAclsHandler(GatewayServices services)
    : ApiHandler<DeleteAclsRequest, DeleteAclsResponse>(services, ApiKey.DeleteAcls)
{
    protected override void Authorize(DeleteAclsRequest body, RequestAccess<DeleteAclsResponse> access) =>
        access.Require(AclOperation.Alter, AclResource.Cluster);

    protected override async ValueTask<DeleteAclsResponse> HandleAsync(DeleteAclsRequest body, Request request)
    {
        if (!Services.Access.IsUsed) return Answer(body, KafkaError.SecurityDisabled, "No Authorizer is configured.");
        DeleteAcls command = new([.. body.Filters.Select(Read)]);
        IReadOnlyList<ItemResult> results = await Services.Node.SubmitAsync(command, Services.Limits.AdminTimeout).ConfigureAwait(false);
        DeleteAclsResponse response = new();
        foreach (AclsDeleted result in results.Cast<AclsDeleted>())
        {
            foreach (AclRule rule in result.Rules) Services.Audit.Changed(request.Connection.Client, $"deleted the rule {rule}");
            response.FilterResults.Add(Describe(result.Error, result.Message));
            response.FilterResults[^1].MatchingAcls = [.. result.Rules.Select(Describe)];
        }

        return response;
    }

    protected override DeleteAclsResponse Failure(DeleteAclsRequest body, Request request, KafkaError error) => Answer(body, error, null);

    private static AclFilter Read(DeleteAclsRequest.DeleteAclsFilter filter) => new(
        (AclResourceType)filter.ResourceTypeFilter, filter.ResourceNameFilter, (AclPatternType)filter.PatternTypeFilter,
        filter.PrincipalFilter, filter.HostFilter, (AclOperation)filter.Operation, (AclPermission)filter.PermissionType);

    private static DeleteAclsResponse Answer(DeleteAclsRequest body, KafkaError error, string? message) =>
        new() { FilterResults = body.Filters.ConvertAll(_ => Describe(error, message)) };

    private static DeleteAclsResponse.DeleteAclsFilterResult Describe(KafkaError error, string? message) =>
        new() { ErrorCode = (short)error, ErrorMessage = message };

    private static DeleteAclsResponse.DeleteAclsMatchingAcl Describe(AclRule rule) => new()
    {
        ResourceType = (sbyte)rule.ResourceType,
        ResourceName = rule.ResourceName,
        PatternType = (sbyte)rule.PatternType,
        Principal = rule.Principal,
        Host = rule.Host,
        Operation = (sbyte)rule.Operation,
        PermissionType = (sbyte)rule.Permission,
    };
}
