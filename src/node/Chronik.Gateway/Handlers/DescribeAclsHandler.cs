using Chronik.Gateway.Access;
using Chronik.Gateway.Network;
using Chronik.Metadata;
using Chronik.Model;
using Chronik.Protocol;
using Chronik.Protocol.Messages;

namespace Chronik.Gateway.Handlers;

/// <summary>DescribeAcls: the ACLs that a filter selects, by resource (KIP-140).</summary>
internal sealed class DescribeAclsHandler(GatewayServices services)
    : ApiHandler<DescribeAclsRequest, DescribeAclsResponse>(services, ApiKey.DescribeAcls)
{
    protected override void Authorize(DescribeAclsRequest body, RequestAccess<DescribeAclsResponse> access) =>
        access.Require(AclOperation.Describe, AclResource.Cluster);

    protected override ValueTask<DescribeAclsResponse> HandleAsync(DescribeAclsRequest body, Request request)
    {
        if (!Services.Access.IsUsed) return new(Refused(KafkaError.SecurityDisabled, "No Authorizer is configured on the broker"));
        AclFilter filter = new(
            (AclResourceType)body.ResourceTypeFilter, body.ResourceNameFilter, (AclPatternType)body.PatternTypeFilter, body.PrincipalFilter,
            body.HostFilter, (AclOperation)body.Operation, (AclPermission)body.PermissionType);
        if (filter.Refusal is { } reason) return new(Refused(KafkaError.InvalidRequest, reason));
        DescribeAclsResponse response = new();
        foreach (IGrouping<(AclResourceType Type, string Name, AclPatternType Pattern), AclRule> resource in
            Services.Node.Metadata.Security.Acls.Select(filter).GroupBy(rule => (rule.ResourceType, rule.ResourceName, rule.PatternType)))
        {
            response.Resources.Add(new()
            {
                ResourceType = (sbyte)resource.Key.Type,
                ResourceName = resource.Key.Name,
                PatternType = (sbyte)resource.Key.Pattern,
                Acls = [.. resource.Select(Describe)],
            });
        }

        return new(response);
    }

    protected override DescribeAclsResponse Failure(DescribeAclsRequest body, Request request, KafkaError error) => Refused(error, null);

    private static DescribeAclsResponse.AclDescription Describe(AclRule rule) => new()
    {
        Principal = rule.Principal,
        Host = rule.Host,
        Operation = (sbyte)rule.Operation,
        PermissionType = (sbyte)rule.Permission,
    };

    private static DescribeAclsResponse Refused(KafkaError error, string? message) =>
        new() { ErrorCode = (short)error, ErrorMessage = message };
}
