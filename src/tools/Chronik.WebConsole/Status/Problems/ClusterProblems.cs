using Chronik.Admin;
using Chronik.Metadata;
using static Chronik.Admin.Problem;

namespace Chronik.WebConsole;

/// <summary>The problems of nodes, partitions and the backup. Nodes with the same problem share an entry.</summary>
internal static class ClusterProblems
{
    public static IReadOnlyList<Problem> Of(ClusterReport cluster)
    {
        // The entry of an outage covers its symptoms, and that of an unfit node covers its fault.
        Problem? outage = new Outage(cluster).Describe();
        IEnumerable<NodeRow> unfit =
            cluster.Nodes.Where(node => node.Unfit is { } verdict && !node.IsDown() && (outage is null || verdict.Reason != "cut-off"));
        IEnumerable<NodeRow> unexplained = cluster.Nodes.Where(node => node.Report switch
        {
            null or { Problem: null } => false,
            { Symptom: not null } => outage is null,
            { Problem: var own } => !node.IsIll() && own != node.Unfit?.Problem,
        });
        Problem?[] all =
        [
            .. unfit.Select(node => UnfitProblem.Of(node.Id, node.Unfit!)), outage, OfSilence(cluster),
            .. unexplained.GroupBy(node => node.Report!.Problem!).Select(alike => OfNodes([.. alike], alike.Key)),
            OfRisks(cluster), .. cluster.Backup is { } backup ? OfBackup(backup) : [],
        ];
        return [.. all.OfType<Problem>()];
    }

    public static bool IsDown(this NodeRow node) => node.State == "down";

    public static bool IsSilent(this NodeRow node) => node.State == "silent";

    /// <summary>True for a node that runs, but has found a fault in itself.</summary>
    public static bool IsIll(this NodeRow node) => !node.IsDown() && node.Unfit is { Reason: not "demoted" };

    /// <summary>Such as "nodes 1, 2 and 3".</summary>
    public static string Names(this NodeRow[] nodes) =>
        nodes.Length == 1 ? $"node {nodes[0].Id}" : $"nodes {string.Join(", ", nodes[..^1].Select(node => node.Id))} and {nodes[^1].Id}";

    private static Problem OfNodes(NodeRow[] nodes, string problem) =>
        new(ProblemKinds.Node, nodes.Names(), Warn, Sentence($"{nodes.Names()}: {problem}"), StatusCommand);

    private static Problem? OfSilence(ClusterReport cluster)
    {
        NodeRow[] silent = [.. cluster.Nodes.Where(node => node.IsSilent() && !node.IsIll())];
        if (silent.Length == 0) return null;
        string what = Sentence($"{silent.Names()} {(silent.Length > 1 ? "do not answer" : silent[0].Why)}");
        return new(ProblemKinds.SilentNode, silent.Names(), Warn, $"{what} Some figures are missing.", StatusCommand)
        {
            Clients = "Answers may be late.",
            Advice = $"Read the log of {silent.Names()}.",
        };
    }

    private static Problem? OfRisks(ClusterReport cluster)
    {
        IReadOnlyList<TopicRisk> risks = cluster.AtRisk;
        if (risks.Count == 0) return null;
        string losses = string.Join(" or ", risks.Select(risk => risk.Loss).Distinct().Order(StringComparer.Ordinal));
        int rest = cluster.AtRiskCount - risks.Count;
        return new(
            ProblemKinds.TopicsAtRisk, $"topic {Words.FirstFew(risks.Select(risk => risk.Topic))}", Warn,
            $"The loss of one {losses} would stop {Words.Count(cluster.AtRiskCount, "topic")}.", StatusCommand)
        {
            More = Join([.. risks.Select(risk => $"{risk.Topic}: {risk.Reason}."), rest > 0 ? $"And {rest} more." : null]),
            Advice = $"Run {string.Join("; ", risks.Select(risk => risk.Cure).Distinct())}. This command names each topic with its cure:",
        };
    }

    private static IEnumerable<Problem> OfBackup(BackupStatus backup)
    {
        Problem warning = new(ProblemKinds.Backup, "the backup", Warn, "The object store weakens a promise.", StatusCommand);
        if (backup.Problem is { } cause)
        {
            yield return warning with { What = "Nothing is copied to the backup.", More = cause };
        }
        else if (backup.LostObjects > 0)
        {
            yield return warning with
            {
                Level = Bad,
                What = $"The backup lacks {Words.Count(backup.LostObjects, "object")} that the brokers cannot replace by themselves.",
                Advice = "Put them back. This command names the records:",
                Command = "chronik cluster verify --quick",
            };
        }

        foreach (string weakness in backup.Warnings ?? []) yield return warning with { More = weakness };
    }
}
