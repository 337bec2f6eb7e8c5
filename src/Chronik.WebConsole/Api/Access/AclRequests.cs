using Chronik.Clients;
using Chronik.Gateway.Access;
using Chronik.Metadata;
using Chronik.Model;
using Chronik.Security;

namespace Chronik.WebConsole;

/// <summary>Turns a request about ACLs into rules, and rules into words and commands.</summary>
internal static class AclRequests
{
    public const string Producer = "producer";
    public const string Consumer = "consumer";

    /// <exception cref="ApiException">The request is incomplete, or would make a rule that has no effect.</exception>
    public static AclRule[] RulesOf(AclRequest request)
    {
        string principal = AclSets.PrincipalOf(AccessInput.Name("user", AclSets.NameOf(request.User)));
        string host = request.Host is null or AclRule.AnyName ? AclRule.AnyName : AccessInput.Address(request.Host);
        AclPermission permission = request.Deny ? AclPermission.Deny : AclPermission.Allow;
        RequireComplete(request);
        return
        [
            .. from resource in ResourcesOf(request)
               from operation in OperationsOn(resource.Type, request)
               select new AclRule(resource.Type, resource.Name, PatternOf(resource, request), principal, host, operation, permission),
        ];
    }

    /// <summary>Rules of one principal in words, such as "Read and Describe on topic orders, and Read on group billing".</summary>
    public static string Describe(IEnumerable<AclRule> rules) => string.Join(", and ", rules.GroupBy(ResourceOf).Select(
        same => $"{string.Join(", ", same.Select(rule => rule.Operation))} on {same.Key}"));

    /// <summary>One rule in words, such as "allow User:alice Read on topic orders".</summary>
    public static string Describe(AclRule rule) =>
        $"{rule.Permission.Text().ToLowerInvariant()} {rule.Principal} {Describe([rule])}{OriginOf(rule)}";

    public static string OriginOf(AclRule rule) => rule.Host == AclRule.AnyName ? "" : $" from {rule.Host}";

    public static string ResourceOf(AclRule rule)
    {
        string kind = KindOf(rule.ResourceType);
        if (rule.ResourceType == AclResourceType.Cluster) return "the cluster";
        if (rule.PatternType == AclPatternType.Prefixed) return $"every {kind} that begins with {rule.ResourceName}";
        return rule.ResourceName == AclRule.AnyName ? $"every {kind}" : $"{kind} {rule.ResourceName}";
    }

    /// <summary>The options of <c>chronik acl</c> for rules of one principal; null if it has none for their resource.</summary>
    /// <param name="role">Null if all rules have the same operation.</param>
    public static List<string>? OptionsOf(IReadOnlyList<AclRule> rules, string? role)
    {
        List<string> options = role is null ? ["--operation", $"{rules[0].Operation}"] : [$"--{role}"];
        foreach (AclRule rule in rules.DistinctBy(rule => rule.ResourceType))
        {
            if (rule.ResourceType is AclResourceType.DelegationToken or AclResourceType.User) return null;
            options.Add($"--{KindOf(rule.ResourceType).Replace(' ', '-')}");
            if (rule.ResourceType != AclResourceType.Cluster) options.Add(rule.ResourceName);
        }

        if (rules.Any(rule => rule.PatternType == AclPatternType.Prefixed)) options.Add("--prefix");
        if (rules[0].Host != AclRule.AnyName) options.AddRange("--host", rules[0].Host);
        return options;
    }

    private static string KindOf(AclResourceType type) => type.Text().ToLowerInvariant().Replace('_', ' ');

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
        if (request.Topic is { } topic) yield return AclResource.Topic(AccessInput.Name("topic", topic));
        if (request.Group is { } group) yield return AclResource.Group(AccessInput.Name("group", group));
        if (request.TransactionalId is { } id) yield return AclResource.TransactionalId(AccessInput.Name("transactionalId", id));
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

    private static IReadOnlyList<AclOperation> OperationsOn(AclResourceType type, AclRequest request)
    {
        if (request.Operation is { } operation) return [OperationOn(type, operation)];
        IReadOnlyList<AclOperation> set = request.Role == Producer ? AclSets.OfProducer(type) : AclSets.OfConsumer(type);
        if (set.Count == 0) throw ApiException.BadRequest($"a {request.Role} needs no ACL on a {KindOf(type)}");

        // A producer whose Describe is denied could not consume either, and the other way round.
        return request.Deny ? [.. set.Where(one => one != AclOperation.Describe)] : set;
    }

    /// <summary>Reads an operation as DescribeConfigs or DESCRIBE_CONFIGS.</summary>
    private static AclOperation OperationOn(AclResourceType type, string text)
    {
        AclOperation[] known = type == AclResourceType.TransactionalId
            ? [AclOperation.Write, AclOperation.Describe, AclOperation.TwoPhaseCommit, AclOperation.All]
            : [.. Authorizer.OperationsOf(type), AclOperation.All];
        string name = text.Replace("_", "", StringComparison.Ordinal);
        int found = Array.FindIndex(known, one => name.Equals($"{one}", StringComparison.OrdinalIgnoreCase));
        return found >= 0
            ? known[found]
            : throw ApiException.BadRequest($"a {KindOf(type)} has no operation {text}; it has {string.Join(", ", known)}");
    }
}
