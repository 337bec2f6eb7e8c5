using Chronik.Model;
using Chronik.Protocol.Messages;

namespace Chronik.Groups;

/// <summary>JoinGroup: decides who may join, and whether the group must rebalance.</summary>
/// <remarks>
/// A pending member has got its id, and has yet to join with it (KIP-394). <c>mixed</c> serves classic members that join a group of the
/// newer consumer protocol. A member's <c>WaitingJoin</c> is its JoinGroup request that waits for an answer.
/// </remarks>
internal sealed class GroupJoins(GroupTable table, Rebalances rebalances, MixedGroups mixed, Func<Guid> newId)
{
    /// <summary>Since this version, a static leader that returns can be told to keep the assignment (KIP-814).</summary>
    public const short SkipAssignmentSince = 9;

    public void Join(GroupCall call, JoinGroupRequest request)
    {
        JoinAttempt join = new(call, request, table.Limits);
        if (request.GroupId.Length == 0)
        {
            Refuse(join, request.MemberId, KafkaError.InvalidGroupId);
            return;
        }

        if (request.SessionTimeoutMs < table.Limits.SessionTimeoutMinMs || request.SessionTimeoutMs > table.Limits.SessionTimeoutMaxMs)
        {
            Refuse(join, request.MemberId, KafkaError.InvalidSessionTimeout,
                $"session timeout {request.SessionTimeoutMs} ms is not between "
                + $"group.min.session.timeout.ms = {table.Limits.SessionTimeoutMinMs} "
                + $"and group.max.session.timeout.ms = {table.Limits.SessionTimeoutMaxMs}");
            return;
        }

        if (!table.TryFind(request.GroupId, out Group? found))
        {
            if (request.MemberId.Length > 0)
            {
                Refuse(join, request.MemberId, KafkaError.UnknownMemberId);
                return;
            }

            found = table.Create(request.GroupId, call, out string? refusal);
            if (found is null)
            {
                Refuse(join, memberId: "", KafkaError.CoordinatorNotAvailable, refusal);
                return;
            }
        }

        // An empty group of a newer protocol becomes classic when a new classic member joins.
        bool hasNewerProtocol = found.Membership is ConsumerMembership or StreamsMembership;
        bool mayBecomeClassic = !found.IsDead && hasNewerProtocol && found.Membership.IsEmpty;
        if (mayBecomeClassic && request.MemberId.Length == 0) found.ChangeMembership(new ClassicMembership(found, table));

        if (found.Membership is ClassicMembership group) Join(group, join);
        else if (mayBecomeClassic) Refuse(join, request.MemberId, KafkaError.UnknownMemberId);
        else if (found is { IsDead: false, Membership: ConsumerMembership consumers }) mixed.Join(consumers, join);
        else Refuse(join, request.MemberId, KafkaError.InconsistentGroupProtocol);
        table.DropIfUnused(found);
    }

    private void Join(ClassicMembership group, JoinAttempt join)
    {
        string memberId = join.Request.MemberId;
        if (group.State == GroupState.Dead)
        {
            Refuse(join, memberId, KafkaError.CoordinatorNotAvailable);
            return;
        }

        if (!HasRoom(group, memberId))
        {
            RefuseAndRemoveForSize(group, join);
            return;
        }

        KafkaError memoryError = table.Limits.Memory.CheckRoom(group, BytesNeeded(group, join), out string? refusal);
        if (memoryError != KafkaError.None) Refuse(join, memberId, memoryError, refusal);
        else if (!group.SupportsProtocols(join.Request.ProtocolType, join.Protocols))
            Refuse(join, memberId, KafkaError.InconsistentGroupProtocol);
        else if (memberId.Length == 0) JoinNew(group, join);
        else if (group.PendingMembers.Contains(memberId)) JoinPending(group, join);
        else Rejoin(group, join);
    }

    /// <summary>
    /// During a rebalance, only members that have joined count. So the last members to join a group that is too large are refused.
    /// </summary>
    private bool HasRoom(ClassicMembership group, string memberId) => group.State switch
    {
        GroupState.Empty => true,
        GroupState.PreparingRebalance =>
            (group.TryGetMember(memberId, out GroupMember? member) && member.WaitingJoin is not null)
                || group.WaitingJoins < table.Limits.GroupSizeMax,
        _ => group.Members.ContainsKey(memberId) || group.Members.Count < table.Limits.GroupSizeMax,
    };

    /// <summary>The additional memory that the group needs for this join.</summary>
    private static long BytesNeeded(ClassicMembership group, JoinAttempt join)
    {
        string id = join.Request.MemberId;
        string? instanceId = join.Request.GroupInstanceId;
        if (id.Length == 0 && instanceId is not null && group.TryGetStatic(instanceId, out string? staticId)) id = staticId;
        long bytesBefore = group.TryGetMember(id, out GroupMember? member) ? member.Bytes - member.Assignment.Length : 0;
        long bytesAfter = GroupMember.BytesOf(id, instanceId, join.Call.Origin.ClientId, join.Call.Origin.ClientHost, join.Protocols);
        return bytesAfter - bytesBefore;
    }

    private void RefuseAndRemoveForSize(ClassicMembership group, JoinAttempt join)
    {
        string memberId = join.Request.MemberId;
        Refuse(join, memberId: "", KafkaError.GroupMaxSizeReached,
            $"group {group.Id} has group.max.size = {table.Limits.GroupSizeMax} members");
        if (memberId.Length == 0) return;
        table.Timers.Cancel(GroupTimerKey.SessionOf(group, memberId));
        group.Remove(memberId);
        rebalances.MaybeCompleteJoin(group);
    }

    private void JoinNew(ClassicMembership group, JoinAttempt join)
    {
        string? instanceId = join.Request.GroupInstanceId;
        string memberId = join.MakeId(newId());
        if (instanceId is not null)
        {
            if (group.TryGetStatic(instanceId, out string? oldId)) ReplaceStatic(group, join, instanceId, oldId, memberId);
            else AddMember(group, join, memberId);
            return;
        }

        if (!join.NeedsId)
        {
            AddMember(group, join, memberId);
            return;
        }

        if (group.PendingMembers.Count >= table.Limits.PendingMembersMax)
        {
            Refuse(join, memberId: "", KafkaError.CoordinatorNotAvailable,
                $"group {group.Id} has groups.max-pending-members = {table.Limits.PendingMembersMax} members that have yet to join");
            return;
        }

        group.AddPending(memberId);
        table.Timers.Set(GroupTimerKey.SessionOf(group, memberId), table.Now + join.Request.SessionTimeoutMs);
        Refuse(join, memberId, KafkaError.MemberIdRequired);
    }

    private void JoinPending(ClassicMembership group, JoinAttempt join)
    {
        // Only dynamic members get ids in advance, so this static member is unknown.
        if (join.Request.GroupInstanceId is null) AddMember(group, join, join.Request.MemberId);
        else Refuse(join, join.Request.MemberId, KafkaError.UnknownMemberId);
    }

    private void Rejoin(ClassicMembership group, JoinAttempt join)
    {
        string memberId = join.Request.MemberId;
        KafkaError error = group.ValidateMember(memberId, join.Request.GroupInstanceId);
        if (error != KafkaError.None)
        {
            Refuse(join, memberId, error);
            return;
        }

        GroupMember member = group.Members[memberId];
        bool hasSameProtocols = member.HasSameProtocols(join.Protocols);
        switch (group.State)
        {
            // The member may have missed the answer to its join, so repeat it.
            case GroupState.CompletingRebalance when hasSameProtocols:
                bool leads = group.IsLeader(memberId);
                table.Reply(join.Call.Token, Rebalances.JoinResponse(group, member, join.Call.Version, withMembers: leads));
                break;

            // An unchanged follower gets its assignment with SyncGroup. A leader that joins again wants a new assignment.
            case GroupState.Stable when hasSameProtocols && !group.IsLeader(memberId):
                table.Reply(join.Call.Token, Rebalances.JoinResponse(group, member, join.Call.Version, withMembers: false));
                break;

            default:
                if (group.CanRebalance) rebalances.Note(group, CauseOfRejoin(group, member, join), member, join.Request.Reason);
                UpdateMember(group, member, join);
                rebalances.RebalanceOrComplete(group);
                break;
        }
    }

    /// <summary>A consumer's metadata also lists its partitions, so only its topics tell whether the subscription has changed.</summary>
    private static string CauseOfRejoin(ClassicMembership group, GroupMember member, JoinAttempt join)
    {
        HashSet<string> before = [];
        HashSet<string> after = [];
        bool areKnown = group.ProtocolType == ConsumerSubscription.ProtocolType
            && member.Protocols is [var old, ..] && ConsumerSubscription.TryReadTopics(old.Metadata, before)
            && join.Protocols is [var next, ..] && ConsumerSubscription.TryReadTopics(next.Metadata, after);
        return areKnown && !before.SetEquals(after) ? RebalanceCause.SubscriptionChanged : RebalanceCause.JoinedAgain;
    }

    private void AddMember(ClassicMembership group, JoinAttempt join, string memberId)
    {
        GroupMember member = new(memberId, join.Request.GroupInstanceId, join.Call.Origin.ClientId, join.Call.Origin.ClientHost)
        {
            SessionTimeoutMs = join.Request.SessionTimeoutMs,
            RebalanceTimeoutMs = join.RebalanceTimeoutMs,
            Protocols = join.Protocols,
            WaitingJoin = join.Call,
            IsNew = true,
        };
        if (group.Members.Count == 0) group.ProtocolType = join.Request.ProtocolType;
        if (group.State == GroupState.PreparingRebalance && group.PreviousState == GroupState.Empty) group.NewMemberAdded = true;
        group.Add(member);
        rebalances.Note(group, RebalanceCause.Joined, member, join.Request.Reason);

        // The member cannot send heartbeats while it waits, so a timeout removes it in case its client is gone. A live client joins again.
        table.Timers.Set(GroupTimerKey.SessionOf(group, memberId), table.Now + table.Limits.NewMemberJoinTimeoutMs);
        rebalances.RebalanceOrComplete(group);
    }

    private void UpdateMember(ClassicMembership group, GroupMember member, JoinAttempt join)
    {
        group.Update(member, join.Protocols, join.Request.SessionTimeoutMs, join.RebalanceTimeoutMs);

        // The client has given up on an older join of this member, but its connection still waits for the answer.
        if (group.SetWaitingJoin(member, join.Call) is { } displaced)
            table.Reply(displaced.Token, GroupResponses.JoinError(member.Id, displaced.Version, KafkaError.RebalanceInProgress));
    }

    /// <summary>A static member has returned without its member id (KIP-345). It gets its old place, usually without a rebalance.</summary>
    private void ReplaceStatic(ClassicMembership group, JoinAttempt join, string instanceId, string oldId, string newId)
    {
        GroupMember old = group.Members[oldId];
        string? leaderBefore = group.LeaderId;
        rebalances.FailWaitingRequests(group, old, KafkaError.FencedInstanceId);
        table.Timers.Cancel(GroupTimerKey.SessionOf(group, oldId));
        GroupMember member = group.ReplaceStatic(instanceId, oldId, newId, join.Call.Origin.ClientId, join.Call.Origin.ClientHost);
        UpdateMember(group, member, join);
        group.RestartSession(member);
        bool hasSameVote = old.Protocols.Select(protocol => protocol.Name).SequenceEqual(join.Protocols.Select(protocol => protocol.Name));
        switch (group.State)
        {
            case GroupState.Stable when hasSameVote || group.SelectProtocol() == group.ProtocolName:
                StaticReplacement replacement = new(group.Generation, old, member, leaderBefore);
                if (group.UnwrittenReplacements is { } unwritten) unwritten.Add(replacement);
                else WriteReplacements(group, [replacement]);
                break;

            // The leader may already be assigning partitions to the old id, so the new one would get none.
            case GroupState.CompletingRebalance:
                rebalances.Note(group, RebalanceCause.JoinedAgain, member, join.Request.Reason);
                rebalances.PrepareRebalance(group);
                break;

            default:
                if (group.CanRebalance) rebalances.Note(group, RebalanceCause.JoinedAgain, member, join.Request.Reason);
                rebalances.RebalanceOrComplete(group);
                break;
        }
    }

    /// <summary>The record holds the whole group, so all members that return during one write share the next one.</summary>
    private void WriteReplacements(ClassicMembership group, List<StaticReplacement> replacements)
    {
        List<StaticReplacement> next = [];
        group.UnwrittenReplacements = next;
        group.AppendMetadata(assignments: null, error =>
        {
            group.UnwrittenReplacements = null;
            foreach (StaticReplacement replacement in replacements) FinishReplacement(group, replacement, error);
            if (next.Exists(replacement => replacement.IsWaitingIn(group))) WriteReplacements(group, next);
        });
    }

    /// <summary>
    /// Answers the join of a static member that has returned, once the write of its new member id has succeeded or failed.
    /// </summary>
    private void FinishReplacement(ClassicMembership group, StaticReplacement replacement, KafkaError error)
    {
        if (!replacement.IsWaitingIn(group)) return;
        (_, GroupMember old, GroupMember member, string? leaderBefore) = replacement;
        GroupCall join = group.SetWaitingJoin(member, null)!;
        if (error == KafkaError.None)
        {
            bool isLeader = group.IsLeader(member.Id);
            bool canSkip = join.Version >= SkipAssignmentSince;
            JoinGroupResponse response = Rebalances.JoinResponse(group, member, join.Version, withMembers: canSkip && isLeader);
            response.SkipAssignment = canSkip && isLeader;

            // An older client that sees its own id as the leader's would assign again, so it gets the previous leader's id.
            if (!canSkip) response.Leader = leaderBefore ?? "";
            group.RestartSession(member);
            table.Reply(join.Token, response);
            return;
        }

        // The write has failed, so the old member gets its place back.
        table.Timers.Cancel(GroupTimerKey.SessionOf(group, member.Id));
        GroupMember restored = group.ReplaceStatic(member.InstanceId!, member.Id, old.Id, old.ClientId, old.ClientHost);
        group.Update(restored, old.Protocols, old.SessionTimeoutMs, old.RebalanceTimeoutMs);
        group.RestartSession(restored);
        table.Reply(join.Token, GroupResponses.JoinError("", join.Version, error));
    }

    private void Refuse(JoinAttempt join, string memberId, KafkaError error, string? refusal = null) =>
        table.Reply(join.Call.Token, GroupResponses.JoinError(memberId, join.Call.Version, error), refusal);
}
