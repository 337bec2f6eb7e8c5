using Chronik.Admin;
using Chronik.Metadata;
using Chronik.Security;
using static Chronik.Cli.CommandException;

namespace Chronik.Cli;

/// <summary>A resource, or with a prefix several, as a command line names them.</summary>
internal sealed record AclTarget(AclResourceType Type, string Name, AclPatternType Pattern);

/// <summary>The operations and resources of an ACL command.</summary>
/// <param name="Host">Null if the command names none.</param>
internal sealed record AclSelection(
    bool IsProducer, bool IsConsumer, IReadOnlyList<AclOperation> Operations, IReadOnlyList<AclTarget> Targets, string? Host)
{
    public bool HasOperations => IsProducer || IsConsumer || Operations.Count > 0;

    public bool LacksGroup => IsConsumer && !Has(AclResourceType.Group);

    /// <summary>The operations of --producer and --consumer.</summary>
    public IEnumerable<AclOperation> RoleOperationsFor(AclResourceType type) =>
        (IsProducer ? AclSets.OfProducer(type) : []).Union(IsConsumer ? AclSets.OfConsumer(type) : []);

    /// <summary>Requires operations and resources that fit each other, so that each rule can take effect.</summary>
    /// <param name="command">The command's name, for messages.</param>
    /// <exception cref="CommandException">Something is missing, or does not fit.</exception>
    public void RequireComplete(string command)
    {
        if (!HasOperations) throw Usage($"{command} needs --producer, --consumer or --operation");
        if (Targets.Count == 0) throw Usage($"{command} needs --topic, --group, --transactional-id or --cluster");
        foreach (AclTarget target in Targets)
        {
            RequireName(target);
            RequireOperations(target.Type);
        }

        bool isClient = IsProducer || IsConsumer;
        if (isClient && !Has(AclResourceType.Topic)) throw Usage($"{(IsProducer ? "--producer" : "--consumer")} needs --topic");
    }

    /// <summary>The rules that --producer, --consumer and --operation stand for.</summary>
    public IReadOnlyList<AclRule> RulesFor(string principal, AclPermission permission) =>
    [
        .. Targets.SelectMany(target => AclSets.OperationsFor(permission, RoleOperationsFor(target.Type)).Union(Operations)
            .Select(operation =>
                new AclRule(target.Type, target.Name, target.Pattern, principal, Host ?? AclRule.AnyName, operation, permission))),
    ];

    /// <summary>Whether a rule has the selected host, operations and exact resources. An empty part matches every rule.</summary>
    public bool MatchesExactly(AclRule rule) =>
        HasHostOf(rule)
        && (Targets.Count == 0 || Targets.Contains(new AclTarget(rule.ResourceType, rule.ResourceName, rule.PatternType)))
        && (!HasOperations || RoleOperationsFor(rule.ResourceType).Concat(Operations).Contains(rule.Operation));

    /// <summary>Whether a rule applies to one of these resources, also by its prefix or by *.</summary>
    public bool IsCoveredBy(AclRule rule) =>
        (Host is null || HostAddress.Covers(rule.Host, Host))
        && (Targets.Count == 0 || Targets.Any(target => Covering(target).Matches(rule)));

    private static AclFilter Covering(AclTarget target) =>
        new(target.Type, target.Name, target.Pattern == AclPatternType.Literal ? AclPatternType.Match : target.Pattern);

    private static void RequireName(AclTarget target)
    {
        if (target is { Name: AclRule.AnyName, Pattern: AclPatternType.Literal }) return;
        string option = OptionOf(target.Type, target.Name);
        if (target.Name == AclRule.AnyName) throw Usage($"{option} means all names only without --prefix");
        if (target.Name.EndsWith('*'))
            throw Usage($"{option}: ACLs have no wildcards. Write {OptionOf(target.Type, target.Name.TrimEnd('*'))} --prefix");
        if (target.Type == AclResourceType.Topic && TopicNames.Refusal(target.Name) is not null)
            throw Usage($"{option}: no topic can have this name. For several topics, repeat --topic");
    }

    private static string OptionOf(AclResourceType type, string name) => ShellCommand.Join(AclArguments.OfResource(type, name));

    private void RequireOperations(AclResourceType type)
    {
        if (Operations.Count == 0 && !RoleOperationsFor(type).Any())
            throw Usage($"{(IsProducer ? "a producer" : "a consumer")} needs no --{type.Word()}");
        AclOperation[] possible = AclOperations.PossibleOn(type);
        if (Operations.Except(possible).ToArray() is [AclOperation other, ..])
            throw Usage($"a {type.Word()} has no operation {other}; it has {string.Join(", ", possible)}");
    }

    private bool Has(AclResourceType type) => Targets.Any(target => target.Type == type);

    private bool HasHostOf(AclRule rule) => Host is null || Host == rule.Host;
}
