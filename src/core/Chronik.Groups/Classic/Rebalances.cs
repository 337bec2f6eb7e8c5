using Chronik.Model;
using Chronik.Protocol.Messages;

namespace Chronik.Groups;

/// <summary>Runs rebalances: waits for joins, starts the next generation, and removes members that did not join.</summary>
/// <remarks>
/// A member's <c>WaitingJoin</c> and <c>WaitingSync</c> are its JoinGroup and SyncGroup requests that wait for an answer; null if there is
/// none. The rebalance of a group that was empty begins with the initial delay, in which more members may arrive.
/// </remarks>
internal sealed class Rebalances(GroupTable table)
{
    private const int StaticMemberWaitMinMs = 1_000;
    private const short FirstVersionWithNullProtocol = 7;

    /// <summary>Starts the members' sessions in a group that was loaded from the log.</summary>
    public void Resume(ClassicMembership group)
    {
        group.LearnSubscriptions();
        foreach (GroupMember member in group.Members.Values) group.RestartSession(member);

        // A group is too large if group.max.size was lowered. A rebalance lets all members commit, and keeps those that join first.
        if (group.Members.Count > table.Limits.GroupSizeMax) PrepareRebalance(group);
    }

    public void OnTimerExpired(ClassicMembership group, GroupTimerKey key)
    {
        switch (key.Kind)
        {
            case GroupTimerKind.Session: ExpireSession(group, key.MemberId); break;
            case GroupTimerKind.Join: ExpireJoin(group); break;
            case GroupTimerKind.Sync: ExpireSync(group); break;
        }
    }

    /// <summary>Remembers that a member makes the group rebalance.</summary>
    public void Note(ClassicMembership group, string cause, GroupMember member, string? reason = null) =>
        table.Histories.Add(group.Id, RebalanceEvent.Of(cause, member, reason));

    public void RebalanceOrComplete(ClassicMembership group)
    {
        if (group.CanRebalance) PrepareRebalance(group);
        else MaybeCompleteJoin(group);
    }

    public void PrepareRebalance(ClassicMembership group)
    {
        bool wasEmpty = group.State == GroupState.Empty;
        if (group.State == GroupState.CompletingRebalance)
        {
            foreach (GroupMember member in group.Members.Values)
            {
                group.Assign(member, []);
                if (member.WaitingSync is not null) group.RestartSession(member); // The member could not send heartbeats while it waited.
                ReplySync(member, new() { ErrorCode = (short)KafkaError.RebalanceInProgress });
            }
        }

        group.PendingSync.Clear();
        table.Timers.Cancel(GroupTimerKey.SyncOf(group));
        group.TransitionTo(GroupState.PreparingRebalance, table.Now);
        if (wasEmpty && table.Limits.InitialRebalanceDelayMs > 0)
        {
            // Members of a new group arrive one by one: wait for more, at most for the rebalance timeout in total.
            group.NewMemberAdded = false;
            group.InitialDelayLeftMs = Math.Max(group.RebalanceTimeoutMs - table.Limits.InitialRebalanceDelayMs, 0);
            table.Timers.Set(GroupTimerKey.JoinOf(group), table.Now + table.Limits.InitialRebalanceDelayMs);
        }
        else if (group.HasAllMembersJoined || wasEmpty)
        {
            CompleteJoin(group);
        }
        else
        {
            table.Timers.Set(GroupTimerKey.JoinOf(group), table.Now + group.RebalanceTimeoutMs);
        }
    }

    /// <summary>Completes the rebalance once all members have joined. The initial delay always runs to its end.</summary>
    public void MaybeCompleteJoin(ClassicMembership group)
    {
        if (group.State != GroupState.PreparingRebalance || group.PreviousState == GroupState.Empty) return;
        if (group.HasAllMembersJoined) CompleteJoin(group);
    }

    private void ExpireJoin(ClassicMembership group)
    {
        if (group.State != GroupState.PreparingRebalance) return;
        if (group.PreviousState == GroupState.Empty && group.NewMemberAdded && group.InitialDelayLeftMs > 0)
        {
            int delay = Math.Min(table.Limits.InitialRebalanceDelayMs, group.InitialDelayLeftMs);
            group.NewMemberAdded = false;
            group.InitialDelayLeftMs -= delay;
            table.Timers.Set(GroupTimerKey.JoinOf(group), table.Now + delay);
            return;
        }

        CompleteJoin(group);
    }

    /// <summary>Starts the next generation with the members that have joined. Static members stay until their session ends.</summary>
    private void CompleteJoin(ClassicMembership group)
    {
        table.Timers.Cancel(GroupTimerKey.JoinOf(group));
        foreach (GroupMember member in group.Members.Values
            .Where(member => member.WaitingJoin is null && member.InstanceId is null).ToList())
        {
            Note(group, RebalanceCause.Missed, member);
            table.Timers.Cancel(GroupTimerKey.SessionOf(group, member.Id));
            group.Remove(member.Id);
        }

        if (group.Members.Count == 0)
        {
            BecomeEmpty(group);
            return;
        }

        if (group.Members[group.LeaderId!].WaitingJoin is null)
        {
            GroupMember? leader = group.Members.Values.FirstOrDefault(member => member.WaitingJoin is not null);
            if (leader is null)
            {
                // Only static members are left, and none has joined: wait for one of them, or for the end of their sessions.
                table.Timers.Set(GroupTimerKey.JoinOf(group), table.Now + Math.Max(group.RebalanceTimeoutMs, StaticMemberWaitMinMs));
                return;
            }

            group.LeaderId = leader.Id;
        }

        group.Generation++;
        group.ProtocolName = group.SelectProtocol();
        group.LearnSubscriptions();
        group.TransitionTo(GroupState.CompletingRebalance, table.Now);
        group.PendingSync.Clear();
        foreach (GroupMember member in group.Members.Values)
        {
            if (group.SetWaitingJoin(member, null) is { } join)
                table.Reply(join.Token, JoinResponse(group, member, join.Version, withMembers: group.IsLeader(member.Id)));
            member.IsNew = false;
            group.PendingSync.Add(member.Id);
            group.RestartSession(member);
        }

        table.Timers.Set(GroupTimerKey.SyncOf(group), table.Now + group.RebalanceTimeoutMs);
    }

    private void BecomeEmpty(ClassicMembership group)
    {
        group.Generation++;
        group.ProtocolName = null;
        group.LearnSubscriptions();
        group.TransitionTo(GroupState.Empty, table.Now);
        group.PendingSync.Clear();

        // If this write is lost, a restart restores the previous generation, and its members time out.
        group.AppendMetadata(assignments: null, settled: _ => { });
    }

    private void ExpireSync(ClassicMembership group)
    {
        if (group.State is not (GroupState.CompletingRebalance or GroupState.Stable) || group.PendingSync.Count == 0) return;
        foreach (string memberId in group.PendingSync.ToList())
        {
            if (group.TryGetMember(memberId, out GroupMember? member))
            {
                Note(group, RebalanceCause.Missed, member);
                FailWaitingRequests(group, member, KafkaError.UnknownMemberId);
            }

            table.Timers.Cancel(GroupTimerKey.SessionOf(group, memberId));
            group.Remove(memberId);
        }

        PrepareRebalance(group);
    }

    private void ExpireSession(ClassicMembership group, string memberId)
    {
        if (group.PendingMembers.Contains(memberId))
        {
            group.Remove(memberId);
            MaybeCompleteJoin(group);
        }
        else if (group.TryGetMember(memberId, out GroupMember? member) && !member.IsExcusedFromHeartbeat)
        {
            RemoveMember(group, member, RebalanceCause.SessionExpired);
            OnMemberLeft(group);
        }
    }

    /// <summary>Removes a member. Its waiting requests get UNKNOWN_MEMBER_ID, so that the client starts over.</summary>
    public void RemoveMember(ClassicMembership group, GroupMember member, string cause, string? reason = null)
    {
        Note(group, cause, member, reason);
        FailWaitingRequests(group, member, KafkaError.UnknownMemberId);
        table.Timers.Cancel(GroupTimerKey.SessionOf(group, member.Id));
        group.Remove(member.Id);
    }

    public void OnMemberLeft(ClassicMembership group)
    {
        if (group.State is GroupState.Stable or GroupState.CompletingRebalance) PrepareRebalance(group);
        else MaybeCompleteJoin(group);
    }

    /// <summary>Answers the member's waiting requests with an error.</summary>
    public void FailWaitingRequests(ClassicMembership group, GroupMember member, KafkaError error)
    {
        if (group.SetWaitingJoin(member, null) is { } join)
        {
            string memberId = error == KafkaError.UnknownMemberId ? "" : member.Id;
            table.Reply(join.Token, GroupResponses.JoinError(memberId, join.Version, error));
        }

        ReplySync(member, new SyncGroupResponse { ErrorCode = (short)error });
    }

    public void ReplySync(GroupMember member, SyncGroupResponse response, string? refusal = null)
    {
        if (member.WaitingSync is not { } sync) return;
        member.WaitingSync = null;
        table.Reply(sync.Token, response, refusal);
    }

    public static JoinGroupResponse JoinResponse(ClassicMembership group, GroupMember member, short version, bool withMembers)
    {
        JoinGroupResponse response = new()
        {
            GenerationId = group.Generation,
            ProtocolType = group.ProtocolType,
            ProtocolName = group.ProtocolName ?? (version < FirstVersionWithNullProtocol ? "" : null),
            Leader = group.LeaderId ?? "",
            MemberId = member.Id,
        };
        if (!withMembers) return response;
        foreach (GroupMember other in group.Members.Values)
        {
            response.Members.Add(new JoinGroupResponse.JoinGroupResponseMember
            {
                MemberId = other.Id,
                GroupInstanceId = other.InstanceId,
                Metadata = other.MetadataOf(group.ProtocolName),
            });
        }

        return response;
    }
}
