using Chronik.Model;
using Chronik.Raft;

namespace Chronik.Replication;

/// <summary>
/// Gives the group the wanted members, step by step (<see cref="MemberSteps"/>). Before a leader changes or reports anything, it has its
/// term recorded in the metadata, so that it knows everything that earlier leaders knew.
/// </summary>
internal sealed class MembershipChange(GroupContext group, Leadership leadership, FollowerMonitor followers, IStepper raft)
{
    private static readonly TimeSpan StepInterval = TimeSpan.FromMilliseconds(50);
    private static readonly TimeSpan RepeatInterval = TimeSpan.FromSeconds(1);

    private readonly MemberSteps _steps = new(group.Self, group.Node.Time, group.Node.Nodes.FollowedBy);
    private TargetMembers? _wanted;
    private bool _isSettled; // True if nothing is left to do for _wanted.
    private long _claimedAt;
    private long _reportedAt;

    public void SetTarget(TargetMembers wanted)
    {
        bool isUnchanged = _wanted is not null && _wanted.Move == wanted.Move
            && _wanted.Voters.SequenceEqual(wanted.Voters) && _wanted.Learners.SequenceEqual(wanted.Learners);
        if (isUnchanged) return;
        _wanted = wanted;
        Begin();
    }

    /// <summary>Called when other members are wanted, or leadership begins.</summary>
    public void Begin()
    {
        _isSettled = _wanted is null;
        _claimedAt = 0;
        _reportedAt = 0;
        _steps.Begin();
        if (IsInProgress) group.Effects.Schedule(ReplicaTask.ChangeMembers);
    }

    /// <summary>
    /// Called when leadership ends. Only the controller chooses the members of the metadata, so its choice is outdated by its next term.
    /// </summary>
    public void End()
    {
        if (group.IsMetadata) _wanted = null;
    }

    public void Continue()
    {
        if (IsInProgress) TakeNextStep(_wanted!);
        if (IsInProgress) group.Effects.Schedule(ReplicaTask.ChangeMembers, StepInterval);
    }

    public void Acknowledged(NodeId node)
    {
        if (IsInProgress) _steps.Acknowledged(group.Core, node);
    }

    private bool IsInProgress => leadership.IsServing && !_isSettled;

    private void TakeNextStep(TargetMembers wanted)
    {
        RaftCore core = group.Core;
        Membership current = core.Membership;
        LeaderEpoch epoch = core.Term.ToLeaderEpoch();
        // The metadata group needs no confirmation: its leader knows the metadata.
        bool isConfirmed = group.IsMetadata || wanted.IsConfirmedBy(group.Node.Recorded(group.Id), epoch);
        switch (_steps.Next(core, wanted, isConfirmed, out Membership target))
        {
            case MemberStep.Change when raft.Step(RaftInput.ChangeMembership(target)): // Refused in a transfer or a new term.
                group.Effects.Log($"{group.Name}: changing the members from {current} to {target}");
                break;
            case MemberStep.Claim:
                if (TryStartReport(ref _claimedAt))
                    group.Effects.Report(new IsrUpdate(group.Id, epoch, followers.InSync) { IsClaim = true });
                break;
            case MemberStep.Reached when wanted.IsMove:
                if (TryStartReport(ref _reportedAt)) group.Effects.Report(new MembersReached(group.Id, epoch, wanted.Move, target.Voters));
                break;
            case MemberStep.Reached:
                _isSettled = true;
                break;
        }
    }

    /// <summary>
    /// A report to the metadata is repeated once a second until it is recorded. If it is due, this stores the present time in
    /// <c>reportedAt</c> (0: never reported), and returns true.
    /// </summary>
    private bool TryStartReport(ref long reportedAt)
    {
        long time = group.Node.Time.GetTimestamp();
        if (reportedAt != 0 && group.Node.Time.GetElapsedTime(reportedAt, time) < RepeatInterval) return false;
        reportedAt = time;
        return true;
    }
}
