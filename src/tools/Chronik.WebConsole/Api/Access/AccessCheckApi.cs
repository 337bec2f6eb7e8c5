using Chronik.Admin;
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
            call.RequiredText("user"), call.QueryText("role"), call.QueryText("operation"), call.QueryText("topic"),
            call.QueryText("group"), call.QueryText("transactionalId"), call.Flag("cluster"), Host: call.QueryText("host"));
        AclRule[] needed = [.. AclRequests.RulesOf(question).Where(rule => question.Role is null || AclSets.IsNeeded(rule.Operation))];
        if (needed[0].Operation == AclOperation.All) throw ApiException.BadRequest("ask for one operation, not for All");
        string user = AclSets.NameOf(needed[0].Principal);
        Security.Client client = new(Principal.OfUser(user), needed[0].Host);
        AclCheck check = new(AccessFacts.AuthorizerOf(call), call.Metadata.Security.Acls, client);
        AclNeed[] needs = [.. needed.Select(AclNeed.Of)];
        string command = call.CommandAbout(["acl", "check"], user, AclArguments.Of(needed, question.Role));
        if (call.Api.Host.Access.Mode == AccessMode.Off)
        {
            AccessVerdict open = AccessVerdict.WithAclsOff(needs);
            DecisionRow[] rows = [.. open.Permissions.Select(permission => RowOf(permission) with { Reason = "ACLs are off." })];
            return new AccessAnswer(open.IsAllowed, SummaryOf(open, client), [AccessFacts.UncheckedWarning(call)!], rows, command);
        }

        DeliveryLinks links = await DeliveryLinks.ReadAsync(call.Cluster, DeliveryCheck.SourcesOf(needs), DeliveryCheck.CreatedBy(needs));
        AccessVerdict verdict = AccessVerdict.Decide(check, needs, links.Targets);
        string?[] warnings =
        [
            AccessFacts.UncheckedWarning(call), AccessFacts.UnknownUserWarning(call, user), HostWarning(verdict.HostsThatDiffer),
            .. verdict.Caveats.Select(caveat => $"{caveat}."),
            .. verdict.DeliveryNotes.Append(links.Warning).OfType<string>().Select(note => $"Note: {note}."),
        ];
        return new AccessAnswer(
            verdict.IsAllowed, SummaryOf(verdict, client), [.. warnings.OfType<string>()], [.. verdict.Permissions.Select(RowOf)], command);
    }

    private static string SummaryOf(AccessVerdict verdict, Security.Client client)
    {
        string user = client.Principal.Name;
        if (verdict.IsAllowed) return $"Yes, {user} may.";
        return $"No, {user} lacks {AclWords.Describe(verdict.Refused.Select(permission => RuleFor(permission.Need)))}.";

        AclRule RuleFor(AclNeed need) =>
            new(need.Type, need.Name, AclPatternType.Literal, client.Principal.Text, client.Host, need.Operation, AclPermission.Allow);
    }

    private static DecisionRow RowOf(PermissionVerdict permission)
    {
        (AclNeed need, AclDecision decision, string? obstacle) = permission;
        string reason = decision switch
        {
            _ when obstacle is not null => $"The name is in use: {obstacle}.",
            { Rule: { } rule } => $"By the ACL: {AclWords.Describe(rule)}.",
            { Reason: AclReason.SuperUser } => "A super user may do everything.",
            { Reason: AclReason.Unprotected } => "No ACL covers it, and allow.everyone.if.no.acl.found is on.",
            _ => "No ACL allows it.",
        };
        return new DecisionRow(
            need.Operation.Text(), need.Type.Text(), need.Name, decision.IsAllowed, reason,
            decision.Rule is null ? null : RuleRow.Of(decision.Rule));
    }

    private static string? HostWarning(string[] hosts) =>
        hosts.Length == 0 ? null : $"Some ACLs count only from {Words.FirstFew(hosts)}. Name the client's address to include them.";
}
