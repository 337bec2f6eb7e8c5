using System.Collections.Immutable;
using Chronik.Protocol;
using Chronik.Protocol.Messages;

namespace Chronik.Groups;

/// <summary>Writes and reads the log records of streams groups.</summary>
/// <remarks>
/// The constants are Kafka's record types. A group has one record each for its epoch (<c>GroupType</c>), its assignment epoch and its
/// topology. Each member has three: its metadata (<c>MemberType</c>), its target assignment, and its current assignment.
/// </remarks>
internal sealed class StreamsRecords()
    : ImageRecords<StreamsGroup, StreamsMember>(new(GroupType, AssignmentType, MemberType, TargetType, CurrentType, TopologyType))
{
    public static readonly StreamsRecords Instance = new();

    private const short GroupType = 17;
    private const short MemberType = 19;
    private const short AssignmentType = 20;
    private const short TargetType = 21;
    private const short CurrentType = 22;
    private const short TopologyType = 23;

    /// <summary>Only Kafka reads this. This coordinator derives a member's state from its tasks.</summary>
    private enum MemberState
    {
        Stable = 1,
        MustRevoke = 2,
        WaitsForTasks = 3,
    }

    protected override IEnumerable<CoordinatorRecord> OtherChanges(GroupRecordKey key, StreamsGroup before, StreamsGroup after) =>
        after.Topology is { } topology && !ReferenceEquals(before.Topology, topology) ? [key.ToRecord(topology)] : [];

    protected override CoordinatorRecord Write(GroupRecordKey key, StreamsGroup group) => key.Type == GroupType
        ? key.ToRecord(new StreamsGroupMetadataValue
        {
            Epoch = group.Epoch,
            MetadataHash = group.TopicsHash,

            // The hash is 0 while no tasks can be assigned. The topology then counts as not validated (-1).
            ValidatedTopologyEpoch = group.TopicsHash == 0 ? -1 : group.Topology?.Epoch ?? -1,
        })
        : key.ToRecord(new StreamsGroupTargetAssignmentMetadataValue
        {
            AssignmentEpoch = group.AssignmentEpoch,
            AssignmentTimestamp = group.AssignedAtMs,
        });

    protected override StreamsGroup Read(StreamsGroup group, GroupRecordKey key, ReadOnlyMemory<byte> bytes)
    {
        switch (key.Type)
        {
            case GroupType:
                StreamsGroupMetadataValue epoch = CoordinatorRecords.DecodeValue<StreamsGroupMetadataValue>(bytes);
                return group with { Epoch = epoch.Epoch, TopicsHash = epoch.MetadataHash };

            case TopologyType:
                return group with { Topology = CoordinatorRecords.DecodeValue<StreamsGroupTopologyValue>(bytes) };

            default:
                StreamsGroupTargetAssignmentMetadataValue assignment =
                    CoordinatorRecords.DecodeValue<StreamsGroupTargetAssignmentMetadataValue>(bytes);
                return group with { AssignmentEpoch = assignment.AssignmentEpoch, AssignedAtMs = assignment.AssignmentTimestamp };
        }
    }

    protected override StreamsMember NewMember(string id) => new() { Id = id };

    protected override bool Differs(short type, StreamsMember known, StreamsMember member) => type switch
    {
        MemberType => MetadataOnly(known) != MetadataOnly(member),
        TargetType => !known.Target.Equals(member.Target),
        _ => known.Epoch != member.Epoch || known.PreviousEpoch != member.PreviousEpoch
            || !known.Assigned.Equals(member.Assigned) || !known.Revoked.Equals(member.Revoked),
    };

    protected override CoordinatorRecord Write(GroupRecordKey key, StreamsMember member) => key.Type switch
    {
        MemberType => key.ToRecord(DetailsOf(member)),
        TargetType => key.ToRecord(TargetOf(member)),
        _ => key.ToRecord(CurrentOf(member)),
    };

    protected override StreamsMember Read(StreamsMember member, short type, ReadOnlyMemory<byte> bytes) => type switch
    {
        MemberType => ReadDetails(member, bytes),
        TargetType => ReadTarget(member, bytes),
        _ => ReadCurrent(member, bytes),
    };

    private static StreamsMember MetadataOnly(StreamsMember member) => member with
    {
        Epoch = 0,
        PreviousEpoch = 0,
        Assigned = TaskSets.None,
        MustAcknowledge = false,
        Revoked = TaskSets.None,
        Target = TaskSets.None,
    };

    private static StreamsGroupMemberMetadataValue DetailsOf(StreamsMember member) => new()
    {
        InstanceId = member.InstanceId,
        RackId = member.RackId,
        ClientId = member.ClientId,
        ClientHost = member.ClientHost,
        RebalanceTimeoutMs = member.RebalanceTimeoutMs,
        TopologyEpoch = member.TopologyEpoch,
        ProcessId = member.ProcessId,
        UserEndpoint = member.Endpoint is { } at ? new() { Host = at.Host, Port = (ushort)at.Port } : null,
        ClientTags = [.. member.Tags.Select(tag => new StreamsGroupMemberMetadataValue.KeyValue { Key = tag.Key, Value = tag.Value })],
    };

    private static StreamsMember ReadDetails(StreamsMember member, ReadOnlyMemory<byte> value)
    {
        StreamsGroupMemberMetadataValue body = CoordinatorRecords.DecodeValue<StreamsGroupMemberMetadataValue>(value);
        return member with
        {
            InstanceId = body.InstanceId,
            RackId = body.RackId,
            ClientId = body.ClientId,
            ClientHost = body.ClientHost,
            RebalanceTimeoutMs = body.RebalanceTimeoutMs,
            TopologyEpoch = body.TopologyEpoch,
            ProcessId = body.ProcessId,
            Endpoint = body.UserEndpoint is { } at ? (at.Host, at.Port) : null,
            Tags = body.ClientTags.ToImmutableSortedDictionary(tag => tag.Key, tag => tag.Value, StringComparer.Ordinal),
        };
    }

    private static StreamsGroupTargetAssignmentMemberValue TargetOf(StreamsMember member)
    {
        return new() { ActiveTasks = Write(member.Target.Active), StandbyTasks = Write(member.Target.Standby) };

        static List<StreamsGroupTargetAssignmentMemberValue.TaskIds> Write(IEnumerable<StreamsTask> tasks) => TaskMessages.BySubtopology(
            tasks, (part, numbers) => new StreamsGroupTargetAssignmentMemberValue.TaskIds { SubtopologyId = part, Partitions = numbers });
    }

    private static StreamsMember ReadTarget(StreamsMember member, ReadOnlyMemory<byte> value)
    {
        StreamsGroupTargetAssignmentMemberValue body = CoordinatorRecords.DecodeValue<StreamsGroupTargetAssignmentMemberValue>(value);
        return member with { Target = new TaskSets(Read(body.ActiveTasks), Read(body.StandbyTasks)) };

        static ImmutableSortedSet<StreamsTask> Read(List<StreamsGroupTargetAssignmentMemberValue.TaskIds> tasks) =>
            TaskMessages.Read(tasks, part => part.SubtopologyId, part => part.Partitions);
    }

    private static StreamsGroupCurrentMemberAssignmentValue CurrentOf(StreamsMember member)
    {
        return new()
        {
            MemberEpoch = member.Epoch,
            PreviousMemberEpoch = member.PreviousEpoch,
            State = (sbyte)StateOf(member),
            ActiveTasks = Write(member.Assigned.Active),
            StandbyTasks = Write(member.Assigned.Standby),
            ActiveTasksPendingRevocation = Write(member.Revoked.Active),
            StandbyTasksPendingRevocation = Write(member.Revoked.Standby),
        };

        static List<StreamsGroupCurrentMemberAssignmentValue.TaskIds> Write(IEnumerable<StreamsTask> tasks) => TaskMessages.BySubtopology(
            tasks, (part, numbers) => new StreamsGroupCurrentMemberAssignmentValue.TaskIds { SubtopologyId = part, Partitions = numbers });
    }

    private static MemberState StateOf(StreamsMember member)
    {
        if (member.Revoked.Count > 0) return MemberState.MustRevoke;
        return member.IsReconciled ? MemberState.Stable : MemberState.WaitsForTasks;
    }

    private static StreamsMember ReadCurrent(StreamsMember member, ReadOnlyMemory<byte> value)
    {
        StreamsGroupCurrentMemberAssignmentValue body = CoordinatorRecords.DecodeValue<StreamsGroupCurrentMemberAssignmentValue>(value);
        return member with
        {
            Epoch = body.MemberEpoch,
            PreviousEpoch = body.PreviousMemberEpoch,
            Assigned = new TaskSets(Read(body.ActiveTasks), Read(body.StandbyTasks)),
            Revoked = new TaskSets(Read(body.ActiveTasksPendingRevocation), Read(body.StandbyTasksPendingRevocation)),
        };

        static ImmutableSortedSet<StreamsTask> Read(List<StreamsGroupCurrentMemberAssignmentValue.TaskIds> tasks) =>
            TaskMessages.Read(tasks, part => part.SubtopologyId, part => part.Partitions);
    }
}
