using Chronik.Admin;
using Chronik.Gateway.Access;
using Chronik.Metadata;
using Chronik.Model;

namespace Chronik.WebConsole;

/// <summary>Adds and deletes ACLs with the requests of a Kafka client, and says what each change does.</summary>
internal static class AclChangesApi
{
    public static async Task<Change> AddAsync(ApiCall call, AclRequest request)
    {
        RequireAcls(call);
        AclRule[] rules = AclRequests.RulesOf(request);
        AclRule first = rules[0];
        string user = AclSets.NameOf(first.Principal);
        string who = first.Principal == AclRule.AnyUser ? "everybody" : user;
        Change change = new(
            $"{first.Permission} {who}{AclWords.OriginOf(first)}: {AclWords.Describe(rules)}.",
            call.CommandAbout(["acl", request.Deny ? "deny" : "allow"], user, AclArguments.Of(rules, request.Role)))
        {
            Warnings = [.. new AclWarnings(call).OfAdding(rules)],
        };
        if (!call.IsDry) await AclChanges.CreateAsync(call.Cluster, rules);
        return change;
    }

    public static async Task<Change> DeleteAsync(ApiCall call)
    {
        RequireAcls(call);
        RuleRow row = new(
            call.RequiredText("principal"), call.RequiredText("permission"), call.RequiredText("operation"), call.RequiredText("type"),
            call.RequiredText("pattern"), call.RequiredText("name"), call.RequiredText("host"));
        AclRule rule = call.Metadata.Security.Acls.Select(new AclFilter(Principal: row.Principal, ResourceName: row.Name))
            .FirstOrDefault(one => RuleRow.Of(one) == row)
            ?? throw new ApiException(StatusCodes.Status404NotFound, "There is no such ACL.", KafkaError.ResourceNotFound);
        Change change = new($"Delete the ACL: {AclWords.Describe(rule)}.", DeleteCommand(call, rule))
        {
            Warnings = [.. new AclWarnings(call).OfDeleting(rule)],
        };
        if (!call.IsDry) await AclChanges.DeleteAsync(call.Cluster, [AclChanges.FilterOf(rule)]);
        return change;
    }

    /// <summary>Kafka's requests for ACLs have no dry run. So the console refuses what the broker would refuse.</summary>
    private static void RequireAcls(ApiCall call)
    {
        call.Require(AclOperation.Alter, AclResource.Cluster);
        if (call.Api.Host.Access.Mode != AccessMode.Off) return;
        throw new ApiException(
            StatusCodes.Status409Conflict, "ACLs are off, so they cannot be changed. Start the nodes with chronik.kafka.acls = on, or log.",
            KafkaError.SecurityDisabled);
    }

    /// <summary>Empty for a rule that only Kafka's tools can name.</summary>
    private static string DeleteCommand(ApiCall call, AclRule rule)
    {
        string user = AclSets.NameOf(rule.Principal);
        if (rule.ResourceType is AclResourceType.DelegationToken or AclResourceType.User) return "";
        if (AclSets.PrincipalOf(user) != rule.Principal) return "";
        return call.CommandAbout(["acl", "delete"], user, AclArguments.OfDeleting(rule));
    }
}
