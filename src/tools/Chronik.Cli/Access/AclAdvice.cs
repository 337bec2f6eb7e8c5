using Chronik.Admin;
using Chronik.Metadata;
using Chronik.Security;

namespace Chronik.Cli;

/// <summary>The commands that would allow what a check has refused.</summary>
internal static class AclAdvice
{
    public static IEnumerable<string> For(Principal principal, AclSelection selection, IReadOnlyList<AclNeed> refused, AclCheck check)
    {
        List<string> commands = [];
        AclCheck repaired = check;

        // A deny rule wins over every allow rule, so the advice first deletes each one that applies.
        while (refused.Select(repaired.Decide).FirstOrDefault(IsDenial).Rule is { } denial)
        {
            commands.Add(ShellCommand.LineWithName(["acl", "delete"], AclSets.NameOf(denial.Principal), AclArguments.OfDeleting(denial)));
            repaired = repaired with { Acls = repaired.Acls.Remove(denial) };
        }

        AclRule[] missing = [.. refused.Where(need => !repaired.Decide(need).IsAllowed).Select(RuleFor)];
        return commands.Concat(Grants(selection, missing)
            .Select(options => ShellCommand.LineWithName(["acl", "allow"], principal.Name, options)));

        AclRule RuleFor(AclNeed need) =>
            new(need.Type, need.Name, AclPatternType.Literal, principal.Text, check.Client.Host, need.Operation, AclPermission.Allow);
    }

    private static bool IsDenial(AclDecision decision) => decision is { IsAllowed: false, Reason: AclReason.Rule };

    /// <summary>
    /// The options of each <c>acl allow</c> command. A set is the operations that --producer or --consumer stands for. If every selected
    /// resource lacks a rule, one command names the set. Otherwise each resource gets a command for its missing operations.
    /// </summary>
    private static IEnumerable<List<string>> Grants(AclSelection selection, AclRule[] missing)
    {
        ILookup<(AclResourceType, string), AclRule> byResource = missing.ToLookup(rule => (rule.ResourceType, rule.ResourceName));
        bool lacksAll = selection.Targets.All(target => byResource.Contains((target.Type, target.Name)));
        bool isOneSet = selection is { Operations.Count: 0, LacksGroup: false } && selection.IsProducer != selection.IsConsumer;
        if (lacksAll && isOneSet && byResource.Count == selection.Targets.Count)
            return [AclArguments.Of(missing, selection.IsProducer ? "producer" : "consumer")];
        return byResource.Select(rules => AclArguments.Of([.. rules]));
    }
}
