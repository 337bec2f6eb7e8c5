using Chronik.Model;
using Chronik.Protocol;
using Chronik.Protocol.Messages;

namespace Chronik.Groups;

/// <summary>
/// Responses that refuse a whole request, in the form of each API and version. Public for requests that never reach a coordinator.
/// </summary>
internal static class GroupResponses
{
    /// <summary>The response to <paramref name="request"/> with <paramref name="error"/> in every error field.</summary>
    /// <param name="message">The reason, for heartbeats and for changes of a share group's offsets.</param>
    /// <exception cref="ArgumentException">The request is not one of the group APIs.</exception>
    public static IResponseMessage Error(IRequestMessage request, short version, KafkaError error, string? message = null) => request switch
    {
        JoinGroupRequest join => JoinError(join.MemberId, version, error),
        SyncGroupRequest => new SyncGroupResponse { ErrorCode = (short)error },
        HeartbeatRequest => new HeartbeatResponse { ErrorCode = (short)error },
        LeaveGroupRequest => new LeaveGroupResponse { ErrorCode = (short)error },
        ConsumerGroupHeartbeatRequest => new ConsumerGroupHeartbeatResponse { ErrorCode = (short)error, ErrorMessage = message },
        ConsumerGroupDescribeRequest describe => new ConsumerGroupDescribeResponse
        {
            Groups = describe.GroupIds.ConvertAll(groupId =>
                new ConsumerGroupDescribeResponse.DescribedGroup { GroupId = groupId, ErrorCode = (short)error }),
        },
        ShareGroupHeartbeatRequest => new ShareGroupHeartbeatResponse { ErrorCode = (short)error, ErrorMessage = message },
        ShareGroupDescribeRequest describe => new ShareGroupDescribeResponse
        {
            Groups = describe.GroupIds.ConvertAll(groupId =>
                new ShareGroupDescribeResponse.DescribedGroup { GroupId = groupId, ErrorCode = (short)error }),
        },
        DescribeShareGroupOffsetsRequest describe => new DescribeShareGroupOffsetsResponse
        {
            Groups = describe.Groups.ConvertAll(group => new DescribeShareGroupOffsetsResponse.DescribeShareGroupOffsetsResponseGroup
            {
                GroupId = group.GroupId,
                ErrorCode = (short)error,
            }),
        },
        AlterShareGroupOffsetsRequest => new AlterShareGroupOffsetsResponse { ErrorCode = (short)error, ErrorMessage = message },
        DeleteShareGroupOffsetsRequest => new DeleteShareGroupOffsetsResponse { ErrorCode = (short)error, ErrorMessage = message },
        StreamsGroupHeartbeatRequest => new StreamsGroupHeartbeatResponse { ErrorCode = (short)error, ErrorMessage = message, Status = [] },
        StreamsGroupDescribeRequest describe => new StreamsGroupDescribeResponse
        {
            Groups = describe.GroupIds.ConvertAll(groupId =>
                new StreamsGroupDescribeResponse.DescribedGroup { GroupId = groupId, ErrorCode = (short)error }),
        },
        OffsetCommitRequest commit => CommitError(commit, error),
        TxnOffsetCommitRequest commit => CommitError(commit, error),
        OffsetFetchRequest fetch => FetchError(fetch, version, error),
        OffsetDeleteRequest => new OffsetDeleteResponse { ErrorCode = (short)error },
        ListGroupsRequest => new ListGroupsResponse { ErrorCode = (short)error },
        DescribeGroupsRequest describe => new DescribeGroupsResponse
        {
            Groups = describe.Groups.ConvertAll(groupId =>
                new DescribeGroupsResponse.DescribedGroup { GroupId = groupId, ErrorCode = (short)error }),
        },
        DeleteGroupsRequest delete => new DeleteGroupsResponse
        {
            Results = delete.GroupsNames.ConvertAll(groupId =>
                new DeleteGroupsResponse.DeletableGroupResult { GroupId = groupId, ErrorCode = (short)error }),
        },
        _ => throw new ArgumentException($"{request.ApiKey} is not a group API", nameof(request)),
    };

    internal static JoinGroupResponse JoinError(string memberId, short version, KafkaError error) =>
        new() { ErrorCode = (short)error, MemberId = memberId, ProtocolName = version < 7 ? "" : null }; // Nullable since version 7.

    internal static OffsetCommitResponse CommitError(OffsetCommitRequest request, KafkaError error)
    {
        OffsetCommitResponse response = new();
        foreach (OffsetCommitRequest.OffsetCommitRequestTopic topic in request.Topics)
        {
            OffsetCommitResponse.OffsetCommitResponseTopic refused = new() { Name = topic.Name, TopicId = topic.TopicId };
            foreach (OffsetCommitRequest.OffsetCommitRequestPartition partition in topic.Partitions)
            {
                refused.Partitions.Add(new OffsetCommitResponse.OffsetCommitResponsePartition
                {
                    PartitionIndex = partition.PartitionIndex,
                    ErrorCode = (short)error,
                });
            }

            response.Topics.Add(refused);
        }

        return response;
    }

    internal static TxnOffsetCommitResponse CommitError(TxnOffsetCommitRequest request, KafkaError error) => new()
    {
        Topics =
        [
            .. request.Topics.Select(topic => new TxnOffsetCommitResponse.TxnOffsetCommitResponseTopic
            {
                Name = topic.Name,
                Partitions =
                [
                    .. topic.Partitions.Select(partition => new TxnOffsetCommitResponse.TxnOffsetCommitResponsePartition
                    {
                        PartitionIndex = partition.PartitionIndex, ErrorCode = (short)error,
                    }),
                ],
            }),
        ],
    };

    private static OffsetFetchResponse FetchError(OffsetFetchRequest request, short version, KafkaError error)
    {
        OffsetFetchResponse response = new();

        // Since version 8, a request names several groups, and each group has its own error.
        if (version >= 8)
        {
            foreach (OffsetFetchRequest.OffsetFetchRequestGroup group in request.Groups)
                response.Groups.Add(new OffsetFetchResponse.OffsetFetchResponseGroup { GroupId = group.GroupId, ErrorCode = (short)error });
            return response;
        }

        response.ErrorCode = (short)error;

        // Version 1 has error fields only for partitions; later versions repeat the error there.
        foreach (OffsetFetchRequest.OffsetFetchRequestTopic topic in request.Topics ?? [])
        {
            OffsetFetchResponse.OffsetFetchResponseTopic refused = new() { Name = topic.Name };
            foreach (int partition in topic.PartitionIndexes)
            {
                refused.Partitions.Add(new OffsetFetchResponse.OffsetFetchResponsePartition
                {
                    PartitionIndex = partition,
                    CommittedOffset = -1,
                    Metadata = "",
                    ErrorCode = (short)error,
                });
            }

            response.Topics.Add(refused);
        }

        return response;
    }
}
