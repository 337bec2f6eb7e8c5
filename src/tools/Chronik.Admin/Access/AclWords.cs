using Chronik.Metadata;

namespace Chronik.Admin;

/// <summary>Writes ACLs for people, in the commands and in the console.</summary>
internal static class AclWords
{
    /// <summary>A type as its option names it, such as transactional-id.</summary>
    public static string Word(this AclResourceType type) => type.Text().Replace('_', '-').ToLowerInvariant();

    public static string Word(this AclPermission permission) => permission.Text().ToLowerInvariant();

    /// <summary>One rule, such as "allow User:alice Read on topic orders".</summary>
    public static string Describe(AclRule rule) => $"{rule.Permission.Word()} {rule.Principal} {Describe([rule])}{OriginOf(rule)}";

    /// <summary>Rules of one principal, such as "Read, Describe on topic orders, and Read on group billing".</summary>
    public static string Describe(IEnumerable<AclRule> rules) => string.Join(", and ", rules.GroupBy(ResourceOf).Select(
        same => $"{string.Join(", ", same.Select(rule => rule.Operation))} on {same.Key}"));

    public static string OriginOf(AclRule rule) => rule.Host == AclRule.AnyName ? "" : $" from {rule.Host}";

    public static string ResourceOf(AclRule rule) => rule switch
    {
        { ResourceType: AclResourceType.Cluster } => "the cluster",
        { PatternType: AclPatternType.Prefixed } => $"every {rule.ResourceType.Word()} that begins with {rule.ResourceName}",
        { ResourceName: AclRule.AnyName } => $"every {rule.ResourceType.Word()}",
        _ => $"{rule.ResourceType.Word()} {rule.ResourceName}",
    };
}
