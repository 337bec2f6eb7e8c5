using Chronik.Clients;
using Chronik.Gateway.Access;
using Chronik.Metadata;
using Chronik.Security;

namespace Chronik.WebConsole;

/// <summary>Says whether a user may do something, and by which rule.</summary>
internal static class AccessCheckApi
{
    public static async Task<AccessAnswer> CheckAsync(ApiCall call)
    {
        // The answer shows rules, and whether the user is a super user.
        call.Require(AclOperation.Describe, AclResource.Cluster);
        call.Require(AclOperation.DescribeConfigs, AclResource.Cluster);
        AclRequest question = new(
            call.Required("user"), call.Text("role"), call.Text("operation"), call.Text("topic"), call.Text("group"),
            call.Text("transactionalId"), call.Flag("cluster"), Host: call.Text("host"));
        AclRule[] needed = [.. AclRequests.RulesOf(question).Where(one => question.Role is null || AclSets.IsNeeded(one.Operation))];
        if (needed[0].Operation == AclOperation.All) throw ApiException.BadRequest("ask for one operation, not for All");
        string user = AclSets.NameOf(needed[0].Principal);
        Client client = new(Principal.OfUser(user), needed[0].Host);
        AclCheck check = new(AccessFacts.AuthorizerOf(call), call.Metadata.Security.Acls, client);
        AclNeed[] needs = [.. needed.Select(AclNeed.Of)];
        string command = call.CommandAbout(["acl", "check"], user, AclArguments.Of(needed, question.Role));
        if (call.Api.Host.Access.Mode == AccessMode.Off)
        {
            DecisionRow[] open = [.. needs.Select(need => RowOf(need, default) with { IsAllowed = true, Reason = "ACLs are off." })];
            return new AccessAnswer(true, $"Yes, {user} may.", [AccessFacts.UncheckedWarning(call)!], open, command);
        }

        DeliveryLinks links = await DeliveryLinks.ReadAsync(call.Cluster, DeliveryCheck.SourcesOf(needs), DeliveryCheck.CreatedBy(needs));
        DeliveryCheck moves = new(check, links.Targets);
        needs = moves.Complete(needs);
        DecisionRow[] rows =
        [
            .. needs.Select(need => moves.Obstacle(need) is { } obstacle
                ? RowOf(need, default) with { Reason = $"The name is in use: {obstacle}." }
                : RowOf(need, check.Decide(need))),
        ];
        AclRule[] refused =
        [
            .. needs.Where((_, i) => !rows[i].IsAllowed)
                .Select(need => needed[0] with { Operation = need.Operation, ResourceType = need.Type, ResourceName = need.Name }),
        ];
        string?[] warnings =
        [
            AccessFacts.UncheckedWarning(call), AccessFacts.UnknownUserWarning(call, user), HostWarning(check, needs),
            .. check.Caveats(needs).Select(caveat => $"{caveat}."),
            .. moves.Notes(needs).Append(links.Doubt).OfType<string>().Select(note => $"Note: {note}."),
        ];
        return new AccessAnswer(
            refused.Length == 0, refused.Length == 0 ? $"Yes, {user} may." : $"No, {user} lacks {AclWords.Describe(refused)}.",
            [.. warnings.OfType<string>()], rows, command);
    }

    private static DecisionRow RowOf(AclNeed need, AclDecision decision)
    {
        string reason = decision switch
        {
            { Rule: { } rule } => $"By the ACL: {AclWords.Describe(rule)}.",
            { Reason: AclReason.SuperUser } => "A super user may do everything.",
            { Reason: AclReason.Unprotected } => "No ACL covers it, and allow.everyone.if.no.acl.found is on.",
            _ => "No ACL allows it.",
        };
        return new DecisionRow(
            need.Operation.Text(), need.Type.Text(), need.Name, decision.IsAllowed, reason,
            decision.Rule is null ? null : RuleRow.Of(decision.Rule));
    }

    private static string? HostWarning(AclCheck check, AclNeed[] needs)
    {
        if (check.Client.Host != AclRule.AnyName) return null;
        string[] hosts = [.. check.HostsThatDiffer(needs)];
        return hosts.Length == 0 ? null : $"Some ACLs count only from {Words.Some(hosts)}. Name the client's address to include them.";
    }
}
