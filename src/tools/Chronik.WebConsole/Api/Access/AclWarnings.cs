using Chronik.Admin;
using Chronik.Gateway.Access;
using Chronik.Metadata;
using Chronik.Security;

namespace Chronik.WebConsole;

/// <summary>Finds the consequences of a change of ACLs that the user may not expect.</summary>
/// <remarks>Each private method checks for one consequence. It returns the warning, or null if the warning does not apply.</remarks>
internal sealed class AclWarnings(ApiCall call)
{
    private readonly AccessSettings _access = call.Api.Host.Access;
    private readonly AclTable _before = call.Metadata.Security.Acls;

    public IEnumerable<string> OfAdding(IReadOnlyList<AclRule> rules)
    {
        if (rules.All(_before.Contains)) return ["These ACLs exist already, so nothing changes."];
        AclTable after = rules.Where(rule => !_before.Contains(rule)).Aggregate(_before, (table, rule) => table.Add(rule));
        string?[] warnings =
        [
            LockOut(after), OfPrincipal(rules[0]), .. rules.Select(OfClusterAlter), .. rules.Select(OfDenial), .. rules.Select(OfTopic),
            .. rules.Select(OfFirstRule), AccessFacts.UncheckedWarning(call),
        ];
        return warnings.OfType<string>().Distinct();
    }

    public IEnumerable<string> OfDeleting(AclRule rule)
    {
        AclTable after = _before.Remove(rule);
        string? nowUnprotected = _access.AllowsUnprotected && !after.Covers(rule.ResourceType, rule.ResourceName)
            ? $"This is the last ACL on {AclWords.ResourceOf(rule)}. With allow.everyone.if.no.acl.found, everybody may then use it."
            : null;
        string? clientsRefused = rule.Permission == AclPermission.Allow && _access.Mode == AccessMode.On && nowUnprotected is null
            ? "Clients that need this ACL are refused at once, also on open connections."
            : null;
        return new[] { LockOut(after), nowUnprotected, clientsRefused, AccessFacts.UncheckedWarning(call) }.OfType<string>();
    }

    private static string? OfClusterAlter(AclRule rule) =>
        rule is { ResourceType: AclResourceType.Cluster, Operation: AclOperation.Alter or AclOperation.All }
        && rule.Permission == AclPermission.Allow
            ? "With Alter on the cluster, a user can change all ACLs and passwords, and so get every other permission."
            : null;

    private string? LockOut(AclTable after)
    {
        Authorizer authorizer = AccessFacts.AuthorizerOf(call);
        string when = _access.Mode == AccessMode.On ? "" : " when ACLs are on";
        if (Loses(AclOperation.Alter)) return $"You lock yourself out{when}: you lose Alter on the cluster, so you cannot undo this.";
        return Loses(AclOperation.Describe) ? $"You lock yourself out of this page{when}: you lose Describe on the cluster." : null;

        bool Loses(AclOperation operation) => May(_before, operation) && !May(after, operation);

        bool May(AclTable acls, AclOperation operation) =>
            authorizer.Decide(acls, call.Caller.Client, operation, AclResourceType.Cluster, AclRule.ClusterName).IsAllowed;
    }

    private string? OfPrincipal(AclRule rule)
    {
        string user = AclSets.NameOf(rule.Principal);
        if (AccessFacts.IsKnownSuperUser(call, user)) return $"{user} is a super user, so ACLs have no effect on it.";
        if (rule.Principal != AclRule.AnyUser) return AccessFacts.UnknownUserWarning(call, user);
        return rule.Permission == AclPermission.Deny
            ? "This denies it to everybody but super users, whatever their own ACLs allow."
            : "This allows it to every client that can connect, also to future users.";
    }

    /// <summary>Warns if an existing ACL denies what the new rule allows. Super users play no part in this check.</summary>
    private string? OfDenial(AclRule rule)
    {
        if (rule.Permission == AclPermission.Deny) return null;
        Security.Client client = new(Principal.Parse(rule.Principal), rule.Host);
        AclDecision decision = new Authorizer([]).Decide(_before, client, rule.Operation, rule.ResourceType, rule.ResourceName);
        return decision is { IsAllowed: false, Rule: { } deny } ? $"Another ACL wins over this: {AclWords.Describe(deny)}." : null;
    }

    private string? OfTopic(AclRule rule)
    {
        string name = rule.ResourceName;
        bool isOneTopic = rule is { ResourceType: AclResourceType.Topic, PatternType: AclPatternType.Literal } && name != AclRule.AnyName;
        if (!isOneTopic) return null;
        bool isMissing = call.May(AclOperation.Describe, AclResource.Topic(name)) && !call.Metadata.Topics.ContainsKey(name);
        return isMissing ? $"There is no topic {name} yet." : null;
    }

    private string? OfFirstRule(AclRule rule) => _access.AllowsUnprotected && !_before.Covers(rule.ResourceType, rule.ResourceName)
        ? $"This is the first ACL on {AclWords.ResourceOf(rule)}. So far everybody may use it; afterwards only users with an ACL may."
        : null;
}
