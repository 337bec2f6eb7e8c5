using Chronik.Model;
using Chronik.Protocol.Messages;

namespace Chronik.Groups;

/// <summary>SyncGroup, Heartbeat and LeaveGroup.</summary>
internal sealed class GroupSessions(GroupTable table, Rebalances rebalances)
{
    public void Sync(GroupCall call, SyncGroupRequest request)
    {
        KafkaError error = request.GroupId.Length == 0 ? KafkaError.InvalidGroupId : KafkaError.UnknownMemberId;
        if (!table.TryFind(request.GroupId, out ClassicMembership? group) || group.State == GroupState.Empty)
        {
            table.Reply(call.Token, new SyncGroupResponse { ErrorCode = (short)error });
            return;
        }

        error = ValidateSync(group, request);
        if (error != KafkaError.None)
        {
            table.Reply(call.Token, new SyncGroupResponse { ErrorCode = (short)error });
            return;
        }

        GroupMember member = group.Members[request.MemberId];
        MarkSynced(group, member);
        if (group.State == GroupState.Stable)
        {
            table.Reply(call.Token, SyncResponse(group, member));
            return;
        }

        // If an older SyncGroup of this member still waits, the client has given up on it. Its connection needs an answer anyway.
        rebalances.ReplySync(member, new SyncGroupResponse { ErrorCode = (short)KafkaError.RebalanceInProgress });
        member.WaitingSync = call;
        if (group.IsLeader(member.Id)) StoreAssignments(group, request);
    }

    private static KafkaError ValidateSync(ClassicMembership group, SyncGroupRequest request)
    {
        if (group.State == GroupState.Dead) return KafkaError.CoordinatorNotAvailable;
        KafkaError error = group.ValidateMember(request.MemberId, request.GroupInstanceId);
        if (error != KafkaError.None) return error;
        if (request.GenerationId != group.Generation) return KafkaError.IllegalGeneration;
        if (Contradicts(request.ProtocolType, group.ProtocolType) || Contradicts(request.ProtocolName, group.ProtocolName))
            return KafkaError.InconsistentGroupProtocol;
        return group.State == GroupState.PreparingRebalance ? KafkaError.RebalanceInProgress : KafkaError.None;
    }

    private static bool Contradicts(string? named, string? actual) => named is not null && actual is not null && named != actual;

    /// <summary>Members get the assignment once it is committed, so that no restart can give it to another generation.</summary>
    private void StoreAssignments(ClassicMembership group, SyncGroupRequest request)
    {
        long bytes = 0;
        foreach (SyncGroupRequest.SyncGroupRequestAssignment assignment in request.Assignments) bytes += assignment.Assignment.Length;
        KafkaError memoryError = table.Limits.Memory.CheckRoom(group, bytes, out string? refusal);
        if (memoryError != KafkaError.None)
        {
            // Kafka returns this error when the group's record is too large for its log.
            if (memoryError == KafkaError.GroupMaxSizeReached) memoryError = KafkaError.UnknownServerError;
            rebalances.ReplySync(group.Members[request.MemberId], new SyncGroupResponse { ErrorCode = (short)memoryError }, refusal);
            FinishSync(group, group.Generation, assignments: [], memoryError);
            return;
        }

        Dictionary<string, byte[]> assignments = new();
        foreach (SyncGroupRequest.SyncGroupRequestAssignment assignment in request.Assignments)
        {
            if (group.Members.ContainsKey(assignment.MemberId)) assignments[assignment.MemberId] = assignment.Assignment.ToArray();
        }

        int generation = group.Generation;
        group.AppendMetadata(assignments, error => FinishSync(group, generation, assignments, error));
    }

    private void FinishSync(ClassicMembership group, int generation, Dictionary<string, byte[]> assignments, KafkaError error)
    {
        if (group.Group.Membership != group) return; // It has become a consumer group during the write.

        // The write is outdated in two cases: a member joined or left meanwhile, and the new rebalance has answered the waiting members; or
        // the leader sent two assignments, and the first has made the group stable.
        if (group.State != GroupState.CompletingRebalance || group.Generation != generation) return;
        if (error != KafkaError.None)
        {
            foreach (GroupMember member in group.Members.Values)
            {
                rebalances.ReplySync(member, new SyncGroupResponse { ErrorCode = (short)error });
                group.RestartSession(member);
            }

            table.Histories.Add(group.Id, new RebalanceEvent(RebalanceCause.AssignmentRefused));
            rebalances.PrepareRebalance(group);
            return;
        }

        group.TransitionTo(GroupState.Stable, table.Now);
        foreach (GroupMember member in group.Members.Values)
        {
            group.Assign(member, assignments.GetValueOrDefault(member.Id, []));
            if (member.WaitingSync is null) continue;
            rebalances.ReplySync(member, SyncResponse(group, member));

            // The member could not send heartbeats while it waited. Now it must.
            group.RestartSession(member);
        }
    }

    private void MarkSynced(ClassicMembership group, GroupMember member)
    {
        group.PendingSync.Remove(member.Id);
        if (group.PendingSync.Count == 0) table.Timers.Cancel(GroupTimerKey.SyncOf(group));
    }

    private static SyncGroupResponse SyncResponse(ClassicMembership group, GroupMember member) =>
        new() { ProtocolType = group.ProtocolType, ProtocolName = group.ProtocolName, Assignment = member.Assignment };

    public void Heartbeat(GroupCall call, HeartbeatRequest request) =>
        table.Reply(call.Token, new HeartbeatResponse { ErrorCode = (short)Heartbeat(request) });

    private KafkaError Heartbeat(HeartbeatRequest request)
    {
        if (request.GroupId.Length == 0) return KafkaError.InvalidGroupId;
        if (!table.TryFind(request.GroupId, out ClassicMembership? group)) return KafkaError.UnknownMemberId;
        if (group.State == GroupState.Dead) return KafkaError.CoordinatorNotAvailable;
        KafkaError error = group.ValidateMember(request.MemberId, request.GroupInstanceId);
        if (error != KafkaError.None) return error;
        if (request.GenerationId != group.Generation) return KafkaError.IllegalGeneration;
        group.RestartSession(group.Members[request.MemberId]);
        if (UnreadPartitions.AreIn(group, table.Topics))
        {
            table.Histories.Add(group.Id, new RebalanceEvent(RebalanceCause.TopicsChanged));
            rebalances.PrepareRebalance(group);
        }

        return group.State == GroupState.PreparingRebalance ? KafkaError.RebalanceInProgress : KafkaError.None;
    }

    public void Leave(GroupCall call, LeaveGroupRequest request)
    {
        object token = call.Token;
        short version = call.Version;
        KafkaError error = request.GroupId.Length == 0 ? KafkaError.InvalidGroupId : KafkaError.None;
        table.TryFind(request.GroupId, out ClassicMembership? group);
        if (group?.State == GroupState.Dead) error = KafkaError.CoordinatorNotAvailable;
        if (error != KafkaError.None)
        {
            table.Reply(token, new LeaveGroupResponse { ErrorCode = (short)error });
            return;
        }

        LeaveGroupResponse response = new();
        bool anyoneLeft = false;
        foreach ((string memberId, string? instanceId, string? reason) in LeavingMembersOf(request, version))
        {
            error = group is null ? KafkaError.UnknownMemberId : Leave(group, memberId, instanceId, reason);
            anyoneLeft |= error == KafkaError.None;
            AddLeaveResult(response, version, memberId, instanceId, error);
        }

        // OnMemberLeft writes to the log only if the group becomes empty. A change of LastWrite shows that it has written.
        long lastWriteBefore = table.LastWrite;
        if (group is not null && anyoneLeft) rebalances.OnMemberLeft(group);
        if (table.LastWrite == lastWriteBefore)
        {
            table.Reply(token, response);
            if (group is not null) table.DropIfUnused(group.Group);
            return;
        }

        // The group is now empty. Answer when the log has recorded that.
        table.After(table.LastWrite, failure =>
            table.Reply(token, failure == KafkaError.None ? response : new LeaveGroupResponse { ErrorCode = (short)failure }));
    }

    /// <summary>Before version 3, a request has one member, and the response one error.</summary>
    public static void AddLeaveResult(LeaveGroupResponse response, short version, string memberId, string? instanceId, KafkaError error)
    {
        if (version < 3) response.ErrorCode = (short)error;
        else response.Members.Add(new() { MemberId = memberId, GroupInstanceId = instanceId, ErrorCode = (short)error });
    }

    public static IEnumerable<(string MemberId, string? InstanceId, string? Reason)> LeavingMembersOf(
        LeaveGroupRequest request, short version) =>
        version < 3 ? [(request.MemberId, null, null)] : request.Members.Select(one => (one.MemberId, one.GroupInstanceId, one.Reason));

    private KafkaError Leave(ClassicMembership group, string memberId, string? instanceId, string? reason)
    {
        if (memberId.Length == 0)
        {
            // An administrator removes a static member by its instance id.
            if (instanceId is null || !group.TryGetStatic(instanceId, out string? current)) return KafkaError.UnknownMemberId;
            rebalances.RemoveMember(group, group.Members[current], RebalanceCause.Left, reason);
            return KafkaError.None;
        }

        if (group.PendingMembers.Contains(memberId))
        {
            table.Timers.Cancel(GroupTimerKey.SessionOf(group, memberId));
            group.Remove(memberId);
            return KafkaError.None;
        }

        KafkaError error = group.ValidateMember(memberId, instanceId);
        if (error == KafkaError.None) rebalances.RemoveMember(group, group.Members[memberId], RebalanceCause.Left, reason);
        return error;
    }
}
