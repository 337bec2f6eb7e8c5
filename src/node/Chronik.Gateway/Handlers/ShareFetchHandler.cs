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

/// <summary>ShareFetch: acquires records for a member of a share group, and processes its acknowledgements (KIP-932).</summary>
internal sealed class ShareFetchHandler(GatewayServices services)
    : ApiHandler<ShareFetchRequest, ShareFetchResponse>(services, ApiKey.ShareFetch)
{
    protected override void Authorize(ShareFetchRequest body, RequestAccess<ShareFetchResponse> access) =>
        access.Require(AclOperation.Read, AclResource.Group(body.GroupId ?? ""));

    protected override ValueTask<ShareFetchResponse> HandleAsync(ShareFetchRequest body, Request request)
    {
        request.ReleaseFrame(); // A long poll must not hold request memory. The body does not point into the frame.
        if (string.IsNullOrEmpty(body.GroupId)) return new(Refused(KafkaError.InvalidGroupId));
        if (string.IsNullOrEmpty(body.MemberId)) return new(Refused(KafkaError.InvalidRequest));
        ShareTerms config = request.Connection.ShareConfig.Of(body.GroupId);
        Dictionary<PartitionId, AcknowledgementReader> acknowledged = ReadAcknowledgements(body, config);
        if (body.ShareSessionEpoch == ShareSessions.InitialEpoch && acknowledged.Count > 0)
            return new(Refused(KafkaError.InvalidRequest, "A request that opens a session cannot acknowledge records."));
        ShareMember member = new(body.MemberId, request.Connection.Id) { KeepsLocks = body.KeepsLocks };
        (ShareSession? session, KafkaError error) =
            Services.ShareSessions.FindOrOpen(body.GroupId, member, body.ShareSessionEpoch, mayOpen: true);
        if (error == KafkaError.ShareSessionLimitReached)
        {
            string limit = $"{Services.Limits.ShareSessions} members of share groups read from this broker, its limit.";
            return RefuseAtLimitAsync(body, request, limit);
        }

        if (session is null) return new(Refused(error));
        Update(session, body);
        if (session.Partitions.Count > Services.Limits.FetchSessionPartitions)
        {
            Services.ShareSessions.Close(request.Connection.Id); // Otherwise the session could grow with each refused request.
            string limit = $"A session may have {Services.Limits.FetchSessionPartitions} partitions, not {session.Partitions.Count}.";
            return new(Refused(KafkaError.InvalidRequest, limit));
        }

        if (!Services.ShareSessions.TryReserve(session))
        {
            Services.ShareSessions.Close(request.Connection.Id);
            string limit = $"The share sessions of this broker have used up their {Services.Limits.SessionMemory} bytes, 1/16 of its heap.";
            return RefuseAtLimitAsync(body, request, limit);
        }

        return FetchAsync(body, request, session, config, acknowledged);
    }

    protected override ShareFetchResponse Failure(ShareFetchRequest body, Request request, KafkaError error) => Refused(error);

    private static ShareFetchResponse Refused(KafkaError error, string? message = null) =>
        new() { ErrorCode = (short)error, ErrorMessage = message };

    /// <summary>The client asks again as soon as it is refused. So the refusal takes as long as a fetch without records.</summary>
    private async ValueTask<ShareFetchResponse> RefuseAtLimitAsync(ShareFetchRequest body, Request request, string limit)
    {
        using ResponseDelay delay = new(TimeSpan.FromMilliseconds(Math.Max(0, body.MaxWaitMs)), Services.Time);
        request.Operation = delay;
        await delay.Completion.ConfigureAwait(false);
        return Refused(KafkaError.ShareSessionLimitReached, limit);
    }

    /// <summary>The member's acknowledgements, by partition.</summary>
    private static Dictionary<PartitionId, AcknowledgementReader> ReadAcknowledgements(ShareFetchRequest body, ShareTerms config)
    {
        Dictionary<PartitionId, AcknowledgementReader> all = [];
        foreach (ShareFetchRequest.FetchTopic topic in body.Topics)
        {
            foreach (ShareFetchRequest.FetchPartition partition in topic.Partitions)
            {
                if (partition.AcknowledgementBatches.Count == 0) continue;
                PartitionId partitionId = new(new TopicId(topic.TopicId), partition.PartitionIndex);
                if (!all.TryGetValue(partitionId, out AcknowledgementReader? reader))
                {
                    reader = new AcknowledgementReader(body.IsRenewAck, config.MayRenew);
                    all.Add(partitionId, reader);
                }

                foreach (ShareFetchRequest.AcknowledgementBatch one in partition.AcknowledgementBatches)
                    reader.Add(one.FirstOffset, one.LastOffset, one.AcknowledgeTypes, one.DeliveryCount, one.IsReturn, one.Exception);
            }
        }

        return all;
    }

    private static void Update(ShareSession session, ShareFetchRequest body)
    {
        foreach (ShareFetchRequest.FetchTopic topic in body.Topics)
            foreach (ShareFetchRequest.FetchPartition partition in topic.Partitions)
                session.Add(new PartitionId(new TopicId(topic.TopicId), partition.PartitionIndex));
        foreach (ShareFetchRequest.ForgottenTopic topic in body.ForgottenTopicsData)
            foreach (int partition in topic.Partitions)
                session.Remove(new PartitionId(new TopicId(topic.TopicId), partition));
    }

    private async ValueTask<ShareFetchResponse> FetchAsync(
        ShareFetchRequest body, Request request, ShareSession session, ShareTerms config,
        Dictionary<PartitionId, AcknowledgementReader> acknowledged)
    {
        ShareFetchResponse response = new() { AcquisitionLockTimeoutMs = config.LockMs, KeepsLocks = session.Member.KeepsLocks };
        Dictionary<PartitionId, ShareFetchResponse.PartitionData> byPartition = [];
        Dictionary<Guid, ShareFetchResponse.ShareFetchableTopicResponse> byTopic = [];
        SharePartitions partitions = new(Services, request, session);
        List<(PartitionId PartitionId, Task<KafkaError> Result)> acknowledging =
            [.. acknowledged.Select(entry => (entry.Key, partitions.AcknowledgeAsync(entry.Key, entry.Value, config)))];
        bool isFinal = body.ShareSessionEpoch == ShareSessions.FinalEpoch;
        PendingResponse? acquired = null;
        // A renewal acquires no records: waiting for them would use up the renewed acquisition locks.
        if (!isFinal && !body.IsRenewAck)
        {
            using ShareFetchOperation operation = new(Services, body, request, session, config, ResponseFor);
            request.Operation = operation;
            await operation.RunAsync(partitions).ConfigureAwait(false);
            acquired = operation.Response;
        }

        foreach ((PartitionId partitionId, Task<KafkaError> result) in acknowledging)
        {
            ResponseFor(partitionId).AcknowledgeErrorCode = (short)await result.ConfigureAwait(false);
            ResponseFor(partitionId).AcknowledgeErrorMessage = acknowledged[partitionId].Message;
        }

        if (isFinal) Services.ShareSessions.Close(request.Connection.Id);
        foreach ((PartitionId partitionId, ShareFetchResponse.PartitionData data) in byPartition)
        {
            KafkaError error = (KafkaError)(data.ErrorCode != 0 ? data.ErrorCode : data.AcknowledgeErrorCode);
            (data.CurrentLeader.LeaderId, data.CurrentLeader.LeaderEpoch) = partitions.LeaderOf(partitionId, error);
            Services.Metrics.CountFetchResult(data.ErrorCode);
        }

        // LeaderOf has collected the address of each leader that it returned.
        foreach (BrokerAddress leader in partitions.Leaders)
            response.NodeEndpoints.Add(new() { NodeId = leader.Id.Value, Host = leader.Host, Port = leader.Port, Rack = leader.Rack });
        request.Acquired = acquired; // Only now: after an exception, the client would get an error without the records.
        return response;

        ShareFetchResponse.PartitionData ResponseFor(PartitionId partitionId)
        {
            if (byPartition.TryGetValue(partitionId, out ShareFetchResponse.PartitionData? data)) return data;
            Guid topicId = partitionId.Topic.Value;
            if (!byTopic.TryGetValue(topicId, out ShareFetchResponse.ShareFetchableTopicResponse? topic))
            {
                topic = new() { TopicId = topicId };
                byTopic.Add(topicId, topic);
                response.Responses.Add(topic);
            }

            data = new() { PartitionIndex = partitionId.Partition, Records = Records.Empty };
            topic.Partitions.Add(data);
            byPartition.Add(partitionId, data);
            return data;
        }
    }
}
