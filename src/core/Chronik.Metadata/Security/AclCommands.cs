using Chronik.Model;

namespace Chronik.Metadata;

/// <summary>Adds and deletes ACLs. Errors and texts are Kafka's.</summary>
internal static class AclCommands
{
    /// <summary>How many ACLs one request may change: all of them become one batch of the metadata log.</summary>
    private const int ChangesMax = 10_000;

    public static IEnumerable<ItemResult> Create(Draft draft, CreateAcls create)
    {
        Refusal? refusalOfAll = create.Rules.Count > ChangesMax
            ? new Refusal(KafkaError.PolicyViolation, "Unable to perform excessively large batch operation.")
            : null;
        foreach (AclRule rule in create.Rules)
        {
            string? reason = Refuse(rule) ?? RefuseNetwork(rule);
            if (refusalOfAll is null && reason is null && !draft.Image.Security.Acls.Contains(rule)) draft.Add(new AclAdded(rule));
            yield return refusalOfAll?.ToResult() ?? new ItemResult(reason is null ? KafkaError.None : KafkaError.InvalidRequest, reason);
        }
    }

    public static IEnumerable<ItemResult> Delete(Draft draft, DeleteAcls delete)
    {
        int deleted = 0;
        foreach (AclFilter filter in delete.Filters)
        {
            Refusal? refusal = filter.Refusal is { } reason ? new(KafkaError.InvalidRequest, reason) : null;
            if (refusal is not null)
            {
                yield return new AclsDeleted(refusal.Error, refusal.Message, []);
                continue;
            }

            IReadOnlyList<AclRule> rules = draft.Image.Security.Acls.Select(filter);
            if (deleted + rules.Count > ChangesMax)
            {
                string message = $"Cannot remove more than {ChangesMax} acls in a single delete operation.";
                yield return new AclsDeleted(KafkaError.InvalidRequest, message, []);
                continue;
            }

            foreach (AclRule rule in rules) draft.Add(new AclRemoved(rule));
            deleted += rules.Count;
            yield return new AclsDeleted(KafkaError.None, null, rules);
        }
    }

    /// <summary>A rule for a malformed network would protect nothing.</summary>
    private static string? RefuseNetwork(AclRule rule) => AclNetwork.LooksLikeNetwork(rule.Host) && !AclNetwork.IsValid(rule.Host)
        ? $"The host {rule.Host} is no network. Write one as 10.0.0.0/8 or 2001:db8::/32."
        : null;

    private static string? Refuse(AclRule rule)
    {
        if (rule.ResourceType == AclResourceType.Cluster && rule.ResourceName != AclRule.ClusterName)
            return $"The only valid name for the CLUSTER resource is {AclRule.ClusterName}";
        if (string.IsNullOrEmpty(rule.ResourceName)) return "Invalid empty resource name";
        // In Kafka's enumerations, the values up to Any are Unknown and Any. A rule can have neither.
        if (rule.ResourceType <= AclResourceType.Any || !Enum.IsDefined(rule.ResourceType))
            return $"Invalid resourceType {rule.ResourceType.Text()}";
        if (rule.PatternType is not (AclPatternType.Literal or AclPatternType.Prefixed))
            return $"Invalid patternType {rule.PatternType.Text()}";
        if (rule.Operation <= AclOperation.Any || !Enum.IsDefined(rule.Operation)) return $"Invalid operation {rule.Operation.Text()}";
        if (rule.Permission is not (AclPermission.Allow or AclPermission.Deny))
            return $"Invalid permissionType {rule.Permission.Text()}";
        if (rule.Principal.Contains(':')) return null;
        return $"Could not parse principal from `{rule.Principal}` "
            + "(no colon is present separating the principal type from the principal name)";
    }
}
