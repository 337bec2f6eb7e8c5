using System.Collections.Frozen;
using System.Collections.Immutable;
using Chronik.Metadata;

namespace Chronik.Security;

/// <summary>
/// Decides by the access control list, as Kafka's StandardAuthorizer does: any rule that denies wins, however specific the others are. It
/// caches no decisions, so a changed table takes effect at once.
/// </summary>
/// <param name="superUsers">The principals that may do everything. No rule limits them.</param>
/// <param name="allowsUnprotected">Whether everybody may use a resource that no rule covers.</param>
internal sealed class Authorizer(IEnumerable<Principal> superUsers, bool allowsUnprotected = false)
{
    private readonly FrozenSet<Principal> _superUsers = superUsers.ToFrozenSet();

    /// <summary>Reads the value of <c>super.users</c>: principals separated by semicolons, because names may contain commas.</summary>
    public static IReadOnlyList<Principal> ParseSuperUsers(string value) =>
        [.. value.Split(';', StringSplitOptions.TrimEntries | StringSplitOptions.RemoveEmptyEntries).Select(Principal.Parse)];

    /// <summary>Whether the principal may do everything.</summary>
    public bool IsSuperUser(Principal principal) => _superUsers.Contains(principal);

    /// <summary>Decides about one operation on one resource.</summary>
    public AclDecision Decide(AclTable acls, Client client, AclOperation operation, AclResourceType type, string name)
    {
        if (IsSuperUser(client.Principal)) return new AclDecision(IsAllowed: true, AclReason.SuperUser);
        AclRule? allows = null;
        if (FindDeny(acls.Of(client.Principal.Text), ref allows) is { } own)
            return new AclDecision(IsAllowed: false, AclReason.Rule, own);
        if (FindDeny(acls.Of(AclRule.AnyUser), ref allows) is { } common)
            return new AclDecision(IsAllowed: false, AclReason.Rule, common);
        if (allows is not null) return new AclDecision(IsAllowed: true, AclReason.Rule, allows);
        return allowsUnprotected && !acls.Covers(type, name)
            ? new AclDecision(IsAllowed: true, AclReason.Unprotected)
            : new AclDecision(IsAllowed: false, AclReason.NoRule);

        // Returns the first rule that denies. On the way, stores the first rule that allows in the ref parameter.
        AclRule? FindDeny(PatternMap<ImmutableArray<AclRule>> patterns, ref AclRule? allow)
        {
            foreach (ImmutableArray<AclRule> rules in patterns.For(type, name))
            {
                foreach (AclRule rule in rules)
                {
                    if (!MatchesHost(rule, client)) continue;
                    if (rule.Permission == AclPermission.Deny && MatchesOperation(rule, operation)) return rule;
                    if (rule.Permission == AclPermission.Allow && allow is null && Allows(rule.Operation, operation)) allow = rule;
                }
            }

            return null;
        }
    }

    /// <summary>
    /// Whether a client may do something with at least one resource of a type that may exist. Idempotent producers need that for topics.
    /// </summary>
    public bool IsAllowedOnAny(AclTable acls, Client client, AclOperation operation, AclResourceType type) =>
        DecideOnAny(acls, client, operation, type).IsAllowed;

    /// <summary><see cref="IsAllowedOnAny"/>, with the rule that allows it.</summary>
    internal AclDecision DecideOnAny(AclTable acls, Client client, AclOperation operation, AclResourceType type)
    {
        // Like Kafka, first tries an arbitrary resource name. That settles the cases of super users and unprotected resources.
        AclDecision forSampleName = Decide(acls, client, operation, type, "hardcode");
        if (forSampleName.IsAllowed) return forSampleName;

        // Otherwise, looks for an Allow rule whose resources no Deny rule covers completely.
        ILookup<AclPermission, AclRule> rules = acls.Of(client.Principal.Text, type).Concat(acls.Of(AclRule.AnyUser, type))
            .Where(rule => MatchesHost(rule, client) && MatchesOperation(rule, operation))
            .ToLookup(rule => rule.Permission);
        HashSet<(AclPatternType, string)> denied =
            [.. rules[AclPermission.Deny].Select(rule => (rule.PatternType, rule.ResourceName))];
        if (denied.Contains((AclPatternType.Literal, AclRule.AnyName))) return forSampleName;
        AclRule? allows = rules[AclPermission.Allow].FirstOrDefault(rule => IsForAllNames(rule) || !IsDenied(rule));
        return allows is null ? forSampleName : new AclDecision(IsAllowed: true, AclReason.Rule, allows);

        bool IsDenied(AclRule rule)
        {
            if (rule.PatternType == AclPatternType.Literal && denied.Contains((AclPatternType.Literal, rule.ResourceName))) return true;
            for (int length = 1; length <= rule.ResourceName.Length; length++)
                if (denied.Contains((AclPatternType.Prefixed, rule.ResourceName[..length]))) return true;
            return false;
        }
    }

    /// <summary>Those of the items that the client may use. Nothing tells the client that there are others.</summary>
    public IEnumerable<T> Filter<T>(
        AclTable acls, Client client, AclOperation operation, AclResourceType type, IEnumerable<T> items, Func<T, string> nameOf) =>
        items.Where(item => Decide(acls, client, operation, type, nameOf(item)).IsAllowed);

    /// <summary>The operations that a client may carry out on a resource, as responses have them: bit n stands for operation n.</summary>
    public int AllowedOperations(AclTable acls, Client client, AclResourceType type, string name)
    {
        int bits = 0;
        foreach (AclOperation operation in OperationsOf(type))
            if (Decide(acls, client, operation, type, name).IsAllowed) bits |= 1 << (int)operation;
        return bits;
    }

    /// <summary>The operations that responses show for a type of resource.</summary>
    public static ReadOnlySpan<AclOperation> OperationsOf(AclResourceType type) => type switch
    {
        AclResourceType.Topic =>
        [
            AclOperation.Read, AclOperation.Write, AclOperation.Create, AclOperation.Delete, AclOperation.Alter, AclOperation.Describe,
            AclOperation.DescribeConfigs, AclOperation.AlterConfigs,
        ],
        AclResourceType.Group =>
            [AclOperation.Read, AclOperation.Delete, AclOperation.Describe, AclOperation.DescribeConfigs, AclOperation.AlterConfigs],
        AclResourceType.Cluster =>
        [
            AclOperation.Create, AclOperation.Alter, AclOperation.Describe, AclOperation.ClusterAction, AclOperation.DescribeConfigs,
            AclOperation.AlterConfigs, AclOperation.IdempotentWrite,
        ],
        _ => [],
    };

    private static bool MatchesHost(AclRule rule, Client client) => AclNetwork.Covers(rule.Host, client.Host);

    private static bool IsForAllNames(AclRule rule) => rule is { PatternType: AclPatternType.Literal, ResourceName: AclRule.AnyName };

    private static bool MatchesOperation(AclRule rule, AclOperation operation) =>
        rule.Operation == operation || rule.Operation == AclOperation.All;

    /// <summary>Whether the granted operation implies the wanted one. A client that may use a resource may also describe it.</summary>
    private static bool Allows(AclOperation granted, AclOperation wanted)
    {
        if (granted == wanted || granted == AclOperation.All) return true;
        return wanted switch
        {
            AclOperation.Describe => granted is AclOperation.Read or AclOperation.Write or AclOperation.Delete or AclOperation.Alter,
            AclOperation.DescribeConfigs => granted == AclOperation.AlterConfigs,
            _ => false,
        };
    }
}
