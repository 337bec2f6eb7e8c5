using Chronik.Model;
using Chronik.Protocol.Messages;

namespace Chronik.Groups;

/// <summary>ListGroups and DescribeGroups.</summary>
internal sealed class GroupDescriptions(GroupTable table)
{
    /// <summary>Since this version, DescribeGroups has an error for unknown groups (KIP-1043).</summary>
    private const short DescribeNotFoundSince = 6;

    public void ListGroups(GroupCall call, ListGroupsRequest request)
    {
        ListGroupsResponse response = new();
        foreach (Group group in table.Groups.Values)
        {
            if (!IsWanted(request.TypesFilter, group.Membership.TypeName) || !IsWanted(request.StatesFilter, group.StateName)) continue;
            response.Groups.Add(new()
            {
                GroupId = group.Id,
                ProtocolType = group.Membership.Protocol,
                GroupState = group.StateName,
                GroupType = group.Membership.TypeName,
            });
        }

        table.Reply(call.Token, response);

        static bool IsWanted(List<string> filter, string actual) =>
            filter.Count == 0 || filter.Exists(wanted => string.Equals(wanted.Trim(), actual, StringComparison.OrdinalIgnoreCase));
    }

    public void DescribeGroups(GroupCall call, DescribeGroupsRequest request)
    {
        DescribeGroupsResponse response = new();
        foreach (string groupId in request.Groups)
        {
            bool isKnown = table.TryFind(groupId, out ClassicMembership? group);
            response.Groups.Add(isKnown ? Describe(group!) : DescribeUnknown(groupId, call.Version));
            if (request.IncludeRebalances) table.Histories.Describe(response.Groups[^1]);
        }

        table.Reply(call.Token, response);
    }

    private static DescribeGroupsResponse.DescribedGroup DescribeUnknown(string groupId, short version)
    {
        DescribeGroupsResponse.DescribedGroup unknown = new() { GroupId = groupId, GroupState = nameof(GroupState.Dead) };
        if (version < DescribeNotFoundSince) return unknown;
        unknown.ErrorCode = (short)KafkaError.GroupIdNotFound;
        unknown.ErrorMessage = $"Group {groupId} not found.";
        return unknown;
    }

    private static DescribeGroupsResponse.DescribedGroup Describe(ClassicMembership group)
    {
        bool isStable = group.State == GroupState.Stable;
        DescribeGroupsResponse.DescribedGroup described = new()
        {
            GroupId = group.Id,
            GroupState = group.State.ToString(),
            ProtocolType = group.ProtocolType ?? "",
            ProtocolData = isStable ? group.ProtocolName ?? "" : "",
        };
        foreach (GroupMember member in group.Members.Values)
        {
            described.Members.Add(new()
            {
                MemberId = member.Id,
                GroupInstanceId = member.InstanceId,
                ClientId = member.ClientId,
                ClientHost = member.ClientHost,
                MemberMetadata = isStable ? member.MetadataOf(group.ProtocolName) : default,
                MemberAssignment = member.Assignment,
            });
        }

        return described;
    }
}
