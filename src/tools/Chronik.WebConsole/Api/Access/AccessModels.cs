using System.Text.Json;
using Chronik.Metadata;

namespace Chronik.WebConsole;

/// <summary>The ACLs and the users. The type's name is part of the OpenAPI document.</summary>
/// <param name="Mode">The value of chronik.kafka.acls.</param>
/// <param name="SuperUsers">Null without DescribeConfigs on the cluster.</param>
/// <param name="UserCount">How many users with a password match the filter. The list may have fewer.</param>
/// <param name="Total">How many rules there are on all pages.</param>
internal sealed record RightsPage(
    string Mode, IReadOnlyList<string>? SuperUsers, int UserCount, IReadOnlyList<string> Users, int Total, int Offset,
    IReadOnlyList<RuleRow> Rows);

/// <summary>A rule of the access control list, in the words of Kafka's tools.</summary>
internal sealed record RuleRow(
    string Principal, string Permission, string Operation, string Type, string Pattern, string Name, string Host)
{
    public static RuleRow Of(AclRule rule) => new(
        rule.Principal, rule.Permission.Text(), rule.Operation.Text(), rule.ResourceType.Text(), rule.PatternType.Text(),
        rule.ResourceName, rule.Host);
}

/// <summary>Who does what with which resources. The fields are the options of <c>chronik acl</c>.</summary>
/// <param name="Role">producer or consumer; null for one operation.</param>
/// <param name="Prefix">True if the names are the beginnings of names.</param>
/// <param name="Host">The client's IP address; null for any.</param>
internal sealed record AclRequest(
    string User, string? Role = null, string? Operation = null, string? Topic = null, string? Group = null,
    string? TransactionalId = null, bool Cluster = false, bool Prefix = false, string? Host = null, bool Deny = false);

/// <param name="IsAllowed">Whether the rules allow all operations. Brokers follow the rules only with chronik.kafka.acls = on.</param>
/// <param name="Command">The command that asks the same.</param>
internal sealed record AccessAnswer(
    bool IsAllowed, string Summary, IReadOnlyList<string> Warnings, IReadOnlyList<DecisionRow> Rows, string Command);

/// <summary>The decision about one operation on one resource.</summary>
/// <param name="Rule">The rule that decides; null if none does.</param>
internal sealed record DecisionRow(string Operation, string Type, string Name, bool IsAllowed, string Reason, RuleRow? Rule);

internal sealed record UserPage(int Total, int Offset, IReadOnlyList<UserRow> Rows);

/// <param name="Rules">How many ACLs name the user.</param>
internal sealed record UserRow(string Name, IReadOnlyList<string> Mechanisms, int Rules);

/// <param name="Password">A dry run needs none.</param>
internal sealed record UserPassword(string Name, string? Password = null)
{
    /// <summary>A record would print its password.</summary>
    public override string ToString() => Name;
}

internal sealed record QuotaPage(int Total, int Offset, IReadOnlyList<QuotaRow> Rows);

/// <summary>The limits of a user, a client id or an address. An empty name stands for all without a quota of their own.</summary>
internal sealed record QuotaRow(string? User, string? ClientId, string? Address, IReadOnlyDictionary<string, double> Limits);

/// <summary>New limits. The names are those of <see cref="QuotaRow"/>.</summary>
/// <param name="Limits">A number, a text such as 1MB, or null to delete the limit.</param>
internal sealed record QuotaRequest(
    Dictionary<string, JsonElement> Limits, string? User = null, string? ClientId = null, string? Address = null);
