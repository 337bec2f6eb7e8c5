using System.Collections.Immutable;
using Chronik.Model;
using Chronik.Protocol;
using Chronik.Protocol.Messages;

namespace Chronik.Groups;

/// <summary>Computes a streams group's next image and its responses from a batch of heartbeats and timers.</summary>
/// <remarks>
/// In a heartbeat, epoch 0 joins, and a negative epoch leaves. A static member is away when it has left but keeps its tasks for a
/// successor. An application is stopped when all its members are away. A task's role is active or standby. <c>TopicsHash</c> is 0 while no
/// tasks can be assigned. A planted fault is a bug that a test switches on.
/// </remarks>
internal sealed class StreamsStep(StreamsGroup before, GroupTable table, GroupConfig config)
    : ImageStep<StreamsGroup, StreamsMember>(before, table, config.Streams)
{
    private List<StreamsGroupHeartbeatResponse.EndpointToPartitions>? _endpoints; // The answers of a batch share this list.

    /// <summary>True when no member has tasks yet, so that the next assignment need not wait.</summary>
    protected override bool IsIdle => base.IsIdle || Image.AssignmentEpoch == 0 || Before.TopicsHash == 0;

    private bool IsDelayed => Now < Image.DelayedUntilMs;

    protected override bool HasWork(StreamsGroup image) => image.TopicsHash != 0;

    /// <summary>
    /// Applies a heartbeat to the image. Returns an answer for a refusal or a leave; null if <c>Answer</c> responds later.
    /// </summary>
    protected override GroupAnswer? Admit(GroupInput input)
    {
        StreamsGroupHeartbeatRequest heartbeat = (StreamsGroupHeartbeatRequest)input.Request!;
        bool isJoining = heartbeat.MemberEpoch == 0;
        if (heartbeat.Topology is { } requested) RemoveStoppedMembers(requested);
        StreamsMember? member = Image.Members.GetValueOrDefault(heartbeat.MemberId);
        if (member is not null && heartbeat.InstanceId is { } instance && instance != member.InstanceId)
            return Refuse(input, KafkaError.FencedInstanceId, $"Member {member.Id} is in the group, but not as instance {instance}.");
        if (member is null && Image.MemberOfInstance(heartbeat.InstanceId) is { } holder)
        {
            // A new member may take over an instance id only by joining, and only after its holder has left.
            KafkaError error = isJoining ? KafkaError.UnreleasedInstanceId : KafkaError.FencedInstanceId;
            if (!isJoining || !holder.IsAway) return Refuse(input, error, $"Instance {holder.InstanceId} is member {holder.Id}.");
            member = holder;
        }

        if (!isJoining)
        {
            if (member is null) return RefuseUnknown(input);
            if (heartbeat.MemberEpoch < 0) return Leave(member, heartbeat);
            if (member.IsAway || !HasValidEpoch(member, heartbeat)) return RefuseEpoch(input, member, heartbeat.MemberEpoch);
        }

        if (member is null && RefuseIfFull(input) is { } full) return full;
        if (heartbeat.Topology is { } topology && AdoptOrCheckTopology(topology) is { } refusal)
            return Refuse(input, KafkaError.InvalidRequest, refusal);

        if (Image.Members.IsEmpty)
            Image = Image with { DelayedUntilMs = Now + config.StreamsInitialRebalanceDelayMs, ShutdownRequester = null };
        if (heartbeat.ShutdownApplication) Image = Image with { ShutdownRequester = heartbeat.MemberId };
        MustRebalance |= member is null || (isJoining && heartbeat.ProcessId != member.ProcessId);
        if (member is { IsAway: true }) member = ReplaceStaticMember(member, heartbeat);
        SeenMembers.Add(heartbeat.MemberId);
        member ??= new StreamsMember { Id = heartbeat.MemberId };
        PutMember(Update(member, input.Call!.Origin, heartbeat));
        return null;
    }

    private GroupAnswer Leave(StreamsMember member, StreamsGroupHeartbeatRequest heartbeat)
    {
        if (heartbeat.MemberEpoch == StreamsMember.StaticLeaveEpoch && member.InstanceId is not null)
            PutMember(member with { Epoch = StreamsMember.StaticLeaveEpoch, Revoked = TaskSets.None });
        else Remove(member.Id);
        if (heartbeat.ShutdownApplication) Image = Image with { ShutdownRequester = member.Id };
        return new GroupAnswer(new StreamsGroupHeartbeatResponse { MemberId = member.Id, MemberEpoch = heartbeat.MemberEpoch });
    }

    /// <summary>
    /// Gives the place of a static member that has left to its successor. A successor in another process starts without tasks, because that
    /// process may have the same tasks in another role.
    /// </summary>
    private StreamsMember ReplaceStaticMember(StreamsMember away, StreamsGroupHeartbeatRequest join)
    {
        DropMember(away.Id);
        TaskSets kept = join.ProcessId == away.ProcessId ? away.Assigned : TaskSets.None;
        return away with { Id = join.MemberId, Epoch = 0, PreviousEpoch = 0, Endpoint = null, Assigned = kept };
    }

    /// <summary>
    /// Removes the static members of a stopped application that restarts with another topology, or after a shutdown request. Otherwise the
    /// group would refuse the new topology, or shut the new members down.
    /// </summary>
    private void RemoveStoppedMembers(StreamsGroupHeartbeatRequest.GroupTopology topology)
    {
        if (Image.Topology is not { } known || !Image.IsStopped) return;
        if (Image.ShutdownRequester is null && AreEqual(known, TaskMessages.ReadTopology(topology))) return;
        foreach (string memberId in Image.Members.Keys) Remove(memberId);
    }

    private static bool AreEqual(StreamsGroupTopologyValue one, StreamsGroupTopologyValue other) =>
        CoordinatorRecords.EncodeValue(one, version: 0).AsSpan().SequenceEqual(CoordinatorRecords.EncodeValue(other, version: 0));

    /// <summary>
    /// Also accepts the previous epoch, as after a lost response, if the client lists only tasks that are assigned to it.
    /// </summary>
    private static bool HasValidEpoch(StreamsMember member, StreamsGroupHeartbeatRequest heartbeat)
    {
        if (heartbeat.MemberEpoch == member.Epoch) return true;
        if (heartbeat.MemberEpoch != member.PreviousEpoch) return false;
        TaskSets? reported = TaskMessages.OwnedBy(heartbeat);
        return reported is not null && reported.IsSubsetOf(member.Assigned);
    }

    /// <summary>
    /// An empty group adopts the member's topology. Otherwise the topology must equal the group's or have an older epoch, which the
    /// response reports as stale. Returns the reason for a refusal, or null.
    /// </summary>
    private string? AdoptOrCheckTopology(StreamsGroupHeartbeatRequest.GroupTopology topology)
    {
        StreamsGroupTopologyValue requested = TaskMessages.ReadTopology(topology);
        if (Image.Topology is not { } known || Image.Members.IsEmpty)
        {
            Image = Image with { Topology = requested, Plan = null };
            return null;
        }

        return requested.Epoch < known.Epoch || AreEqual(requested, known)
            ? null
            : "The group has another topology. Stop all its members before you change the application.";
    }

    /// <summary>The member with the metadata from its heartbeat.</summary>
    public static StreamsMember Update(StreamsMember member, RequestOrigin origin, StreamsGroupHeartbeatRequest heartbeat) => member with
    {
        ClientId = origin.ClientId,
        ClientHost = origin.ClientHost,
        InstanceId = heartbeat.InstanceId ?? member.InstanceId,
        RackId = heartbeat.RackId ?? member.RackId,
        RebalanceTimeoutMs = heartbeat.RebalanceTimeoutMs < 0 ? member.RebalanceTimeoutMs : heartbeat.RebalanceTimeoutMs,
        TopologyEpoch = heartbeat.Topology?.Epoch ?? member.TopologyEpoch,
        ProcessId = heartbeat.ProcessId ?? member.ProcessId,
        Endpoint = heartbeat.UserEndpoint is { } at ? (at.Host, at.Port) : member.Endpoint,
        Tags = UpdatedTags(member, heartbeat),
    };

    /// <summary>Keeps the same dictionary for equal tags, because members compare it by reference.</summary>
    private static ImmutableSortedDictionary<string, string> UpdatedTags(StreamsMember member, StreamsGroupHeartbeatRequest heartbeat)
    {
        if (heartbeat.ClientTags is null) return member.Tags;
        ImmutableSortedDictionary<string, string> tags = TaskMessages.ReadTags(heartbeat.ClientTags);
        return tags.SequenceEqual(member.Tags) ? member.Tags : tags;
    }

    /// <summary>Compares the topology with the cluster's topics. The hash is 0 while no tasks can be assigned.</summary>
    protected override void UpdateGroupEpoch()
    {
        if (Image.Topology is not { } topology) return;
        if (Image.Plan is null || !ReferenceEquals(Image.ComparedWith, Topics))
            Image = Image with { Plan = TopologyPlan.Of(topology, Topics), ComparedWith = Topics };
        bool areTopicsReady = Image.Plan!.Problem is null || Limits.PlantedFault == GroupFault.AssignWithoutTopics;
        long hash = areTopicsReady && !IsDelayed
            ? unchecked(Image.Plan.Hash + config.StreamsStandbyReplicas) // Both change the assignment.
            : 0;
        RaiseEpochIfChanged(hash);
    }

    protected override void Assign()
    {
        StreamsMember[] members = [.. Image.Members.Values];
        TaskSets[] targets = StickyTaskAssignor.Assign(
            [.. members.Select(member => new StreamsWorker(member.ProcessId, member.Target))],
            Image.TopicsHash == 0 ? [] : Image.Plan!.Subtopologies, config.StreamsStandbyReplicas);
        for (int i = 0; i < members.Length; i++) PutMember(members[i] with { Target = targets[i] });
    }

    /// <summary>Each answer names the endpoints of all members, so their tasks must be known first.</summary>
    protected override void Reconcile(IEnumerable<GroupInput> admitted)
    {
        foreach (GroupInput input in admitted)
        {
            if (!Image.Members.TryGetValue(input.MemberId, out StreamsMember? member) || Image.IsAtTarget(member)) continue;
            if (member.IsAway) continue;
            StreamsGroupHeartbeatRequest heartbeat = (StreamsGroupHeartbeatRequest)input.Request!;
            StreamsMember next = TaskReconciliation.Advance(Image, member, TaskMessages.OwnedBy(heartbeat), Limits.PlantedFault);
            AdvanceMember(member, next, heartbeat.MemberEpoch);
        }
    }

    /// <summary>
    /// Builds the response, and stores whether the client must still acknowledge its tasks. The response lists the tasks from a change
    /// until that acknowledgement. It also lists them whenever the heartbeat lists tasks, which is the only sign of a lost response.
    /// </summary>
    protected override GroupAnswer Answer(GroupInput input)
    {
        StreamsGroupHeartbeatRequest heartbeat = (StreamsGroupHeartbeatRequest)input.Request!;
        if (!Image.Members.TryGetValue(heartbeat.MemberId, out StreamsMember? member) || member.IsAway) return RefuseUnknown(input);
        TaskSets? owned = TaskMessages.OwnedBy(heartbeat);
        StreamsMember? previous = Before.Members.GetValueOrDefault(member.Id);
        bool isChanged = previous is null || !previous.Assigned.Equals(member.Assigned);
        bool mustAcknowledge = owned is null ? member.MustAcknowledge || isChanged : !owned.Equals(member.Assigned);
        if (mustAcknowledge != member.MustAcknowledge) PutMember(member with { MustAcknowledge = mustAcknowledge });
        bool includesTasks = owned is not null || mustAcknowledge;
        if (Limits.PlantedFault == GroupFault.NameTasksOnce && !isChanged) includesTasks = false;

        // An application ends when a source topic is missing for two intervals, so the interval is not shortened then.
        bool lacksTopics = Image.Plan?.Problem is not null;
        return new GroupAnswer(new StreamsGroupHeartbeatResponse
        {
            MemberId = member.Id,
            MemberEpoch = member.Epoch,
            HeartbeatIntervalMs = lacksTopics ? config.Streams.HeartbeatIntervalMs : HeartbeatIntervalMs(waits: !member.IsReconciled),
            Status = [.. StatusOf(member)],
            ActiveTasks = includesTasks ? TaskMessages.ToTaskIds(member.Assigned.Active) : null,
            StandbyTasks = includesTasks ? TaskMessages.ToTaskIds(member.Assigned.Standby) : null,
            WarmupTasks = includesTasks ? [] : null,
            EndpointInformationEpoch = Image.Endpoints.Epoch,
            PartitionsByUserEndpoint = Image.Endpoints.Epoch == heartbeat.EndpointInformationEpoch
                ? null
                : _endpoints ??= StreamsEndpoints.PartitionsByEndpoint(Image, Topics),
        });
    }

    private IEnumerable<StreamsGroupHeartbeatResponse.GroupStatus> StatusOf(StreamsMember member)
    {
        if (Image.Topology is { } topology && member.TopologyEpoch < topology.Epoch)
            yield return Status(StreamsStatus.StaleTopology, $"The group's topology has epoch {topology.Epoch}.");
        if (Image.Plan is { Problem: { } problem, Detail: var detail }) yield return Status(problem, detail);
        if (Image.ShutdownRequester is { } requester)
            yield return Status(StreamsStatus.ShutdownApplication, $"Member {requester} stops the application.");
        if (IsDelayed) yield return Status(StreamsStatus.AssignmentDelayed, "The first assignment waits for more members.");

        static StreamsGroupHeartbeatResponse.GroupStatus Status(StreamsStatus code, string detail) =>
            new() { StatusCode = (sbyte)code, StatusDetail = detail };
    }
}
