using Chronik.Client;
using Chronik.Metadata;
using Chronik.Protocol.Messages;

namespace Chronik.Admin;

/// <summary>Lists, creates and deletes ACLs.</summary>
internal static class AclChanges
{
    private const string Subject = "ACLs";

    // A broker changes at most 10,000 ACLs in one request.
    private const int ItemsPerRequest = 1000;

    private static readonly RequestVersions Versions = new(1, 2);

    /// <summary>The rules that a filter selects, or all, sorted by principal and resource.</summary>
    /// <exception cref="ClientException">The broker refuses; with SecurityDisabled if its ACLs are off.</exception>
    public static async Task<IReadOnlyList<AclRule>> ListAsync(KafkaCluster cluster, AclFilter? filter = null)
    {
        filter ??= new AclFilter();
        DescribeAclsResponse answer = await cluster.AskAnyAsync(new DescribeAclsRequest
        {
            ResourceTypeFilter = (sbyte)filter.ResourceType,
            ResourceNameFilter = filter.ResourceName,
            PatternTypeFilter = (sbyte)filter.PatternType,
            PrincipalFilter = filter.Principal,
            HostFilter = filter.Host,
            Operation = (sbyte)filter.Operation,
            PermissionType = (sbyte)filter.Permission,
        }, Versions);
        AccessRefusal.ThrowIfError(Subject, answer.ErrorCode, answer.ErrorMessage, AclOperation.Describe);
        return Sorted(answer.Resources.SelectMany(resource => resource.Acls.Select(acl => new AclRule(
            (AclResourceType)resource.ResourceType, resource.ResourceName, (AclPatternType)resource.PatternType, acl.Principal, acl.Host,
            (AclOperation)acl.Operation, (AclPermission)acl.PermissionType))));
    }

    /// <summary>Adds rules. It is no error if one exists already.</summary>
    /// <exception cref="ClientException">The broker refuses a rule. It may have added the others.</exception>
    public static async Task CreateAsync(KafkaCluster cluster, IEnumerable<AclRule> rules)
    {
        foreach (AclRule[] chunk in rules.Chunk(ItemsPerRequest))
        {
            CreateAclsRequest request = new() { Creations = [.. chunk.Select(CreationOf)] };
            foreach (CreateAclsResponse.AclCreationResult result in
                (await (await cluster.AnyBrokerAsync()).AskAsync(request, Versions)).Results)
                AccessRefusal.ThrowIfError(Subject, result.ErrorCode, result.ErrorMessage, AclOperation.Alter);
        }
    }

    /// <summary>Deletes the rules that the filters select, and returns them.</summary>
    /// <exception cref="ClientException">The broker refuses a filter. It may have carried out the others.</exception>
    public static async Task<IReadOnlyList<AclRule>> DeleteAsync(KafkaCluster cluster, IEnumerable<AclFilter> filters)
    {
        List<DeleteAclsResponse.DeleteAclsMatchingAcl> deleted = [];
        foreach (AclFilter[] chunk in filters.Chunk(ItemsPerRequest))
        {
            DeleteAclsRequest request = new() { Filters = [.. chunk.Select(DeletionOf)] };
            DeleteAclsResponse answer = await (await cluster.AnyBrokerAsync()).AskAsync(request, Versions);
            foreach (DeleteAclsResponse.DeleteAclsFilterResult result in answer.FilterResults)
            {
                AccessRefusal.ThrowIfError(Subject, result.ErrorCode, result.ErrorMessage, AclOperation.Alter);
                deleted.AddRange(result.MatchingAcls);
            }
        }

        foreach (DeleteAclsResponse.DeleteAclsMatchingAcl acl in deleted)
            AccessRefusal.ThrowIfError(Subject, acl.ErrorCode, acl.ErrorMessage, AclOperation.Alter);
        return Sorted(deleted.Select(acl => new AclRule(
            (AclResourceType)acl.ResourceType, acl.ResourceName, (AclPatternType)acl.PatternType, acl.Principal, acl.Host,
            (AclOperation)acl.Operation, (AclPermission)acl.PermissionType)));
    }

    /// <summary>The filter that selects this rule and no other.</summary>
    public static AclFilter FilterOf(AclRule rule) =>
        new(rule.ResourceType, rule.ResourceName, rule.PatternType, rule.Principal, rule.Host, rule.Operation, rule.Permission);

    private static AclRule[] Sorted(IEnumerable<AclRule> rules) =>
    [
        .. rules.OrderBy(rule => rule.Principal, StringComparer.Ordinal).ThenBy(rule => rule.ResourceType)
            .ThenBy(rule => rule.ResourceName, StringComparer.Ordinal).ThenBy(rule => rule.PatternType).ThenBy(rule => rule.Permission)
            .ThenBy(rule => rule.Host, StringComparer.Ordinal).ThenBy(rule => rule.Operation),
    ];

    private static CreateAclsRequest.AclCreation CreationOf(AclRule rule) => new()
    {
        ResourceType = (sbyte)rule.ResourceType,
        ResourceName = rule.ResourceName,
        ResourcePatternType = (sbyte)rule.PatternType,
        Principal = rule.Principal,
        Host = rule.Host,
        Operation = (sbyte)rule.Operation,
        PermissionType = (sbyte)rule.Permission,
    };

    private static DeleteAclsRequest.DeleteAclsFilter DeletionOf(AclFilter filter) => new()
    {
        ResourceTypeFilter = (sbyte)filter.ResourceType,
        ResourceNameFilter = filter.ResourceName,
        PatternTypeFilter = (sbyte)filter.PatternType,
        PrincipalFilter = filter.Principal,
        HostFilter = filter.Host,
        Operation = (sbyte)filter.Operation,
        PermissionType = (sbyte)filter.Permission,
    };
}
