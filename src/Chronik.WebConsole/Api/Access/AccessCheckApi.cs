using Chronik.Clients;
using Chronik.Gateway.Access;
using Chronik.Metadata;
using Chronik.Security;

namespace Chronik.WebConsole;

/// <summary>Says whether a user may do something, and by which rule.</summary>
internal static class AccessCheckApi
{
    public static Task<AccessAnswer> CheckAsync(ApiCall call)
    {
        // The answer shows rules, and whether the user is a super user.
        call.Require(AclOperation.Describe, AclResource.Cluster);
        call.Require(AclOperation.DescribeConfigs, AclResource.Cluster);
        AclRequest question = new(
            call.Required("user"), call.Text("role"), call.Text("operation"), call.Text("topic"), call.Text("group"),
            call.Text("transactionalId"), call.Flag("cluster"), Host: call.Text("host"));

        // A producer needs Create only for a topic that does not exist.
        AclRule[] needed = [.. AclRequests.RulesOf(question).Where(one => question.Role is null || one.Operation != AclOperation.Create)];
        if (needed[0].Operation == AclOperation.All) throw ApiException.BadRequest("ask for one operation, not for All");
        string user = AclSets.NameOf(needed[0].Principal);
        DecisionRow[] rows = [.. needed.Select(one => RowOf(one, Decide(call, one)))];
        AclRule[] refused = [.. needed.Where((_, i) => !rows[i].IsAllowed)];
        string?[] warnings =
        [
            AccessFacts.UncheckedWarning(call), AccessFacts.UnknownUserWarning(call, user), HostWarning(call, needed),
        ];
        return Task.FromResult(new AccessAnswer(
            refused.Length == 0, refused.Length == 0 ? $"Yes, {user} may." : $"No, {user} lacks {AclRequests.Describe(refused)}.",
            [.. warnings.OfType<string>()], rows,
            call.CommandAbout(["acl", "check"], user, AclRequests.OptionsOf(needed, question.Role)!)));
    }

    private static AclDecision Decide(ApiCall call, AclRule needed)
    {
        Authorizer authorizer = AccessFacts.AuthorizerOf(call);
        AclTable acls = call.Metadata.Security.Acls;
        Client client = new(Principal.Parse(needed.Principal), needed.Host);
        AclDecision decision = authorizer.Decide(acls, client, needed.Operation, needed.ResourceType, needed.ResourceName);
        bool isOfTopics = needed is { ResourceType: AclResourceType.Topic, Operation: AclOperation.Create or AclOperation.Delete };
        if (decision.IsAllowed || !isOfTopics) return decision;

        // As in Kafka, these permissions on the cluster count for every topic.
        AclDecision forAll = authorizer.Decide(acls, client, needed.Operation, AclResourceType.Cluster, AclRule.ClusterName);
        return forAll.IsAllowed ? forAll : decision;
    }

    private static DecisionRow RowOf(AclRule needed, AclDecision decision)
    {
        string reason = decision switch
        {
            { Rule: { } rule } => $"By the ACL: {AclRequests.Describe(rule)}.",
            { Reason: AclReason.SuperUser } => "A super user may do everything.",
            { Reason: AclReason.Unprotected } => "No ACL covers it, and allow.everyone.if.no.acl.found is on.",
            _ => "No ACL allows it.",
        };
        return new DecisionRow(
            needed.Operation.Text(), needed.ResourceType.Text(), needed.ResourceName, decision.IsAllowed, reason,
            decision.Rule is null ? null : RuleRow.Of(decision.Rule));
    }

    private static string? HostWarning(ApiCall call, AclRule[] needed)
    {
        if (needed[0].Host != AclRule.AnyName) return null;
        string[] hosts =
        [
            .. needed.SelectMany(one => RulesFor(one, one.Principal).Concat(RulesFor(one, AclRule.AnyUser)))
                .Select(rule => rule.Host).Where(host => host != AclRule.AnyName).Distinct(),
        ];
        return hosts.Length == 0 ? null : $"Some ACLs count only from {Words.Some(hosts)}. Name the client's address to include them.";

        IReadOnlyList<AclRule> RulesFor(AclRule one, string principal) =>
            call.Metadata.Security.Acls.Select(new AclFilter(one.ResourceType, one.ResourceName, AclPatternType.Match, principal));
    }
}
