using Chronik.Admin;
using Chronik.Metadata;
using static Chronik.Admin.Problem;

namespace Chronik.WebConsole;

/// <summary>The problem of a node that runs, but should not lead: why, what has moved, and what stays on it and suffers.</summary>
internal static class UnfitProblem
{
    public static Problem Of(int node, UnfitStatus unfit)
    {
        int led = unfit.Leaving + unfit.Staying;
        bool isBad = unfit.IsStalled || (unfit.Reason == "full-disk" && led > 0);
        bool isDemoted = unfit.Reason == "demoted";
        return new(
            ProblemKinds.UnfitNode, $"node {node}", isBad ? Bad : Warn, Sentence($"node {node}: {unfit.Problem}"),
            isDemoted ? $"chronik cluster demote {node} --cancel" : StatusCommand)
        {
            More = Leaderships(unfit),
            Clients = led > 0
                ? $"It leads {Words.Count(led, "partition")}. There, {Suffering(unfit)}."
                : "It leads no partition, so they use other nodes.",
            Advice = isDemoted ? "When it may lead again, run:" : $"{CureOf(unfit.Reason)} This command shows the state:",
        };
    }

    private static string CureOf(string reason) => reason switch
    {
        "slow-disk" => "Check its disk, and stop no other node meanwhile.",
        "full-disk" => "Free space on its disk, or enlarge it.",
        "cut-off" => "Repair the network between the nodes.",
        "stalled" => "Check its disk, and read its log. If the stall lasts, restart it, but stop no other node.",
        "failed-storage" => "Check its disk and its data folder, and restart it. Stop no other node meanwhile.",
        _ => "Read its log.",
    };

    private static string Suffering(UnfitStatus unfit) => unfit switch
    {
        { Reason: "failed-storage" } => "writes fail",
        { IsStalled: true } => "producers and consumers wait, and then time out",
        { Reason: "full-disk" } => "writes are refused",
        { Reason: "slow-disk" } => "writes are slow",
        _ => "its faults still affect clients",
    };

    private static string? Leaderships(UnfitStatus unfit)
    {
        int unnamed = unfit.Staying - unfit.StayingNames.Count;
        string staying = string.Join(", ", unfit.StayingNames) + (unnamed > 0 ? $" and {unnamed} more" : "");
        return Join(
            unfit.Moved > 0 ? $"Other nodes lead {Words.Count(unfit.Moved, "partition")} in its place." : null,
            unfit.Leaving > 0 ? $"It has not handed over {Words.Count(unfit.Leaving, "partition")} yet." : null,
            unfit.Staying > 0 ? $"It keeps leading what no other node can lead better: {staying}." : null);
    }
}
