using System.Collections.Immutable;
using Chronik.Model;
using Chronik.Raft;

namespace Chronik.Replication;

/// <summary>Transfers leadership to an in-sync replica that is undamaged and able to write its log.</summary>
internal sealed class LeadershipTransfer(
    GroupContext group, Leadership leadership, FollowerMonitor followers, ReplicaStatistics statistics, AppendQueue appends,
    Deliveries deliveries, IStepper raft)
{
    /// <summary>How long a leader waits for its topic's settings. A node that starts usually has them much sooner.</summary>
    public static readonly TimeSpan ConfigTimeout = TimeSpan.FromSeconds(3);

    private readonly RaftCore _core = group.Core;

    /// <summary>Starts a transfer; the view shows how it ends.</summary>
    /// <param name="to">The voter that should lead; none: the best one.</param>
    /// <param name="avoid">Voters to choose only if there is no other. Ignored when <paramref name="to"/> names a voter.</param>
    /// <param name="needsFitNode">True to refuse a successor on an unfit node, which would pass the leadership back.</param>
    /// <returns>NONE if the transfer has begun; otherwise the reason why not.</returns>
    public KafkaError Begin(NodeId to, ImmutableArray<NodeId> avoid, out NodeId target, bool needsFitNode = false)
    {
        target = to;
        if (!leadership.IsServing) return KafkaError.NotLeaderOrFollower;
        NodeId best = to.IsSome ? to : Successor(avoid, excluded: []);
        if (!best.IsSome || !CanLead(best, out _)) return KafkaError.PreferredLeaderNotAvailable;
        if (needsFitNode && !IsFit(best)) return KafkaError.PreferredLeaderNotAvailable;
        target = best;
        appends.Propose(); // Earlier appends are proposed before the transfer begins.
        return TransferTo(target) ? KafkaError.None : KafkaError.NotLeaderOrFollower;
    }

    /// <summary>Called while this leader cannot take writes: transfers leadership to a replica that can, if there is one.</summary>
    public void TransferAway()
    {
        if (!_core.HasCommittedInTerm || _core.IsHandingOver) return;
        NodeId successor = Successor(avoid: [], excluded: []);
        if (successor.IsSome) TransferTo(successor);
    }

    /// <summary>
    /// A restarted node that cannot reach the controller lacks its topics' settings, or has outdated ones. Only a node that
    /// knows more of the metadata takes over. So nothing moves while all nodes are starting.
    /// </summary>
    public void TransferIfUnconfigured()
    {
        if (group.HasCurrentConfig || _core.Role != RaftRole.Leader) return;
        group.Effects.Schedule(ReplicaTask.CheckConfigured, ConfigTimeout);
        if (!_core.HasCommittedInTerm || _core.IsHandingOver) return;
        INodes nodes = group.Node.Nodes;
        KafkaOffset known = nodes.FollowedBy(group.Self);
        ImmutableArray<NodeId> uninformed = [.. _core.Membership.Voters.Where(voter => nodes.FollowedBy(voter) <= known)];
        NodeId successor = Successor(avoid: [], excluded: uninformed);
        if (successor.IsSome) TransferTo(successor);
    }

    /// <summary>A node that is still starting would pass a topic's leadership back.</summary>
    private bool IsFit(NodeId node) => group.Node.Nodes.IsFit(node) && (group.IsMetadata || !group.Node.Nodes.IsStillStarting(node));

    private bool TransferTo(NodeId successor)
    {
        if (!group.Has(ReplicaFault.TransferWithoutLocks)) deliveries.Shares?.Propose();
        return raft.Step(RaftInput.TransferTo(successor));
    }

    /// <summary>The longest log wins, then the first voter. Unfit nodes come last, and voters to avoid before them.</summary>
    private NodeId Successor(ImmutableArray<NodeId> avoid, ImmutableArray<NodeId> excluded)
    {
        NodeId best = NodeId.None;
        (bool IsFit, bool IsPreferred, LogIndex Match) bestRank = default;
        foreach (NodeId voter in _core.Membership.Voters)
        {
            if (excluded.Contains(voter) || !CanLead(voter, out LogIndex match)) continue;
            (bool IsFit, bool IsPreferred, LogIndex Match) rank = (IsFit(voter), !avoid.Contains(voter), match);
            if (best.IsSome && rank.CompareTo(bestRank) <= 0) continue;
            best = voter;
            bestRank = rank;
        }

        return best;
    }

    /// <summary>True if a replica is in sync, undamaged and able to write its log, and its node is alive and not about to stop.</summary>
    private bool CanLead(NodeId node, out LogIndex match)
    {
        match = LogIndex.Zero;
        ImmutableArray<NodeId> inSync = leadership.IsServing ? followers.InSync : _core.Membership.Voters;
        if (!inSync.Contains(node) || !group.Node.Nodes.IsAlive(node) || group.Node.Nodes.IsStopping(node)) return false;
        if (statistics.EndOf(node) == KafkaOffset.Unknown || !_core.TryGetProgress(node, out PeerProgress progress)) return false;
        match = progress.Match;
        return progress is { IsLost: false, IsRecovering: false, State: ReplicationState.Replicate };
    }
}
