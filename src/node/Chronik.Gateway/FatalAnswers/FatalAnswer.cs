using Chronik.Model;
using Chronik.Protocol;
using Chronik.Protocol.Messages;

namespace Chronik.Gateway.FatalAnswers;

/// <summary>An answer after which a producer or a group member gives up, or gives its transaction up.</summary>
/// <param name="Error">The error in the answer.</param>
/// <param name="RequestSummary">What the client has sent, for people.</param>
internal sealed record FatalAnswer(KafkaError Error, string RequestSummary)
{
    public string? TransactionalId { get; init; }

    public string? GroupId { get; init; }

    public string? InstanceId { get; init; }

    /// <summary>The cause, if the answer names it.</summary>
    public string? Message { get; init; }

    /// <summary>The partition that has refused a batch, and the batch's producer.</summary>
    public (TopicPartition Partition, long ProducerId)? Batch { get; init; }

    /// <summary>The errors that Java's client or librdkafka do not get over. The audit log has the refusals by ACLs.</summary>
    public static bool IsFatal(KafkaError error) => error
        is KafkaError.InvalidTxnState or KafkaError.TransactionAbortable or KafkaError.ProducerFenced or KafkaError.InvalidProducerEpoch
        or KafkaError.InvalidProducerIdMapping or KafkaError.UnknownProducerId or KafkaError.OutOfOrderSequenceNumber
        or KafkaError.InvalidTransactionTimeout or KafkaError.TransactionCoordinatorFenced or KafkaError.TransactionalIdAuthorizationFailed
        or KafkaError.FencedInstanceId or KafkaError.UnreleasedInstanceId or KafkaError.GroupMaxSizeReached
        or KafkaError.InconsistentGroupProtocol or KafkaError.InvalidSessionTimeout or KafkaError.InvalidGroupId
        or KafkaError.GroupIdNotFound or KafkaError.UnsupportedAssignor or KafkaError.InvalidRegularExpression
        or KafkaError.StreamsInvalidTopology or KafkaError.StreamsInvalidTopologyEpoch or KafkaError.StreamsTopologyFenced
        or KafkaError.InvalidRequest or KafkaError.UnsupportedVersion or KafkaError.UnknownServerError;

    /// <summary>Returns null, without allocating, if the answer is not fatal. Does not examine answers to Produce.</summary>
    public static FatalAnswer? Find(IRequestMessage request, IResponseMessage response)
    {
        KafkaError error = ErrorOf(request.ApiKey, response);
        return IsFatal(error) ? Describe(request, response, error) : null;
    }

    private static KafkaError ErrorOf(ApiKey api, IResponseMessage response) => (KafkaError)(api switch
    {
        ApiKey.InitProducerId => ((InitProducerIdResponse)response).ErrorCode,
        ApiKey.AddPartitionsToTxn => FatalCodeOf((AddPartitionsToTxnResponse)response),
        ApiKey.AddOffsetsToTxn => ((AddOffsetsToTxnResponse)response).ErrorCode,
        ApiKey.TxnOffsetCommit => FatalCodeOf((TxnOffsetCommitResponse)response),
        ApiKey.EndTxn => ((EndTxnResponse)response).ErrorCode,
        ApiKey.JoinGroup => ((JoinGroupResponse)response).ErrorCode,
        ApiKey.SyncGroup => ((SyncGroupResponse)response).ErrorCode,
        ApiKey.Heartbeat => ((HeartbeatResponse)response).ErrorCode,
        ApiKey.OffsetCommit => FatalCodeOf((OffsetCommitResponse)response),
        ApiKey.ConsumerGroupHeartbeat => ((ConsumerGroupHeartbeatResponse)response).ErrorCode,
        ApiKey.ShareGroupHeartbeat => ((ShareGroupHeartbeatResponse)response).ErrorCode,
        ApiKey.StreamsGroupHeartbeat => ((StreamsGroupHeartbeatResponse)response).ErrorCode,
        _ => (short)KafkaError.None,
    });

    /// <summary>Examines only versions up to 3. Later ones are for brokers, which pass the error on in their answer to Produce.</summary>
    private static short FatalCodeOf(AddPartitionsToTxnResponse response)
    {
        foreach (AddPartitionsToTxnResponse.AddPartitionsToTxnTopicResult topic in response.ResultsByTopicV3AndBelow)
            foreach (AddPartitionsToTxnResponse.AddPartitionsToTxnPartitionResult partition in topic.ResultsByPartition)
                if (IsFatal((KafkaError)partition.PartitionErrorCode)) return partition.PartitionErrorCode;
        return (short)KafkaError.None;
    }

    private static short FatalCodeOf(TxnOffsetCommitResponse response)
    {
        foreach (TxnOffsetCommitResponse.TxnOffsetCommitResponseTopic topic in response.Topics)
            foreach (TxnOffsetCommitResponse.TxnOffsetCommitResponsePartition partition in topic.Partitions)
                if (IsFatal((KafkaError)partition.ErrorCode)) return partition.ErrorCode;
        return (short)KafkaError.None;
    }

    private static short FatalCodeOf(OffsetCommitResponse response)
    {
        foreach (OffsetCommitResponse.OffsetCommitResponseTopic topic in response.Topics)
            foreach (OffsetCommitResponse.OffsetCommitResponsePartition partition in topic.Partitions)
                if (IsFatal((KafkaError)partition.ErrorCode)) return partition.ErrorCode;
        return (short)KafkaError.None;
    }

    /// <summary>Null for a member that leaves, which its heartbeat says with a negative epoch.</summary>
    private static FatalAnswer? Describe(IRequestMessage request, IResponseMessage response, KafkaError error)
    {
        return request switch
        {
            InitProducerIdRequest init =>
                Producer(init.TransactionalId, init.ProducerId, init.ProducerEpoch, $"timeout {init.TransactionTimeoutMs} ms"),
            AddPartitionsToTxnRequest add =>
                Producer(add.V3AndBelowTransactionalId, add.V3AndBelowProducerId, add.V3AndBelowProducerEpoch, "more partitions"),
            AddOffsetsToTxnRequest add => Producer(add.TransactionalId, add.ProducerId, add.ProducerEpoch, $"offsets of {add.GroupId}"),
            EndTxnRequest end => Producer(end.TransactionalId, end.ProducerId, end.ProducerEpoch, end.Committed ? "commit" : "abort"),
            TxnOffsetCommitRequest commit => Producer(commit.TransactionalId, commit.ProducerId, commit.ProducerEpoch, "offsets") with
            {
                GroupId = commit.GroupId,
                InstanceId = commit.GroupInstanceId,
            },
            JoinGroupRequest join => Member(
                join.GroupId, join.MemberId, join.GroupInstanceId,
                $"protocol {join.ProtocolType} ({string.Join(' ', join.Protocols.Select(protocol => protocol.Name))}), "
                + $"session timeout {join.SessionTimeoutMs} ms"),
            SyncGroupRequest sync => Member(
                sync.GroupId, sync.MemberId, sync.GroupInstanceId,
                $"generation {sync.GenerationId}, protocol {sync.ProtocolType} ({sync.ProtocolName})"),
            HeartbeatRequest beat => Member(beat.GroupId, beat.MemberId, beat.GroupInstanceId, $"generation {beat.GenerationId}"),
            OffsetCommitRequest commit =>
                Member(commit.GroupId, commit.MemberId, commit.GroupInstanceId, $"generation {commit.GenerationIdOrMemberEpoch}"),
            ConsumerGroupHeartbeatRequest { MemberEpoch: >= 0 } beat => Member(
                beat.GroupId, beat.MemberId, beat.InstanceId, $"epoch {beat.MemberEpoch}",
                ((ConsumerGroupHeartbeatResponse)response).ErrorMessage),
            ShareGroupHeartbeatRequest { MemberEpoch: >= 0 } beat => Member(
                beat.GroupId, beat.MemberId, null, $"epoch {beat.MemberEpoch}", ((ShareGroupHeartbeatResponse)response).ErrorMessage),
            StreamsGroupHeartbeatRequest { MemberEpoch: >= 0 } beat => Member(
                beat.GroupId, beat.MemberId, beat.InstanceId, $"epoch {beat.MemberEpoch}",
                ((StreamsGroupHeartbeatResponse)response).ErrorMessage),
            _ => null,
        };

        FatalAnswer Producer(string? transactionalId, long id, short epoch, string what) =>
            new(error, $"producer {id}, epoch {epoch}, {what}") { TransactionalId = transactionalId };

        FatalAnswer Member(string groupId, string memberId, string? instanceId, string what, string? message = null) =>
            new(error, $"member '{memberId}'{(instanceId is null ? "" : $", instance '{instanceId}'")}, {what}")
            {
                GroupId = groupId,
                InstanceId = instanceId,
                Message = message,
            };
    }
}
