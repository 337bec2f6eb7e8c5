using System.CommandLine;
using Chronik.Metadata;
using Chronik.Model;
using Chronik.Security;
using static Chronik.Cli.CommandException;

namespace Chronik.Cli;

/// <summary>The options with which the ACL commands name operations and resources.</summary>
internal sealed class AclOptions
{
    private readonly Option<bool> _producer = new("--producer") { Description = "What a producer needs on topics and transactional ids" };
    private readonly Option<bool> _consumer = new("--consumer") { Description = "What a consumer needs on topics and groups" };
    private readonly Option<string[]> _operations =
        Repeated("--operation", "Read, Write, Create, Delete, Alter, Describe, DescribeConfigs, AlterConfigs or All");

    private readonly Option<string[]> _topics = Repeated("--topic", "A topic, or '*' for all");
    private readonly Option<string[]> _groups = Repeated("--group", "A group, or '*' for all");
    private readonly Option<string[]> _transactionalIds = Repeated("--transactional-id", "A transactional id, or '*' for all");
    private readonly Option<bool> _cluster = new("--cluster") { Description = "The cluster: its brokers, users, ACLs and quotas" };
    private readonly Option<bool> _prefix = new("--prefix") { Description = "All names that begin with the given ones" };
    private readonly Option<string> _host =
        new("--host") { Description = "The client's IP address, or a network: 10.0.0.0/8", HelpName = "IP" };

    public AclOptions() => _operations.CompletionSources.Add(AclOperations.Names);

    /// <param name="hasOperations">Whether the command takes --producer, --consumer and --operation.</param>
    /// <param name="hasPrefix">Whether the command takes --prefix.</param>
    public Command AddTo(Command command, bool hasOperations = true, bool hasPrefix = true)
    {
        List<Option> options = hasOperations ? [_producer, _consumer, _operations] : [];
        options.AddRange([_topics, _groups, _transactionalIds, _cluster]);
        if (hasPrefix) options.Add(_prefix);
        foreach (Option option in options.Append(_host)) command.Add(option);
        return command;
    }

    /// <exception cref="CommandException">A value is not understood.</exception>
    public AclSelection Read(Session session)
    {
        AclPatternType pattern = session.Get(_prefix) ? AclPatternType.Prefixed : AclPatternType.Literal;
        List<AclTarget> targets =
        [
            .. Targets(_topics, AclResourceType.Topic), .. Targets(_groups, AclResourceType.Group),
            .. Targets(_transactionalIds, AclResourceType.TransactionalId),
        ];
        if (session.Get(_prefix) && targets.Count == 0) throw Usage("--prefix needs --topic, --group or --transactional-id");
        if (session.Get(_cluster)) targets.Add(new AclTarget(AclResourceType.Cluster, AclRule.ClusterName, AclPatternType.Literal));
        return new AclSelection(
            session.Get(_producer), session.Get(_consumer), [.. (session.Get(_operations) ?? []).Select(OperationOf)], targets,
            HostOf(session.Get(_host)));

        IEnumerable<AclTarget> Targets(Option<string[]> option, AclResourceType type) =>
            (session.Get(option) ?? []).Distinct().Select(name => name.Length > 0
                ? new AclTarget(type, name, pattern)
                : throw Usage($"{option.Name} is empty; '*' means all"));
    }

    private static Option<string[]> Repeated(string name, string description) =>
        new(name) { Description = $"{description}; may be repeated", HelpName = "NAME" };

    private static AclOperation OperationOf(string given)
    {
        if (AclOperations.Parse(given) is { } operation) return operation;
        string help = Nearest.Question(given, AclOperations.Names);
        throw Usage($"there is no operation {given}{(help.Length > 0 ? help : $"; there are {string.Join(", ", AclOperations.Names)}")}");
    }

    private static string? HostOf(string? given) => given is null or AclRule.AnyName ? given : HostOption.ReadForAcl(given);
}
