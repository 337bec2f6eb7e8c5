using System.Collections.Immutable;
using Chronik.Protocol.Messages;

namespace Chronik.Groups;

/// <summary>
/// The classic members of a consumer group. JoinGroup responses present them as a group with a leader, although the coordinator ignores
/// that leader's assignment. The leader is needed when the group becomes classic again, because in a classic group only the leader watches
/// for new partitions.
/// </summary>
/// <remarks>The leader and the protocol change only with the group's epoch. So each member knows them when it has that epoch.</remarks>
/// <param name="Members">The leader first. Ordering by instance id keeps a static leader when it returns with another id.</param>
/// <param name="Supporters">By protocol name: how many members support the protocol.</param>
internal sealed record ClassicSubgroup(ImmutableSortedSet<(string Rank, string Id)> Members, Tally<string> Supporters)
{
    public static readonly ClassicSubgroup Empty = new(
        ImmutableSortedSet<(string Rank, string Id)>.Empty.WithComparer(Comparer<(string Rank, string Id)>.Create((one, other) =>
            one.Rank == other.Rank ? string.CompareOrdinal(one.Id, other.Id) : string.CompareOrdinal(one.Rank, other.Rank))),
        Tally<string>.Empty);

    /// <summary>The subgroup must have a member.</summary>
    public string LeaderId => Members.Min.Id;

    /// <summary>Classic members must have a protocol in common, or the group could not become classic.</summary>
    public static bool Accepts(ConsumerGroup group, ClassicJoin join)
    {
        ConsumerMember? known = group.Members.GetValueOrDefault(join.Heartbeat.MemberId);
        if (known?.Classic?.Names == join.Client.Names) return true;
        ClassicSubgroup others = group.Classic.Replace(known, next: null);
        if (group.MemberOfInstance(join.Heartbeat.InstanceId) is { } holder && holder.Id != known?.Id)
            others = others.Replace(holder, next: null);
        return join.Client.Protocols.Exists(others.IsSupportedByAll);
    }

    /// <summary>The first protocol of the leader that all members support.</summary>
    public static string ProtocolOf(ConsumerGroup group) =>
        group.Members[group.Classic.LeaderId].Classic!.Protocols.Find(group.Classic.IsSupportedByAll).Name;

    /// <summary>The answer to the JoinGroup of a member.</summary>
    public static JoinGroupResponse JoinResponseOf(ConsumerGroup group, ConsumerMember member, short version)
    {
        bool leads = member.Id == group.Classic.LeaderId;
        string protocol = ProtocolOf(group);
        return new JoinGroupResponse
        {
            GenerationId = member.Epoch,
            ProtocolType = ConsumerSubscription.ProtocolType,
            ProtocolName = protocol,
            Leader = group.Classic.LeaderId,
            SkipAssignment = leads && version >= GroupJoins.SkipAssignmentSince,
            MemberId = member.Id,
            Members = leads ? [.. group.Members.Values.Where(other => other.Classic is not null).Select(Describe)] : [],
        };

        JoinGroupResponse.JoinGroupResponseMember Describe(ConsumerMember other) => new()
        {
            MemberId = other.Id,
            GroupInstanceId = other.InstanceId,
            Metadata = other.Classic!.Protocols.Find(supported => supported.Name == protocol).Metadata,
        };
    }

    /// <param name="old">Null for a new member.</param>
    /// <param name="next">Null for a member that is removed.</param>
    public ClassicSubgroup Replace(ConsumerMember? old, ConsumerMember? next)
    {
        if (ReferenceEquals(old?.Classic, next?.Classic) && (old?.Classic is null || old.InstanceId == next!.InstanceId)) return this;
        ImmutableSortedSet<(string, string)> members = Members;
        if (old?.Classic is not null) members = members.Remove((old.InstanceId ?? old.Id, old.Id));
        if (next?.Classic is not null) members = members.Add((next.InstanceId ?? next.Id, next.Id));
        return new ClassicSubgroup(members, Supporters.Replace(ProtocolsOf(old), ProtocolsOf(next)));
    }

    private static IEnumerable<string> ProtocolsOf(ConsumerMember? member) =>
        member?.Classic?.Protocols.Select(protocol => protocol.Name).Distinct() ?? [];

    private bool IsSupportedByAll(MemberProtocol protocol) => Supporters.CountOf(protocol.Name) == Members.Count;
}
