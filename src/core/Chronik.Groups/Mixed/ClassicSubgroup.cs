using Chronik.Protocol.Messages;

namespace Chronik.Groups;

/// <summary>
/// The classic members of a consumer group. JoinGroup responses present them as a group with a leader, although the coordinator ignores
/// that leader's assignment. The leader is needed when the group becomes classic again, because in a classic group only the leader watches
/// for new partitions.
/// </summary>
/// <remarks>The leader and the protocol change only with the group's epoch. So each member knows them when it has that epoch.</remarks>
internal sealed class ClassicSubgroup
{
    /// <param name="group">Has at least one classic member.</param>
    public ClassicSubgroup(ConsumerGroup group)
    {
        Members = [.. group.Members.Values.Where(member => member.Classic is not null)];

        // Ordering by instance id keeps a static member the leader when it returns with another member id.
        Leader = Members.MinBy(member => member.InstanceId ?? member.Id, StringComparer.Ordinal)!;
        Protocol = Leader.Classic!.Protocols.Find(protocol => Members.TrueForAll(member => member.Classic!.Supports(protocol.Name))).Name;
    }

    public List<ConsumerMember> Members { get; }

    public ConsumerMember Leader { get; }

    /// <summary>All members support it.</summary>
    public string Protocol { get; }

    /// <summary>Classic members must have a protocol in common, or the group could not become classic.</summary>
    public static bool Accepts(ConsumerGroup group, ClassicJoin join)
    {
        string memberId = join.Heartbeat.MemberId;
        string? instanceId = join.Heartbeat.InstanceId;
        if (group.Members.GetValueOrDefault(memberId)?.Classic?.Names == join.Client.Names) return true;
        List<ConsumerMember> others = [.. group.Members.Values.Where(member => member.Classic is not null && !IsJoining(member))];
        return join.Client.Protocols.Exists(protocol => others.TrueForAll(other => other.Classic!.Supports(protocol.Name)));

        bool IsJoining(ConsumerMember member) => member.Id == memberId || (instanceId is not null && member.InstanceId == instanceId);
    }

    /// <summary>The answer to the JoinGroup of a member.</summary>
    public JoinGroupResponse JoinResponseOf(ConsumerMember member, short version)
    {
        bool leads = member.Id == Leader.Id;
        return new JoinGroupResponse
        {
            GenerationId = member.Epoch,
            ProtocolType = ConsumerSubscription.ProtocolType,
            ProtocolName = Protocol,
            Leader = Leader.Id,
            SkipAssignment = leads && version >= GroupJoins.SkipAssignmentSince,
            MemberId = member.Id,
            Members = leads ? Members.ConvertAll(Describe) : [],
        };
    }

    private JoinGroupResponse.JoinGroupResponseMember Describe(ConsumerMember member) => new()
    {
        MemberId = member.Id,
        GroupInstanceId = member.InstanceId,
        Metadata = member.Classic!.Protocols.Find(protocol => protocol.Name == Protocol).Metadata,
    };
}
