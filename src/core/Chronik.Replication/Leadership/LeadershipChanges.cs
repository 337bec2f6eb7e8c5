using Chronik.Model;
using Chronik.Raft;

namespace Chronik.Replication;

/// <summary>Acts when this member begins to lead, when its in-sync replicas change, and when it stops leading.</summary>
internal sealed class LeadershipChanges(
    GroupContext group, Leadership leadership, FollowerMonitor followers, StateMachine machine, ViewPublisher view, Purgatory purgatory,
    ReplicaStatistics statistics, ReplicationLag lag, OutgoingSnapshots sending, MembershipChange membershipChange)
{
    private readonly RaftCore _core = group.Core;

    /// <summary>Called after every step: publishes a change of leadership.</summary>
    public void AfterStep(RaftEffects effects)
    {
        bool isElected = leadership.IsNew;
        if (isElected || (effects.MembershipChanged && leadership.Term is not null)) statistics.Lead(group.Others, _core.NextOffset);
        if (isElected)
        {
            leadership.Begin();
            lag.Begin();
            if (!group.HasCurrentConfig) group.Effects.Schedule(ReplicaTask.CheckConfigured, LeadershipTransfer.ConfigTimeout);
        }

        leadership.NoteLeader();
        bool wasServing = leadership.IsServing;
        // A new leader serves clients once it can show every acknowledged record.
        bool showsAllRecords = !machine.IsRestoring && (wasServing || !machine.HasShortage);
        bool isServing = _core.HasCommittedInTerm && group.IsConfigured && showsAllRecords;
        bool begins = isServing && !wasServing;
        if (begins) followers.Begin();
        else if (isServing && effects.MembershipChanged) CheckFollowers();
        if (!effects.RoleChanged && !effects.MembershipChanged && isServing == wasServing) return;
        leadership.IsServing = isServing;
        view.Publish();
        if (!begins) return;
        // Only after the view is published: clients may come as soon as they hear of this leader.
        group.Effects.LeadershipBegan(_core.Term.ToLeaderEpoch(), followers.InSync);
        membershipChange.Begin();
    }

    public void CheckFollowers()
    {
        if (!leadership.IsServing || !followers.UpdateInSync()) return;
        view.Publish();
        group.Effects.InSyncChanged(_core.Term.ToLeaderEpoch(), followers.InSync);
        purgatory.AnswerCommitted();
    }

    /// <summary>The next leader may still commit this one's entries. Waiting producers are told to ask that leader.</summary>
    public void End()
    {
        Term term = leadership.Term!.Value;
        bool wasServing = leadership.IsServing;
        leadership.End();
        machine.Producers.RollBack();
        machine.UpdateAccounts();
        statistics.StopLeading();
        sending.Stop();
        membershipChange.End();
        view.Publish();
        purgatory.FailWaiting(KafkaError.NotLeaderOrFollower, "this node no longer leads the partition");
        if (wasServing) group.Effects.LeadershipEnded(term.ToLeaderEpoch());
    }
}
