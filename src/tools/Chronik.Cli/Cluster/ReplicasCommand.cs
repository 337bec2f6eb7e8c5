using System.CommandLine;
using System.Globalization;

namespace Chronik.Cli;

/// <summary><c>chronik topic replicas</c>: changes the replication factor of a topic, or of all.</summary>
internal static class ReplicasCommand
{
    public const string Verb = "topic replicas";

    public static Command Create(ClusterCommands cluster)
    {
        // One argument, because the parser would take the count after --all for a topic.
        Argument<string[]> words = new("TOPIC COUNT")
        {
            Description = "The topic, unless --all is given, and its new number of replicas",
            Arity = ArgumentArity.ZeroOrMore,
        };
        Option<bool> all = new("--all") { Description = "All topics, also the internal ones" };
        Command command = new("replicas", "Changes the replication factor of a topic, and waits until its replicas are in sync")
        {
            words, all, cluster.DryRun, cluster.NoWait,
        };
        command.Validators.Add(given =>
        {
            if (Read(given.GetValue(words) ?? [], given.GetValue(all)) is null)
                given.AddError($"{Verb} takes TOPIC COUNT or --all COUNT, where COUNT is a whole number");
        });
        return cluster.OverHttp(command, Verb, (run, parsed) =>
        {
            (string? topic, int factor) = Read(parsed.GetValue(words)!, cluster.Get(parsed, all))!.Value;
            return run.ChangeFactorAsync(topic, factor);
        });
    }

    /// <summary>Null if the words do not fit.</summary>
    private static (string? Topic, int Factor)? Read(string[] words, bool isAll)
    {
        if (words.Length != (isAll ? 1 : 2) || words[0].Length == 0) return null;
        if (!int.TryParse(words[^1], NumberStyles.None, CultureInfo.InvariantCulture, out int factor)) return null;
        return (isAll ? null : words[0], factor);
    }
}
