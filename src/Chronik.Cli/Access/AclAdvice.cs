using Chronik.Clients;
using Chronik.Metadata;
using Chronik.Security;

namespace Chronik.Cli;

/// <summary>The commands that would allow what a check has refused.</summary>
internal static class AclAdvice
{
    public static IEnumerable<string> For(Principal principal, AclSelection selection, IReadOnlyList<Need> refused, AclCheck check)
    {
        List<string> commands = [];
        AclCheck repaired = check;
        while (refused.Select(repaired.Decide).FirstOrDefault(IsDenial).Rule is { } denial)
        {
            commands.Add(Deletion(denial));
            repaired = repaired.Without(denial);
        }

        Need[] missing = [.. refused.Where(need => !repaired.Decide(need).IsAllowed)];
        string user = AclWords.Quoted(principal.Name);
        string host = HostOption(selection.Host ?? AclRule.AnyName);
        return commands.Concat(Grants(selection, missing).Select(grant => $"chronik acl allow {user} {grant}{host}"));
    }

    private static bool IsDenial(AclDecision decision) => decision is { IsAllowed: false, Reason: AclReason.Rule };

    /// <summary>Names the whole set if all of it is missing. Otherwise names no more than is missing.</summary>
    private static IEnumerable<string> Grants(AclSelection selection, Need[] missing)
    {
        bool lacksAll = selection.Targets.All(target => missing.Any(need => need.Type == target.Type && need.Name == target.Name));
        bool isOneSet = selection is { Operations.Count: 0, LacksGroup: false } && selection.IsProducer != selection.IsConsumer;
        if (lacksAll && isOneSet)
        {
            IEnumerable<string> resources = selection.Targets.Select(target => AclWords.OptionOf(target.Type, target.Name));
            return [$"{(selection.IsProducer ? "--producer" : "--consumer")} {string.Join(' ', resources)}"];
        }

        return missing.GroupBy(need => AclWords.OptionOf(need.Type, need.Name))
            .Select(resource => $"{string.Concat(resource.Select(need => $"--operation {need.Operation} "))}{resource.Key}");
    }

    private static string Deletion(AclRule rule) =>
        $"chronik acl delete {AclWords.Quoted(AclSets.NameOf(rule.Principal))} --deny --operation {rule.Operation} "
        + AclWords.OptionOf(rule.ResourceType, rule.ResourceName)
        + (rule.PatternType == AclPatternType.Prefixed ? " --prefix" : string.Empty)
        + HostOption(rule.Host);

    private static string HostOption(string host) => host == AclRule.AnyName ? string.Empty : $" --host {AclWords.Quoted(host)}";
}
