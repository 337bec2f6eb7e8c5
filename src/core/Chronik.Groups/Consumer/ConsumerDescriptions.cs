using Chronik.Model;
using Chronik.Protocol.Messages;

namespace Chronik.Groups;

/// <summary>ConsumerGroupDescribe.</summary>
internal sealed class ConsumerDescriptions(GroupTable table)
{
    private const sbyte ClassicMember = 0;
    private const sbyte ConsumerProtocolMember = 1;

    public void Describe(GroupCall call, ConsumerGroupDescribeRequest request) =>
        table.Reply(call.Token, new ConsumerGroupDescribeResponse { Groups = request.GroupIds.ConvertAll(Describe) });

    private ConsumerGroupDescribeResponse.DescribedGroup Describe(string groupId) =>
        table.Find<ConsumerMembership>(groupId, "consumer", out KafkaError error, out string? message) is { } membership
            ? Describe(membership, table.Topics!)
            : new() { GroupId = groupId, ErrorCode = (short)error, ErrorMessage = message };

    private static ConsumerGroupDescribeResponse.DescribedGroup Describe(ConsumerMembership membership, ITopicCatalogue topics) => new()
    {
        GroupId = membership.Id,
        GroupState = membership.Group.StateName,
        GroupEpoch = membership.Image.Epoch,
        AssignmentEpoch = membership.Image.AssignmentEpoch,
        AssignorName = membership.Image.AssignorName,
        Members =
        [
            .. membership.Image.Members.Values.Select(member => new ConsumerGroupDescribeResponse.Member
            {
                MemberId = member.Id,
                InstanceId = member.InstanceId,
                RackId = member.RackId,
                MemberEpoch = member.Epoch,
                ClientId = member.ClientId,
                ClientHost = member.ClientHost,
                SubscribedTopicNames = [.. member.Topics],
                SubscribedTopicRegex = member.Expression,
                Assignment = ConsumerMessages.Describe(member.Assigned, topics),
                TargetAssignment = ConsumerMessages.Describe(member.Target, topics),
                MemberType = member.Classic is null ? ConsumerProtocolMember : ClassicMember,
            }),
        ],
    };
}
