using Chronik.Model;
using Chronik.Protocol.Messages;

namespace Chronik.Groups;

/// <summary>ShareGroupHeartbeat: checks a request, and passes it to its group. Also ShareGroupDescribe.</summary>
internal sealed class ShareHeartbeats(GroupTable table) : ImageHeartbeats<ShareGroupHeartbeatRequest>(table)
{
    private const int LeavingEpoch = -1;

    public void Heartbeat(GroupCall call, ShareGroupHeartbeatRequest request)
    {
        string? problem = ValidateIds(request.GroupId, request.MemberId, request.RackId) ?? Validate(request);
        if (problem is not null) Refuse(call, request, KafkaError.InvalidRequest, problem);
        else HandleHeartbeat(call, request, request.GroupId, request.MemberEpoch);
    }

    public void Describe(GroupCall call, ShareGroupDescribeRequest request) =>
        Table.Reply(call.Token, new ShareGroupDescribeResponse { Groups = request.GroupIds.ConvertAll(Describe) });

    private ShareGroupDescribeResponse.DescribedGroup Describe(string groupId) =>
        Table.Find<ShareMembership>(groupId, "share", out KafkaError error, out string? message) is { } membership
            ? Describe(membership, Table.Topics!)
            : new() { GroupId = groupId, ErrorCode = (short)error, ErrorMessage = message };

    private static string? Validate(ShareGroupHeartbeatRequest request) => request switch
    {
        { MemberEpoch: < LeavingEpoch } => "MemberEpoch must not be below -1.",
        { MemberEpoch: 0, SubscribedTopicNames: null or { Count: 0 } } => "A member that joins must send SubscribedTopicNames.",
        _ => null,
    };

    private static ShareGroupDescribeResponse.DescribedGroup Describe(ShareMembership membership, ITopicCatalogue topics) => new()
    {
        GroupId = membership.Id,
        GroupState = membership.Group.StateName,
        GroupEpoch = membership.Image.Epoch,
        AssignmentEpoch = membership.Image.AssignmentEpoch,
        AssignorName = SimpleAssignor.Name,
        Members =
        [
            .. membership.Image.Members.Values.Select(member => new ShareGroupDescribeResponse.Member
            {
                MemberId = member.Id,
                RackId = member.RackId,
                MemberEpoch = member.Epoch,
                ClientId = member.ClientId,
                ClientHost = member.ClientHost,
                SubscribedTopicNames = [.. member.Topics],
                Assignment = ShareMessages.Describe(member.Target, topics),
            }),
        ],
    };

    protected override IImageMembership? MembershipOf(Group group, ShareGroupHeartbeatRequest request, ref string? refusal)
    {
        if (group.Membership is ShareMembership membership) return membership;
        bool joinsNewGroup = group.IsUnused && request.MemberEpoch == 0;
        return joinsNewGroup ? group.ChangeMembership(new ShareMembership(group, Table)) : null;
    }

    protected override long BytesNeeded(Membership membership, GroupCall call, ShareGroupHeartbeatRequest request)
    {
        ShareGroupMember? known = (membership as ShareMembership)?.Image.Members.GetValueOrDefault(request.MemberId);
        NameList topics = request.SubscribedTopicNames is { } names ? NameList.From(names) : known?.Topics ?? NameList.Empty;
        if (known is not null) return topics.Bytes - known.Topics.Bytes;
        return topics.Bytes + new ShareGroupMember { Id = request.MemberId }.Bytes;
    }
}
