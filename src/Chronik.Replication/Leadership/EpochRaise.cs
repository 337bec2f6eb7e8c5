using Chronik.Model;
using Chronik.Raft;

namespace Chronik.Replication;

/// <summary>Lets a leader skip epochs that another cluster has used. Clients ignore a leader whose epoch is below one they know.</summary>
internal static class EpochRaise
{
    /// <summary>So many further elections in the other cluster need none here.</summary>
    public const int Margin = 100;

    /// <summary>A higher epoch of a source is not adopted.</summary>
    public const int SourceEpochMax = 100_000;

    /// <summary>
    /// The most epochs that an import skips. A recovery skips these too, because the backup or the surviving node may have missed a raise.
    /// </summary>
    public const int EpochsMax = SourceEpochMax + Margin;

    /// <summary>
    /// The leader steps down, and is elected again at once, with an epoch above the given one. Does nothing on a replica that does not
    /// lead, or that has reached that epoch.
    /// </summary>
    public static void Begin(GroupContext group, LeaderLease lease, IStepper raft, LeaderEpoch above)
    {
        RaftCore core = group.Core;
        if (above.Value <= core.Term.Value || !core.HasCommittedInTerm || core.IsTransferring || !lease.IsValid) return;
        raft.Step(RaftInput.SkipTerms(new Term((long)above.Value + Margin)));
    }

    /// <summary>
    /// True for a raise's request for votes that arrives after another leader's election. Its high term hides that it is outdated, and a
    /// vote would break the promise on which that leader's lease rests.
    /// </summary>
    public static bool IsOutdated(RaftCore core, in RaftMessage message) =>
        message.Kind == MessageKind.Vote && message.Has(MessageFlags.Transfer) && message.Term.Value - message.LogTerm.Value > Margin
        && core.LoyalTo is { } leader && leader != message.From;
}
