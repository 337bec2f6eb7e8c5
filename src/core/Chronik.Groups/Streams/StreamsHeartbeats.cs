using Chronik.Model;
using Chronik.Protocol.Messages;

namespace Chronik.Groups;

/// <summary>StreamsGroupHeartbeat: checks a request, and passes it to its group.</summary>
/// <remarks>Member epoch 0 joins the group, and a negative epoch leaves it.</remarks>
internal sealed class StreamsHeartbeats(GroupTable table) : ImageHeartbeats<StreamsGroupHeartbeatRequest>(table)
{
    /// <summary>Far more than applications have. Each one costs work whenever the cluster's topics change.</summary>
    private const int SubtopologiesMax = 1_000;

    public void Heartbeat(GroupCall call, StreamsGroupHeartbeatRequest request)
    {
        string? problem = ValidateIds(request.GroupId, request.MemberId, request.RackId) ?? Validate(request);
        if (problem is not null) Refuse(call, request, KafkaError.InvalidRequest, problem);
        else if (request.Topology is { } topology && Validate(topology) is { } wrong)
            Refuse(call, request, KafkaError.StreamsInvalidTopology, wrong);
        else HandleHeartbeat(call, request, request.GroupId, request.MemberEpoch);
    }

    private static string? Validate(StreamsGroupHeartbeatRequest request) => request switch
    {
        { InstanceId: { } instance } when string.IsNullOrWhiteSpace(instance) => "InstanceId must not be empty.",
        { MemberEpoch: < StreamsMember.StaticLeaveEpoch } => "MemberEpoch must not be below -2.",
        { WarmupTasks: { Count: > 0 } } => "Warm-up tasks are not supported.",
        { TaskOffsets: { Count: > 0 } } or { TaskEndOffsets: { Count: > 0 } } => "Offsets of tasks are not supported.",
        { MemberEpoch: 0, RebalanceTimeoutMs: < 0 } => "A member that joins must send RebalanceTimeoutMs.",
        { MemberEpoch: 0, ActiveTasks: not { Count: 0 } } => "A member that joins must send an empty list of ActiveTasks.",
        { MemberEpoch: 0, StandbyTasks: not { Count: 0 } } => "A member that joins must send an empty list of StandbyTasks.",
        { MemberEpoch: 0, Topology: null } => "A member that joins must send its Topology.",
        { MemberEpoch: 0, ProcessId: null } => "A member that joins must send its ProcessId.",
        { MemberEpoch: not 0, Topology: not null } => "Only a member that joins may send its Topology.",
        { ActiveTasks: null, StandbyTasks: not null } or { ActiveTasks: not null, StandbyTasks: null } =>
            "A member must send both ActiveTasks and StandbyTasks, or neither.",
        _ => null,
    };

    private static string? Validate(StreamsGroupHeartbeatRequest.GroupTopology topology)
    {
        if (topology.Subtopologies.Count > SubtopologiesMax)
            return $"The topology has {topology.Subtopologies.Count} subtopologies, at most {SubtopologiesMax} are allowed.";
        HashSet<string> ids = [];
        foreach (StreamsGroupHeartbeatRequest.Subtopology part in topology.Subtopologies)
        {
            if (!ids.Add(part.SubtopologyId)) return $"Subtopology {part.SubtopologyId} is there twice.";
            if (part.SourceTopicRegex.Count > 0) return "Source topics by regular expression are not supported.";
            if (part.SourceTopics.Count == 0 && part.RepartitionSourceTopics.Count == 0)
                return $"Subtopology {part.SubtopologyId} has no source.";
            bool hasIndexOutOfRange = part.CopartitionGroups.Exists(group =>
                group.SourceTopics.Exists(index => (uint)index >= (uint)part.SourceTopics.Count)
                || group.RepartitionSourceTopics.Exists(index => (uint)index >= (uint)part.RepartitionSourceTopics.Count));
            if (hasIndexOutOfRange) return $"The copartition groups of subtopology {part.SubtopologyId} name topics that it does not have.";
        }

        return null;
    }

    protected override IImageMembership? MembershipOf(Group group, StreamsGroupHeartbeatRequest request, ref string? refusal) =>
        group.Membership is ClassicMembership { IsEmpty: true } && request.MemberEpoch == 0
            ? group.ChangeMembership(new StreamsMembership(group, Table))
            : group.Membership as StreamsMembership;

    protected override long BytesNeeded(Membership membership, GroupCall call, StreamsGroupHeartbeatRequest request)
    {
        StreamsGroup group = (membership as StreamsMembership)?.Image ?? StreamsGroup.None;
        StreamsMember? known = group.Members.GetValueOrDefault(request.MemberId);
        if (request.MemberEpoch < 0 || (known is null && request.MemberEpoch > 0)) return 0; // It leaves, or is refused.
        known ??= group.MemberOfInstance(request.InstanceId);
        StreamsMember next = StreamsStep.Update(known ?? new StreamsMember { Id = request.MemberId }, call.Origin, request);
        long bytes = (next with { Id = request.MemberId }).Bytes - (known?.Bytes ?? 0);

        // If no member is running, the request's topology may replace the group's.
        return request.Topology is { } topology && group.IsStopped
            ? bytes + StreamsMembership.BytesOf(TaskMessages.ReadTopology(topology)) - StreamsMembership.BytesOf(group.Topology)
            : bytes;
    }
}
