using System.Buffers;
using Chronik.Metadata;

namespace Chronik.Cli;

/// <summary>Prints ACLs in the words of the command line.</summary>
internal static class AclWords
{
    private static readonly SearchValues<char> Plain =
        SearchValues.Create("abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789._-:=/");

    /// <summary>A name as it is typed in a shell.</summary>
    public static string Quoted(string name) =>
        name.AsSpan().ContainsAnyExcept(Plain) ? $"'{name.Replace("'", @"'\''", StringComparison.Ordinal)}'" : name;

    public static string Count(int rules) => rules == 1 ? "1 ACL" : $"{rules} ACLs";

    /// <summary>A type as its option names it, such as transactional-id.</summary>
    public static string Word(this AclResourceType type) => type.Text().Replace('_', '-').ToLowerInvariant();

    public static AclRow RowOf(AclRule rule) => new(
        rule.Principal, rule.Permission.Text().ToLowerInvariant(), $"{rule.Operation}", rule.ResourceType.Word(), rule.ResourceName,
        rule.PatternType.Text().ToLowerInvariant(), rule.Host);

    public static Table TableOf(IEnumerable<AclRow> rows)
    {
        Table table = new("USER", "PERMISSION", "OPERATION", "RESOURCE", "NAME", "PATTERN", "HOST");
        foreach (AclRow row in rows) table.Add(row.Principal, row.Permission, row.Operation, row.Resource, row.Name, row.Pattern, row.Host);
        return table;
    }

    /// <summary>A rule in one line: allow User:alice Read on topic orders.</summary>
    public static string Line(AclRow rule)
    {
        string resource = rule switch
        {
            { Resource: "cluster" } => "the cluster",
            { Pattern: "prefixed" } => $"every {rule.Resource} that begins with {rule.Name}",
            { Name: AclRule.AnyName } => $"every {rule.Resource}",
            _ => $"{rule.Resource} {rule.Name}",
        };
        string host = rule.Host == AclRule.AnyName ? string.Empty : $" from {rule.Host}";
        return $"{rule.Permission} {rule.Principal} {rule.Operation} on {resource}{host}";
    }

    /// <summary>The option that names a resource.</summary>
    public static string OptionOf(AclResourceType type, string name) =>
        type == AclResourceType.Cluster ? "--cluster" : $"--{type.Word()} {Quoted(name)}";
}
