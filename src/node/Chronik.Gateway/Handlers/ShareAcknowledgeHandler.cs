using Chronik.Gateway.Access;
using Chronik.Gateway.Lookups;
using Chronik.Gateway.Network;
using Chronik.Gateway.Sessions;
using Chronik.Gateway.Shares;
using Chronik.Metadata;
using Chronik.Model;
using Chronik.Protocol;
using Chronik.Protocol.Messages;
using Chronik.Replication;

namespace Chronik.Gateway.Handlers;

/// <summary>ShareAcknowledge: a member of a share group accepts, releases or rejects records, or renews their locks (KIP-932).</summary>
internal sealed class ShareAcknowledgeHandler(GatewayServices services)
    : ApiHandler<ShareAcknowledgeRequest, ShareAcknowledgeResponse>(services, ApiKey.ShareAcknowledge)
{
    protected override void Authorize(ShareAcknowledgeRequest body, RequestAccess<ShareAcknowledgeResponse> access) =>
        access.Require(AclOperation.Read, AclResource.Group(body.GroupId ?? ""));

    protected override async ValueTask<ShareAcknowledgeResponse> HandleAsync(ShareAcknowledgeRequest body, Request request)
    {
        if (string.IsNullOrEmpty(body.GroupId)) return Refused(KafkaError.InvalidGroupId);
        if (string.IsNullOrEmpty(body.MemberId)) return Refused(KafkaError.InvalidRequest);
        ShareMember member = new(body.MemberId, request.Connection.Id);
        (ShareSession? session, KafkaError error) =
            Services.ShareSessions.FindOrOpen(body.GroupId, member, body.ShareSessionEpoch, mayOpen: false);
        if (session is null) return Refused(error);
        ShareTerms config = request.Connection.ShareConfig.Of(session.GroupId);
        SharePartitions partitions = new(Services, request, session);
        List<PendingAcknowledgement> acknowledging = [];
        foreach (ShareAcknowledgeRequest.AcknowledgeTopic topic in body.Topics)
        {
            foreach (ShareAcknowledgeRequest.AcknowledgePartition partition in topic.Partitions)
            {
                PartitionId partitionId = new(new TopicId(topic.TopicId), partition.PartitionIndex);
                AcknowledgementReader reader = new(body.IsRenewAck, config.MayRenew);
                foreach (ShareAcknowledgeRequest.AcknowledgementBatch one in partition.AcknowledgementBatches)
                    reader.Add(one.FirstOffset, one.LastOffset, one.AcknowledgeTypes, one.DeliveryCount, one.IsReturn, one.Exception);
                acknowledging.Add(new(partitionId, partitions.AcknowledgeAsync(partitionId, reader, config), reader.Message));
            }
        }

        ShareAcknowledgeResponse response = new() { AcquisitionLockTimeoutMs = config.LockMs };
        foreach ((PartitionId partitionId, Task<KafkaError> result, string? message) in acknowledging)
            Add(response, partitionId, await result.ConfigureAwait(false), message, partitions);
        if (body.ShareSessionEpoch == ShareSessions.FinalEpoch) Services.ShareSessions.Close(request.Connection.Id);

        // Add calls LeaderOf, which collects the address of each leader that it returns.
        foreach (BrokerAddress leader in partitions.Leaders)
            response.NodeEndpoints.Add(new() { NodeId = leader.Id.Value, Host = leader.Host, Port = leader.Port, Rack = leader.Rack });
        return response;
    }

    protected override ShareAcknowledgeResponse Failure(ShareAcknowledgeRequest body, Request request, KafkaError error) => Refused(error);

    private static ShareAcknowledgeResponse Refused(KafkaError error) => new() { ErrorCode = (short)error };

    private static void Add(
        ShareAcknowledgeResponse response, PartitionId partitionId, KafkaError error, string? message, SharePartitions partitions)
    {
        List<ShareAcknowledgeResponse.ShareAcknowledgeTopicResponse> topics = response.Responses;
        if (topics.Count == 0 || topics[^1].TopicId != partitionId.Topic.Value) topics.Add(new() { TopicId = partitionId.Topic.Value });
        (int leader, int epoch) = partitions.LeaderOf(partitionId, error);
        topics[^1].Partitions.Add(new()
        {
            PartitionIndex = partitionId.Partition,
            ErrorCode = (short)error,
            ErrorMessage = message,
            CurrentLeader = new() { LeaderId = leader, LeaderEpoch = epoch },
        });
    }

    private readonly record struct PendingAcknowledgement(PartitionId PartitionId, Task<KafkaError> Result, string? Message);
}
