using Chronik.Admin;
using Chronik.Metadata;

namespace Chronik.Cli;

/// <summary>Prints ACLs as the rows of a table or of JSON.</summary>
internal static class AclRows
{
    public static AclRow Of(AclRule rule) => new(
        rule.Principal, rule.Permission.Word(), $"{rule.Operation}", rule.ResourceType.Word(), rule.ResourceName,
        rule.PatternType.Text().ToLowerInvariant(), rule.Host, AclWords.Describe(rule));

    public static Table TableOf(IEnumerable<AclRow> rows)
    {
        Table table = new("USER", "PERMISSION", "OPERATION", "RESOURCE", "NAME", "PATTERN", "HOST");
        foreach (AclRow row in rows) table.Add(row.Principal, row.Permission, row.Operation, row.Resource, row.Name, row.Pattern, row.Host);
        return table;
    }
}
