using Chronik.Model;
using Chronik.Protocol.Messages;

namespace Chronik.Groups;

/// <summary>Computes a consumer group's next image and its responses from a batch of requests, timers and topic searches.</summary>
/// <remarks>
/// In a heartbeat, epoch 0 joins, and a negative epoch leaves. A classic member's JoinGroup counts as a heartbeat, and has
/// <c>input.Join</c> set. A static member is away when it has left but keeps its partitions for a successor with the same instance id. A
/// planted fault is a bug that a test switches on.
/// </remarks>
internal sealed class ConsumerStep(ConsumerGroup before, GroupTable table, GroupTimings timings)
    : ImageStep<ConsumerGroup, ConsumerMember>(before, table, timings)
{
    protected override GroupAnswer? Admit(GroupInput input)
    {
        if (input.Heartbeat is { } heartbeat) return Admit(input, heartbeat);
        if (input.Request is LeaveGroupRequest leave) return Leave(leave, input.Call!.Version);
        SeenMembers.Add(input.MemberId);
        return null;
    }

    /// <summary>
    /// Applies a heartbeat to the image. Returns an answer for a refusal or a leave; null if <c>Answer</c> responds later.
    /// </summary>
    private GroupAnswer? Admit(GroupInput input, ConsumerGroupHeartbeatRequest heartbeat)
    {
        if (input.Join is { } join && !ClassicSubgroup.Accepts(Image, join))
            return Refuse(input, KafkaError.InconsistentGroupProtocol, "The classic members have no assignor in common.");
        ConsumerMember? member = Image.Members.GetValueOrDefault(heartbeat.MemberId);
        if (heartbeat.InstanceId is { } instanceId)
        {
            if (heartbeat.MemberEpoch == 0 && member is not null && member.InstanceId != instanceId)
                return Refuse(input, KafkaError.FencedInstanceId, $"Member {member.Id} is in the group, but not as instance {instanceId}.");
            string? holder = Image.StaticMembers.GetValueOrDefault(instanceId);
            if (holder is not null && holder != heartbeat.MemberId)
            {
                ConsumerMember predecessor = Image.Members[holder];
                if (heartbeat.MemberEpoch != 0)
                    return Refuse(input, KafkaError.FencedInstanceId, $"Instance {instanceId} is member {holder}.");

                // Static members of the classic protocol do not say that they leave.
                bool isClassicInvolved = predecessor.Classic is not null || input.Join is not null;
                if (!predecessor.IsAway && !isClassicInvolved)
                    return Refuse(input, KafkaError.UnreleasedInstanceId, $"Instance {instanceId} is still member {holder}.");
                DropMember(holder);
                member = predecessor with { Id = heartbeat.MemberId, Epoch = 0 };
            }
            else if (holder is null)
            {
                // No member has this instance id, so the sender counts as unknown, whatever its member id.
                member = null;
            }
        }

        if (heartbeat.MemberEpoch < 0) return Leave(input, member, heartbeat);
        if (heartbeat.MemberEpoch > 0)
        {
            if (member is null) return RefuseUnknown(input);
            if (input.Join is null && !HasValidEpoch(member, heartbeat)) return RefuseEpoch(input, member, heartbeat.MemberEpoch);
        }

        if (member is null)
        {
            // Only a classic member can join while it owns partitions. This one is unknown, so the group has removed it, and other members
            // may read its partitions by now.
            if (heartbeat.TopicPartitions is { Count: > 0 })
                return Refuse(input, KafkaError.UnknownMemberId, $"Member {heartbeat.MemberId} has lost its partitions.");
            if (RefuseIfFull(input) is { } full) return full;
            member = new ConsumerMember { Id = heartbeat.MemberId, InstanceId = heartbeat.InstanceId };
            MustRebalance = true;
        }

        SeenMembers.Add(member.Id);
        MustRebalance |= heartbeat.MemberEpoch == 0 && Limits.PlantedFault == GroupFault.RejoinAsNew;
        ConsumerMember updated = Update(member, input, heartbeat);
        MustRebalance |= !updated.Topics.Equals(member.Topics) || updated.Expression != member.Expression
            || updated.Classic?.Names != member.Classic?.Names;
        PutMember(updated);
        return null;
    }

    /// <summary>
    /// Also accepts the previous epoch, which a client uses after a lost response. That client need not list its partitions, because the
    /// epoch rose only after the client had given back the revoked ones. A late heartbeat of an away member is refused: it would bring the
    /// member back, and so block the successor.
    /// </summary>
    private static bool HasValidEpoch(ConsumerMember member, ConsumerGroupHeartbeatRequest heartbeat)
    {
        if (heartbeat.MemberEpoch == member.Epoch) return true;
        if (heartbeat.MemberEpoch != member.PreviousEpoch || member.IsAway) return false;
        PartitionSet? reported = ConsumerMessages.OwnedBy(heartbeat);
        return reported is null || reported.IsSubsetOf(member.Assigned);
    }

    private static ConsumerMember Update(
        ConsumerMember member, GroupInput input, ConsumerGroupHeartbeatRequest heartbeat) => member with
        {
            ClientId = input.Call!.Origin.ClientId,
            ClientHost = input.Call.Origin.ClientHost,
            RackId = heartbeat.RackId ?? member.RackId,
            RebalanceTimeoutMs = heartbeat.RebalanceTimeoutMs < 0 ? member.RebalanceTimeoutMs : heartbeat.RebalanceTimeoutMs,
            Topics = heartbeat.SubscribedTopicNames is { } names && !names.SequenceEqual(member.Topics)
                ? NameList.From(names)
                : member.Topics,
            Expression = heartbeat.SubscribedTopicRegex switch
            {
                null => member.Expression,
                "" => null,
                string text => text,
            },
            Assignor = input.Join is null ? heartbeat.ServerAssignor ?? member.Assignor : null,
            Classic = input.Join?.Client,
        };

    private GroupAnswer Leave(GroupInput input, ConsumerMember? member, ConsumerGroupHeartbeatRequest heartbeat)
    {
        if (member is null) return RefuseUnknown(input);
        if (heartbeat.MemberEpoch == ConsumerMember.StaticLeaveEpoch)
            PutMember(member with { Epoch = ConsumerMember.StaticLeaveEpoch, Revoked = PartitionSet.Empty });
        else Remove(member.Id);
        return new GroupAnswer(new ConsumerGroupHeartbeatResponse { MemberId = member.Id, MemberEpoch = heartbeat.MemberEpoch });
    }

    /// <summary>LeaveGroup, for classic members.</summary>
    private GroupAnswer Leave(LeaveGroupRequest request, short version)
    {
        LeaveGroupResponse response = new();
        foreach ((string memberId, string? instanceId, _) in GroupSessions.LeavingMembersOf(request, version))
        {
            // An administrator removes a static member by its instance id.
            bool usesMemberId = memberId.Length > 0 || instanceId is null;
            string leaving = usesMemberId ? memberId : Image.StaticMembers.GetValueOrDefault(instanceId!, "");
            KafkaError error = Image.ValidateClassic(leaving, instanceId);
            if (error == KafkaError.None) Remove(leaving);
            GroupSessions.AddLeaveResult(response, version, memberId, instanceId, error);
        }

        return new GroupAnswer(response);
    }

    protected override void ApplyEvent(GroupInput input)
    {
        if (input.Result is TopicSearch search) ApplySearch(search);
        else base.ApplyEvent(input);
    }

    private void ApplySearch(TopicSearch search)
    {
        foreach ((string expression, NameList topics) in search.Results)
        {
            if (!Image.SubscribedExpressions.Contains(expression)) continue;
            if (Image.Expressions.TryGetValue(expression, out ResolvedTopics? known) && known.Topics.Equals(topics)) continue;
            ResolvedTopics found = new(topics, Now);
            Image = Image with { Expressions = Image.Expressions.SetItem(expression, found), ComparedWith = null };
            MustRebalance = true;
        }
    }

    protected override void UpdateGroupEpoch()
    {
        if (ReferenceEquals(Image.ComparedWith, Topics))
        {
            RaiseEpochIfChanged(Image.TopicsHash);
            return;
        }

        IEnumerable<string> unused = Image.Expressions.Keys.Where(expression => !Image.SubscribedExpressions.Contains(expression));
        Image = Image with { ComparedWith = Topics, Expressions = Image.Expressions.RemoveRange(unused) };
        RaiseEpochIfChanged(TopicsHash.Of(ExistingTopics(NameList.From(Image.SubscribedTopics))));
    }

    protected override void Assign()
    {
        ConsumerMember[] members = [.. Image.Members.Values];
        Subscriber[] subscribers = Array.ConvertAll(
            members, member => new Subscriber(member.Id, member.InstanceId, ExistingTopics(Image.TopicsOf(member)), member.Target));
        PartitionSet[] targets =
            Image.AssignorName == RangeAssignor.Name ? RangeAssignor.Assign(subscribers) : UniformAssignor.Assign(subscribers);
        for (int i = 0; i < members.Length; i++) PutMember(members[i] with { Target = targets[i] });
    }

    private bool IsOwned(PartitionId partition) =>
        Image.Assigned.Contains(partition) || (Limits.PlantedFault != GroupFault.ForgetRevoked && Image.Revoked.Contains(partition));

    protected override GroupAnswer Answer(GroupInput input)
    {
        if (input.Heartbeat is not { } heartbeat)
            return new GroupAnswer(new HeartbeatResponse { ErrorCode = (short)CheckClassicHeartbeat((HeartbeatRequest)input.Request!) });
        if (!Image.Members.TryGetValue(heartbeat.MemberId, out ConsumerMember? member)) return RefuseUnknown(input);
        if (!Image.IsAtTarget(member))
            member = Reconcile(member, ConsumerMessages.OwnedBy(heartbeat), input.Join is null ? heartbeat.MemberEpoch : null);
        if (input.Join is null) return new GroupAnswer(HeartbeatResponseOf(member, heartbeat));
        return new GroupAnswer(ClassicSubgroup.JoinResponseOf(Image, member, input.Call!.Version));
    }

    /// <summary>Answers the heartbeat of a classic member. Such a member must join again to give partitions back, or to get some.</summary>
    private KafkaError CheckClassicHeartbeat(HeartbeatRequest heartbeat)
    {
        KafkaError error = Image.ValidateClassic(heartbeat.MemberId, heartbeat.GroupInstanceId);
        if (error != KafkaError.None) return error;
        ConsumerMember member = Image.Members[heartbeat.MemberId];
        if (heartbeat.GenerationId != member.Epoch) return KafkaError.IllegalGeneration;
        if (Image.IsAtTarget(member)) return KafkaError.None;

        // From now on, the member has its rebalance timeout to give back the partitions outside its target.
        if (!member.Assigned.IsSubsetOf(member.Target)) member = Reconcile(member, reported: null, usedEpoch: null);
        return Reconciliation.IsDue(member, Image.AssignmentEpoch, IsOwned) ? KafkaError.RebalanceInProgress : KafkaError.None;
    }

    /// <summary>Moves a member one step towards its target assignment, and stores the member in the image.</summary>
    /// <param name="member">The member.</param>
    /// <param name="reported">What the client says that it owns; null when it did not say.</param>
    /// <param name="usedEpoch">The epoch in the heartbeat; null for a classic member.</param>
    private ConsumerMember Reconcile(ConsumerMember member, PartitionSet? reported, int? usedEpoch)
    {
        if (Limits.PlantedFault == GroupFault.TrustSilence) reported ??= PartitionSet.Empty;
        int epoch = Limits.PlantedFault == GroupFault.RunAhead ? Image.Epoch : Image.AssignmentEpoch;
        ConsumerMember next = Reconciliation.Advance(member, epoch, reported, IsOwned);
        return AdvanceMember(member, next, usedEpoch);
    }

    /// <summary>
    /// Builds the response, and stores in the image whether the client has acknowledged its assignment. The response includes the
    /// assignment after a change or a full request, and until the client acknowledges it. The repetition is for librdkafka, which drops a
    /// response that takes longer than the heartbeat interval, and does not ask again.
    /// </summary>
    private ConsumerGroupHeartbeatResponse HeartbeatResponseOf(ConsumerMember member, ConsumerGroupHeartbeatRequest heartbeat)
    {
        bool hasSubscription = heartbeat.SubscribedTopicNames is not null || heartbeat.SubscribedTopicRegex is not null;
        bool isFullRequest = hasSubscription && heartbeat.RebalanceTimeoutMs >= 0 && heartbeat.TopicPartitions is not null;
        ConsumerMember? previous = Before.Members.GetValueOrDefault(member.Id);
        bool isChanged = previous is null || !previous.Assigned.HasSamePartitions(member.Assigned);
        PartitionSet? reported = ConsumerMessages.OwnedBy(heartbeat);
        bool isAcknowledged = reported is null ? member.IsAcknowledged && !isChanged : reported.HasSamePartitions(member.Assigned);
        if (isAcknowledged != member.IsAcknowledged) PutMember(member with { IsAcknowledged = isAcknowledged });
        bool isSearching = member.Expression is { } expression && !Image.Expressions.ContainsKey(expression);
        return new ConsumerGroupHeartbeatResponse
        {
            MemberId = member.Id,
            MemberEpoch = member.Epoch,
            HeartbeatIntervalMs = HeartbeatIntervalMs(waits: !member.IsReconciled || isSearching),
            Assignment = isFullRequest || isChanged || !isAcknowledged ? ConsumerMessages.AssignmentOf(member.Assigned) : null,
        };
    }

    protected override GroupAnswer Refuse(GroupInput input, KafkaError error, string message) => input.Join is null
        ? base.Refuse(input, error, message)
        : new GroupAnswer(
            GroupResponses.JoinError(input.Join.Heartbeat.MemberId, input.Call!.Version, error),
            error == KafkaError.GroupMaxSizeReached ? message : null);
}
