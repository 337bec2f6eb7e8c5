using Chronik.Admin;
using Chronik.Gateway.Access;
using Chronik.Metadata;
using Chronik.Model;
using Chronik.Security;

namespace Chronik.WebConsole;

/// <summary>Turns a request about ACLs into rules.</summary>
internal static class AclRequests
{
    public const string Producer = "producer";
    public const string Consumer = "consumer";

    /// <exception cref="ApiException">The request is incomplete, or would make a rule that has no effect.</exception>
    public static AclRule[] RulesOf(AclRequest request)
    {
        string principal = AclSets.PrincipalOf(AccessInput.RequireValidName("user", AclSets.NameOf(request.User)));
        string host = request.Host is null or AclRule.AnyName ? AclRule.AnyName : AccessInput.AclHost(request.Host);
        AclPermission permission = request.Deny ? AclPermission.Deny : AclPermission.Allow;
        RequireComplete(request);
        return
        [
            .. from resource in ResourcesOf(request)
               from operation in OperationsOn(resource.Type, request, permission)
               select new AclRule(resource.Type, resource.Name, PatternOf(resource, request), principal, host, operation, permission),
        ];
    }

    private static void RequireComplete(AclRequest request)
    {
        string? problem = request switch
        {
            { Role: null, Operation: null } => $"name a role ({Producer} or {Consumer}), or an operation",
            { Role: not null, Operation: not null } => "name a role or an operation, not both",
            { Role: not (null or Producer or Consumer) } => $"the role must be {Producer} or {Consumer}",
            { Role: not null, Topic: null } => $"a {request.Role} needs a topic",
            { Role: Consumer, Group: null } => "a consumer needs a group",
            { Topic: null, Group: null, TransactionalId: null, Cluster: false } =>
                "name a topic, a group, a transactionalId or the cluster",
            { Topic: null, Group: null, TransactionalId: null, Prefix: true } => "the cluster has no name, so it has no prefix",
            _ => null,
        };
        if (problem is not null) throw ApiException.BadRequest(problem);
    }

    private static IEnumerable<AclResource> ResourcesOf(AclRequest request)
    {
        if (request.Topic is { } topic) yield return AclResource.Topic(AccessInput.RequireValidName("topic", topic));
        if (request.Group is { } group) yield return AclResource.Group(AccessInput.RequireValidName("group", group));
        if (request.TransactionalId is { } id)
            yield return AclResource.TransactionalId(AccessInput.RequireValidName("transactionalId", id));
        if (request.Cluster) yield return AclResource.Cluster;
    }

    private static AclPatternType PatternOf(AclResource resource, AclRequest request)
    {
        if (resource == AclResource.Cluster || (resource.Name == AclRule.AnyName && !request.Prefix)) return AclPatternType.Literal;
        if (resource.Name.EndsWith('*'))
            throw ApiException.BadRequest($"{resource.Name}: ACLs have no wildcards. Use * alone for all names, or a prefix without *.");
        if (resource.Type == AclResourceType.Topic && TopicNames.Refusal(resource.Name) is not null)
            throw Refusal.Of(resource.Name, KafkaError.InvalidTopicException);
        return request.Prefix ? AclPatternType.Prefixed : AclPatternType.Literal;
    }

    private static IEnumerable<AclOperation> OperationsOn(AclResourceType type, AclRequest request, AclPermission permission)
    {
        if (request.Operation is { } operation) return [OperationOn(type, operation)];
        IReadOnlyList<AclOperation> set = request.Role == Producer ? AclSets.OfProducer(type) : AclSets.OfConsumer(type);
        if (set.Count == 0) throw ApiException.BadRequest($"a {request.Role} needs no ACL on a {type.Word()}");
        return AclSets.OperationsFor(permission, set);
    }

    private static AclOperation OperationOn(AclResourceType type, string text)
    {
        AclOperation[] possible = AclOperations.PossibleOn(type);
        if (AclOperations.Parse(text) is { } operation && possible.Contains(operation)) return operation;
        throw ApiException.BadRequest($"a {type.Word()} has no operation {text}; it has {string.Join(", ", possible)}");
    }
}
