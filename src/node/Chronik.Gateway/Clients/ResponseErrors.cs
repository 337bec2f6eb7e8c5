using Chronik.Model;
using Chronik.Protocol;
using Chronik.Protocol.Messages;

namespace Chronik.Gateway.Clients;

/// <summary>Finds errors in the responses that producers and consumers get. Allocates nothing.</summary>
internal static class ResponseErrors
{
    /// <summary>The error of the whole response, or else that of its first part with one. Ignores the responses to admin tools.</summary>
    public static KafkaError FirstIn(IResponseMessage? response) => (KafkaError)(response switch
    {
        ProduceResponse all => First(all.Responses, static topic => First(topic.PartitionResponses, static one => one.ErrorCode)),
        FetchResponse all =>
            Either(all.ErrorCode, First(all.Responses, static topic => First(topic.Partitions, static one => one.ErrorCode))),
        ShareFetchResponse all => Either(all.ErrorCode, First(
            all.Responses, static topic => First(topic.Partitions, static one => Either(one.ErrorCode, one.AcknowledgeErrorCode)))),
        ShareAcknowledgeResponse all =>
            Either(all.ErrorCode, First(all.Responses, static topic => First(topic.Partitions, static one => one.ErrorCode))),
        MetadataResponse all => First(all.Topics, static topic => topic.ErrorCode),
        ListOffsetsResponse all => First(all.Topics, static topic => First(topic.Partitions, static one => one.ErrorCode)),
        OffsetCommitResponse all => First(all.Topics, static topic => First(topic.Partitions, static one => one.ErrorCode)),
        TxnOffsetCommitResponse all => First(all.Topics, static topic => First(topic.Partitions, static one => one.ErrorCode)),
        OffsetFetchResponse all => Either(all.ErrorCode, First(all.Groups, static group => group.ErrorCode)),
        FindCoordinatorResponse all => Either(all.ErrorCode, First(all.Coordinators, static one => one.ErrorCode)),
        AddPartitionsToTxnResponse all => Either(all.ErrorCode, First(
            all.ResultsByTopicV3AndBelow, static topic => First(topic.ResultsByPartition, static one => one.PartitionErrorCode))),
        JoinGroupResponse { ErrorCode: (short)KafkaError.MemberIdRequired } => 0, // A step of every first join.
        JoinGroupResponse one => one.ErrorCode,
        SyncGroupResponse one => one.ErrorCode,
        HeartbeatResponse one => one.ErrorCode,
        LeaveGroupResponse one => one.ErrorCode,
        ConsumerGroupHeartbeatResponse one => one.ErrorCode,
        ShareGroupHeartbeatResponse one => one.ErrorCode,
        StreamsGroupHeartbeatResponse one => one.ErrorCode,
        InitProducerIdResponse one => one.ErrorCode,
        AddOffsetsToTxnResponse one => one.ErrorCode,
        EndTxnResponse one => one.ErrorCode,
        SaslAuthenticateResponse one => one.ErrorCode,
        _ => 0,
    });

    private static short Either(short first, short second) => first != 0 ? first : second;

    private static short First<T>(List<T> parts, Func<T, short> errorOf)
    {
        foreach (T part in parts)
        {
            short error = errorOf(part);
            if (error != 0) return error;
        }

        return 0;
    }
}
