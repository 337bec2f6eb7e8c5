using Chronik.Metadata;

namespace Chronik.Admin;

/// <summary>Writes rules as the options of <c>chronik acl</c>.</summary>
internal static class AclArguments
{
    public static string[] OfResource(AclResourceType type, string name) =>
        type == AclResourceType.Cluster ? ["--cluster"] : [$"--{type.Word()}", name];

    /// <summary>The options for rules with the same principal and host.</summary>
    /// <param name="role">Producer or consumer, in lower case. Null if all resources have the same operations.</param>
    public static List<string> Of(IReadOnlyList<AclRule> rules, string? role = null)
    {
        List<string> options = role is null ? [.. rules.Select(rule => rule.Operation).Distinct().SelectMany(OfOperation)] : [$"--{role}"];
        foreach ((AclResourceType type, string name) in rules.Select(rule => (rule.ResourceType, rule.ResourceName)).Distinct())
            options.AddRange(OfResource(type, name));
        if (rules.Any(rule => rule.PatternType == AclPatternType.Prefixed)) options.Add("--prefix");
        if (rules[0].Host != AclRule.AnyName) options.AddRange("--host", rules[0].Host);
        return options;
    }

    /// <summary>The options with which <c>chronik acl delete</c> takes this rule and no other.</summary>
    public static List<string> OfDeleting(AclRule rule)
    {
        List<string> options = [$"--{rule.Permission.Word()}", .. Of([rule])];

        // Without a host, the command would also delete the same rule for other addresses.
        if (rule.Host == AclRule.AnyName) options.AddRange("--host", AclRule.AnyName);
        return options;
    }

    private static string[] OfOperation(AclOperation operation) => ["--operation", $"{operation}"];
}
