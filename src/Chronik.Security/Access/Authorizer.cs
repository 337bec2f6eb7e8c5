using System.Collections.Frozen;
using System.Collections.Immutable;
using Chronik.Metadata;

namespace Chronik.Security;

/// <summary>
/// Decides by the access control list, as Kafka's StandardAuthorizer does: any rule that denies wins, however specific the others are. It
/// keeps no decision, so the rules of the table that it is given always hold.
/// </summary>
/// <param name="superUsers">The principals that may do everything. No rule limits them.</param>
/// <param name="allowsUnprotected">Whether everybody may use a resource that no rule covers.</param>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed class Authorizer(IEnumerable<Principal> superUsers, bool allowsUnprotected = false)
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

        AclRule? FindDeny(PatternMap<ImmutableArray<AclRule>> patterns, ref AclRule? allow)
        {
            foreach (ImmutableArray<AclRule> rules in patterns.For(type, name))
            {
                foreach (AclRule rule in rules)
                {
                    if (!IsFrom(rule, client)) continue;
                    if (rule.Permission == AclPermission.Deny && Names(rule, operation)) return rule;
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
        // Kafka decides about this name first, which covers super users and unprotected resources.
        AclDecision first = Decide(acls, client, operation, type, "hardcode");
        if (first.IsAllowed) return first;
        ILookup<AclPermission, AclRule> rules = acls.Of(client.Principal.Text, type).Concat(acls.Of(AclRule.AnyUser, type))
            .Where(rule => IsFrom(rule, client) && Names(rule, operation))
            .ToLookup(rule => rule.Permission);
        HashSet<(AclPatternType, string)> denied =
            [.. rules[AclPermission.Deny].Select(rule => (rule.PatternType, rule.ResourceName))];
        if (denied.Contains((AclPatternType.Literal, AclRule.AnyName))) return first;
        AclRule? allows = rules[AclPermission.Allow].FirstOrDefault(rule => IsForAll(rule) || !IsDenied(rule));
        return allows is null ? first : new AclDecision(IsAllowed: true, AclReason.Rule, allows);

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

    private static bool IsFrom(AclRule rule, Client client) => AclNetwork.Covers(rule.Host, client.Host);

    private static bool IsForAll(AclRule rule) => rule is { PatternType: AclPatternType.Literal, ResourceName: AclRule.AnyName };

    private static bool Names(AclRule rule, AclOperation operation) => rule.Operation == operation || rule.Operation == AclOperation.All;

    /// <summary>Whether a rule that allows one operation allows another: who may use a resource may also see it.</summary>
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
