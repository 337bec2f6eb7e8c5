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

/// <summary>ShareFetch: gives records to a member of a share group, and takes its word about earlier ones (KIP-932).</summary>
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
        ShareTerms terms = SharePartitions.ConfigOf(Services.Node, body.GroupId);
        Dictionary<PartitionId, AcknowledgementReader> acknowledged = Read(body, terms);
        if (body.ShareSessionEpoch == ShareSessions.InitialEpoch && acknowledged.Count > 0)
            return new(Refused(KafkaError.InvalidRequest, "A request that opens a session cannot acknowledge records."));
        (ShareSession? session, KafkaError error) =
            Services.ShareSessions.Use(request.Connection.Id, body.GroupId, body.MemberId, body.ShareSessionEpoch, mayOpen: true);
        if (error == KafkaError.ShareSessionLimitReached) return RefuseAtLimitAsync(body, request);
        if (session is null) return new(Refused(error));
        Update(session, body);
        if (session.Partitions.Count > Services.Limits.FetchSessionPartitions)
        {
            Services.ShareSessions.Close(request.Connection.Id); // Or the session would keep them, and grow with each request.
            string limit = $"A session may have {Services.Limits.FetchSessionPartitions} partitions, not {session.Partitions.Count}.";
            return new(Refused(KafkaError.InvalidRequest, limit));
        }

        return FetchAsync(body, request, session, terms, acknowledged);
    }

    protected override ShareFetchResponse Failure(ShareFetchRequest body, Request request, KafkaError error) => Refused(error);

    private static ShareFetchResponse Refused(KafkaError error, string? message = null) =>
        new() { ErrorCode = (short)error, ErrorMessage = message };

    /// <summary>The client asks again as soon as it is refused. So the refusal takes as long as a fetch without records.</summary>
    private async ValueTask<ShareFetchResponse> RefuseAtLimitAsync(ShareFetchRequest body, Request request)
    {
        using Pause pause = new(TimeSpan.FromMilliseconds(Math.Max(0, body.MaxWaitMs)), Services.Time);
        request.Operation = pause;
        await pause.Ended.ConfigureAwait(false);
        string limit = $"{Services.Limits.ShareSessions} members of share groups read from this broker, its limit.";
        return Refused(KafkaError.ShareSessionLimitReached, limit);
    }

    /// <summary>What the member did with records of each partition.</summary>
    private static Dictionary<PartitionId, AcknowledgementReader> Read(ShareFetchRequest body, ShareTerms terms)
    {
        Dictionary<PartitionId, AcknowledgementReader> all = [];
        foreach (ShareFetchRequest.FetchTopic topic in body.Topics)
        {
            foreach (ShareFetchRequest.FetchPartition partition in topic.Partitions)
            {
                if (partition.AcknowledgementBatches.Count == 0) continue;
                PartitionId at = new(new TopicId(topic.TopicId), partition.PartitionIndex);
                if (!all.TryGetValue(at, out AcknowledgementReader? reader)) all.Add(at, reader = new(body.IsRenewAck, terms.MayRenew));
                foreach (ShareFetchRequest.AcknowledgementBatch batch in partition.AcknowledgementBatches)
                    reader.Add(batch.FirstOffset, batch.LastOffset, batch.AcknowledgeTypes);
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
        ShareFetchRequest body, Request request, ShareSession session, ShareTerms terms,
        Dictionary<PartitionId, AcknowledgementReader> acknowledged)
    {
        ShareFetchResponse response = new() { AcquisitionLockTimeoutMs = terms.LockMs };
        Dictionary<PartitionId, ShareFetchResponse.PartitionData> answers = [];
        SharePartitions partitions = new(Services, request, session);
        List<(PartitionId At, Task<KafkaError> Answer)> acknowledging =
            [.. acknowledged.Select(one => (one.Key, partitions.AcknowledgeAsync(one.Key, one.Value)))];
        bool isFinal = body.ShareSessionEpoch == ShareSessions.FinalEpoch;
        // A renewal gets no records: they would use up the time that it wins.
        if (!isFinal && !body.IsRenewAck)
        {
            using ShareFetching fetching = new(Services, body, request, session, terms, AnswerFor);
            request.Operation = fetching;
            await fetching.RunAsync(partitions).ConfigureAwait(false);
        }

        foreach ((PartitionId at, Task<KafkaError> answer) in acknowledging)
        {
            AnswerFor(at).AcknowledgeErrorCode = (short)await answer.ConfigureAwait(false);
            AnswerFor(at).AcknowledgeErrorMessage = acknowledged[at].Message;
        }

        if (isFinal) Services.ShareSessions.Close(request.Connection.Id);
        foreach ((PartitionId at, ShareFetchResponse.PartitionData data) in answers)
        {
            KafkaError error = (KafkaError)(data.ErrorCode != 0 ? data.ErrorCode : data.AcknowledgeErrorCode);
            (data.CurrentLeader.LeaderId, data.CurrentLeader.LeaderEpoch) = partitions.LeaderOf(at, error);
            Services.Metrics.Fetched(data.ErrorCode);
        }

        foreach (BrokerAddress leader in partitions.Leaders)
            response.NodeEndpoints.Add(new() { NodeId = leader.Id.Value, Host = leader.Host, Port = leader.Port, Rack = leader.Rack });
        return response;

        ShareFetchResponse.PartitionData AnswerFor(PartitionId at)
        {
            if (answers.TryGetValue(at, out ShareFetchResponse.PartitionData? data)) return data;
            ShareFetchResponse.ShareFetchableTopicResponse? topic = response.Responses.Find(one => one.TopicId == at.Topic.Value);
            if (topic is null) response.Responses.Add(topic = new() { TopicId = at.Topic.Value });
            topic.Partitions.Add(data = new() { PartitionIndex = at.Partition, Records = Records.Empty });
            answers.Add(at, data);
            return data;
        }
    }
}
