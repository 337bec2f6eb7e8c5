using Chronik.Admin;
using static Chronik.Admin.Problem;

namespace Chronik.WebConsole;

/// <summary>Makes one problem of lost nodes, a missing controller and unavailable partitions, however many symptoms there are.</summary>
internal sealed class Outage(ClusterReport cluster)
{
    private readonly NodeRow[] _down = [.. cluster.Nodes.Where(node => node.IsDown())];

    /// <summary>Nodes that run, but whose replicas may not catch up.</summary>
    private readonly NodeRow[] _doubtful = [.. cluster.Nodes.Where(node => node.IsIll() || node.IsSilent())];

    private ProblemCounts Counts => cluster.Partitions;

    private bool HasController => cluster.Controller >= 0;

    private bool HasUnavailable => Counts.Leaderless + Counts.UnderMinIsr > 0;

    /// <summary>A standby has no vote.</summary>
    private bool HasMajority =>
        2 * cluster.Nodes.Count(node => node.Use != "standby" && !node.IsDown()) > cluster.Nodes.Count(node => node.Use != "standby");

    /// <summary>Null if there is no outage, and all replicas are in sync.</summary>
    public Problem? Describe()
    {
        bool isBad = _down.Length > 0 || !HasController || HasUnavailable;
        if (!isBad && Counts.UnderReplicated == 0) return null;
        return new(ProblemKinds.Outage, _down.Length > 0 ? _down.Names() : "the cluster", isBad ? Bad : Warn, Headline(), StatusCommand)
        {
            More = OtherSymptoms(),
            Clients = WhatClientsNotice(),
            Advice = $"{Advise()} This command shows the state:",
            SinceMs = _down.All(node => node.HeardAt is not null) ? _down.Min(node => node.HeardAt) * 1000 : null,
        };
    }

    private static string PartitionsHave(int count) => $"{Words.Count(count, "partition")} {(count == 1 ? "has" : "have")}";

    private string Headline()
    {
        if (_down.Length > 0) return Sentence($"{_down.Names()} {(_down.Length > 1 ? "are" : "is")} unreachable");
        if (!HasController) return "There is no controller.";
        return HasUnavailable ? "Some partitions are not available." : "Some replicas are behind.";
    }

    private string? OtherSymptoms()
    {
        int up = cluster.Nodes.Count - _down.Length;
        return Join(
            HasMajority || cluster.Nodes.Count == 0
                ? null
                : $"The majority is gone: only {up} of {cluster.Nodes.Count} nodes {(up > 1 ? "are" : "is")} up.",
            _down.Length > 0 && !HasController ? "There is no controller." : null,
            Counts.UnderMinIsr > 0 ? $"{PartitionsHave(Counts.UnderMinIsr)} too few replicas in sync." : null,
            Counts.UnderReplicated > 0 ? $"{PartitionsHave(Counts.UnderReplicated)} replicas out of sync." : null);
    }

    private string? WhatClientsNotice()
    {
        string? frozen = HasController ? null : "Topics cannot be created or changed.";

        // A node that is cut off cannot tell whether the others are down.
        bool isCutOff = cluster.Nodes.Any(node => node.Id == cluster.Self && node.Unfit?.Reason == "cut-off");
        string? stopped = Join(
            "Producers and consumers wait, and then time out.", frozen,
            isCutOff ? $"But if only node {cluster.Self} is cut off, the other nodes serve the clients." : null);
        if (Counts.Leaderless > 0 && Counts.Leaderless == Counts.All) return Join("No partition can be written or read.", stopped);
        if (!HasMajority) return Join("Partitions that have lost their majority cannot be written or read.", stopped);
        string? doubt = _doubtful.Length > 0 ? $"Partitions that need {_doubtful.Names()} may be slow, or stop." : null;
        string? losses = Join(
            Counts.Leaderless > 0 ? "Producers and consumers of a partition without a leader wait, and then time out." : null,
            Counts.UnderMinIsr > 0 ? "Writes with acks=all fail with NOT_ENOUGH_REPLICAS where too few replicas are in sync." : null);
        if (losses is not null) return Join(losses, doubt ?? "The other partitions work.", frozen);
        if (_down.Length == 0) return Join(doubt, frozen) ?? "Nothing. But the loss of a node may stop writes or reads.";
        return Join($"Connections to {_down.Names()} break.", doubt ?? "Clients go on with the other nodes by themselves.", frozen);
    }

    private string Advise()
    {
        bool lacksLeader = !HasController || Counts.Leaderless > 0;
        if (_down.Length == 0)
        {
            if (_doubtful.Length > 0) return $"Repair {_doubtful.Names()}, and stop no other node meanwhile.";
            return lacksLeader
                ? "An election takes about a second. If it does not end, check the network between the nodes."
                : "Wait: the replicas catch up by themselves.";
        }

        string start = $"Start {_down.Names()} again";
        if (!HasMajority) return $"{start} with the same data, or repair the network to node {cluster.Self}.";
        string catchUp = $"{start}: {(_down.Length > 1 ? "they catch up by themselves" : "it catches up by itself")}. "
            + "Stop no other node before all partitions are in sync.";

        // The cluster refuses to remove a node that a partition cannot do without.
        if (lacksLeader) return catchUp;
        int first = _down[0].Id;
        return $"{catchUp} Only if node {first} will never come back, add another node, and run chronik cluster remove {first}.";
    }
}
