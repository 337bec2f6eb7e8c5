using Chronik.Metadata;

namespace Chronik.Cli;

/// <summary>Says why a node should not lead, and what it still leads.</summary>
internal static class UnfitText
{
    public static IEnumerable<string> LinesOf(NodeStatus node)
    {
        if (node.DiskProblem is { } slow && slow != node.Unfit?.Problem) yield return $"node {node.Id}: {slow}";
        if (node.Unfit is not { } unfit) yield break;
        yield return $"node {node.Id}: {unfit.Problem}";
        if (unfit.Moved > 0) yield return $"  other nodes lead {unfit.Moved} partition(s) in its place";
        if (unfit.Leaving > 0) yield return $"  it has not handed over {unfit.Leaving} partition(s) yet";
        if (unfit.Staying > 0) yield return $"  it {Staying(unfit)}";
        if (node.IsDemoted) yield return $"  chronik cluster demote {node.Id} --cancel ends its demotion";
    }

    public static string Staying(UnfitStatus unfit)
    {
        int unnamed = unfit.Staying - unfit.StayingNames.Count;
        return $"keeps leading {unfit.Staying} partition(s) that no other node can lead better: {string.Join(", ", unfit.StayingNames)}"
            + (unnamed > 0 ? $" and {unnamed} more" : string.Empty);
    }
}
