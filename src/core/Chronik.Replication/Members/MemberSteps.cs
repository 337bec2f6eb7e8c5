using System.Collections.Immutable;
using Chronik.Model;
using Chronik.Raft;

namespace Chronik.Replication;

/// <summary>The next thing that a leader does to give its group the wanted members.</summary>
internal enum MemberStep
{
    Wait, // Nothing now: a change is under way, or a member has not caught up yet.
    Change,
    Claim, // Have the metadata record this term of leadership. Until then, the wanted members may be out of date.
    Reached, // The group has the wanted members, and that is committed. The end of a move is reported.
}

/// <summary>
/// The steps from a group's present members to the wanted ones (Raft thesis, chapter 4). New nodes learn first; then they replace the
/// voters that leave, through the joint configuration. Each step follows from what the leader sees, so a new leader simply continues. Only
/// used on a leader.
/// </summary>
/// <param name="followedBy">How far a node has followed the metadata: the first record that it has not read.</param>
internal sealed class MemberSteps(NodeId self, TimeProvider time, Func<NodeId, KafkaOffset> followedBy)
{
    /// <summary>A member has caught up if its round took at most this long (thesis, 4.2.1). Commits wait for it no longer.</summary>
    private static readonly TimeSpan QuickRoundMax = TimeSpan.FromSeconds(1);

    private readonly Dictionary<NodeId, Round> _rounds = [];

    /// <summary>Called when other members are wanted, or a term of leadership begins.</summary>
    public void Begin() => _rounds.Clear();

    /// <summary>Measures how fast a member catches up. A busy leader would call <see cref="Next"/> too late for that.</summary>
    public void Acknowledged(RaftCore core, NodeId node)
    {
        if (!_rounds.TryGetValue(node, out Round round) || !core.TryGetProgress(node, out PeerProgress progress)
            || progress.Match < round.Goal) return;
        long now = time.GetTimestamp();
        _rounds[node] = new Round(core.LastIndex, now, time.GetElapsedTime(round.BeganAt, now) <= QuickRoundMax);
    }

    /// <param name="isConfirmed">See <see cref="TargetMembers.IsConfirmedBy"/>. Nothing is proposed before.</param>
    /// <param name="target">The membership that the group should have next.</param>
    public MemberStep Next(RaftCore core, TargetMembers wanted, bool isConfirmed, out Membership target)
    {
        Membership now = core.Membership;
        target = now;
        if (!core.IsMembershipCommitted) return MemberStep.Wait;
        bool hasWantedVoters = now.Voters.Length == wanted.Voters.Length && now.Voters.All(wanted.Voters.Contains);
        bool mayVote = hasWantedVoters || CanVote(core, wanted);
        ImmutableArray<NodeId> voters = mayVote ? wanted.Voters : now.Voters;
        IEnumerable<NodeId> learners = mayVote ? wanted.Learners : wanted.Learners.Union(wanted.Voters);
        target = new Membership(voters, learners: [.. learners.Except(voters)]);

        bool isReached = hasWantedVoters && target == now;
        bool changesOrReports = !isReached || wanted.IsMove;
        if (changesOrReports && !isConfirmed) return MemberStep.Claim;
        if (target != now) return MemberStep.Change;
        return isReached ? MemberStep.Reached : MemberStep.Wait;
    }

    /// <summary>
    /// True if the wanted voters may vote: every new one has caught up, and so has a majority of all. Otherwise commits might wait for
    /// them, and entries be on too few replicas. For a move, a new voter must also have read the move in the metadata: its node may have
    /// held this replica before, and deletes it when it reads the old removal.
    /// </summary>
    private bool CanVote(RaftCore core, TargetMembers wanted)
    {
        bool areAllNewReady = true;
        int ready = 0;
        foreach (NodeId node in wanted.Voters)
        {
            bool isNew = !core.Membership.Voters.Contains(node);
            bool isReady = node == self || HasCaughtUp(core, node);
            if (isNew && wanted.IsMove) isReady &= followedBy(node) > wanted.Move;
            if (isReady) ready++;
            else if (isNew) areAllNewReady = false; // No early return: HasCaughtUp also starts the other members' rounds.
        }

        return areAllNewReady && ready > wanted.Voters.Length / 2;
    }

    /// <summary>Also starts a round for a member that is behind, and drops the round of one that does not replicate.</summary>
    private bool HasCaughtUp(RaftCore core, NodeId node)
    {
        if (!core.TryGetProgress(node, out PeerProgress progress) || progress.IsLost || progress.IsRecovering
            || progress.State != ReplicationState.Replicate)
        {
            _rounds.Remove(node);
            return false;
        }

        if (progress.Match >= core.LastIndex) return true;
        if (_rounds.TryGetValue(node, out Round round)) return round.WasLastQuick && time.GetElapsedTime(round.BeganAt) <= QuickRoundMax;
        _rounds.Add(node, new Round(core.LastIndex, time.GetTimestamp(), WasLastQuick: false));
        return false;
    }

    /// <summary>
    /// One round of catching up. It ends when the member holds <c>Goal</c>, the last entry at the round's start. <c>WasLastQuick</c> is
    /// true if the previous round took at most <c>QuickRoundMax</c>.
    /// </summary>
    private readonly record struct Round(LogIndex Goal, long BeganAt, bool WasLastQuick);
}
