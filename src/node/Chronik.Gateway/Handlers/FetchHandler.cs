using Chronik.Gateway.Access;
using Chronik.Gateway.Fetch;
using Chronik.Gateway.Network;
using Chronik.Gateway.Sessions;
using Chronik.Model;
using Chronik.Protocol;
using Chronik.Protocol.Messages;

namespace Chronik.Gateway.Handlers;

/// <summary>
/// Fetch: finds out which partitions a request wants, with or without a session (KIP-227). <see cref="FetchOperation"/> does the rest.
/// </summary>
internal sealed class FetchHandler(GatewayServices services) : AuthorizingHandler<FetchRequest, FetchResponse>(services, ApiKey.Fetch)
{
    private const int NoSession = 0;
    private const int FinalEpoch = -1;
    private const int InitialEpoch = 0;

    /// <summary>
    /// Checks nothing: a session may have topics that the request does not name, so <see cref="FetchOperation"/> authorizes each topic.
    /// </summary>
    protected override void Authorize(FetchRequest body, RequestAccess<FetchResponse> access) => access.RequireNothing();

    protected override void Serve(FetchRequest body, Request request, RequestAccess<FetchResponse>? access)
    {
        ApplyQuota(body, request);

        // A long poll must not hold request memory. The body does not point into the frame.
        request.ReleaseFrame();
        if (body.SessionEpoch is FinalEpoch or InitialEpoch) StartFull(body, request, access);
        else StartIncremental(body, request, access);
    }

    private void StartFull(FetchRequest body, Request request, RequestAccess<FetchResponse>? access)
    {
        if (body.SessionId != NoSession) Services.Sessions.Close(body.SessionId);
        bool usesIds = UsesTopicIds(request.Version);
        FetchSession? session = body.SessionEpoch == InitialEpoch
            ? Services.Sessions.Open(body.Topics.Sum(topic => topic.Partitions.Count), usesIds)
            : null;
        List<FetchItem> items = new();
        HashSet<FetchKey> named = new();
        foreach (FetchRequest.FetchTopic topic in body.Topics)
        {
            foreach (FetchRequest.FetchPartition partition in topic.Partitions)
            {
                FetchKey key = new(topic.Topic, new TopicId(topic.TopicId), partition.Partition);

                // Skip partitions that the request names twice: thousands of waits for one partition would delay all its readers.
                if (!named.Add(key)) continue;
                FetchItem item = session?.Upsert(key) ?? new FetchItem(key);
                Fill(item, partition);
                items.Add(item);
            }
        }

        if (session is not null) session = KeepOrClose(session, isWanted: true);
        new FetchOperation(Services, body, request, new FetchScope(items, session, IsIncremental: false), access).Start();
    }

    private void StartIncremental(FetchRequest body, Request request, RequestAccess<FetchResponse>? access)
    {
        if (Services.Sessions.FindAndTouch(body.SessionId) is not { } session)
        {
            Refuse(request, KafkaError.FetchSessionIdNotFound);
            return;
        }

        List<FetchItem> items;
        lock (session.Gate)
        {
            if (session.NextEpoch != body.SessionEpoch)
            {
                Refuse(request, KafkaError.InvalidFetchSessionEpoch);
                return;
            }

            if (session.UsesTopicIds != UsesTopicIds(request.Version))
            {
                Refuse(request, KafkaError.FetchSessionTopicIdError);
                return;
            }

            Update(session, body);
            session.AdvanceEpoch();
            items = [.. session.Items];
        }

        // Do not keep a session without partitions, or with more than the limits allow.
        session = KeepOrClose(session, isWanted: items.Count > 0 && items.Count <= Services.Limits.FetchSessionPartitions);
        new FetchOperation(Services, body, request, new FetchScope(items, session, IsIncremental: session is not null), access).Start();
    }

    /// <summary>Null if the session is closed, also for lack of memory.</summary>
    private FetchSession? KeepOrClose(FetchSession session, bool isWanted)
    {
        if (isWanted && session.TryReserve()) return session;
        Services.Sessions.Close(session.Id);
        return null;
    }

    private static void ApplyQuota(FetchRequest body, Request request)
    {
        int maxBytes = request.Connection.Quota.LimitFetch(request, body.MaxBytes);
        if (maxBytes == body.MaxBytes) return;
        body.MaxBytes = maxBytes;
        body.MinBytes = Math.Min(body.MinBytes, maxBytes);
    }

    private static void Update(FetchSession session, FetchRequest body)
    {
        foreach (FetchRequest.ForgottenTopic topic in body.ForgottenTopicsData)
            foreach (int partition in topic.Partitions)
                session.Forget(new FetchKey(topic.Topic, new TopicId(topic.TopicId), partition));
        foreach (FetchRequest.FetchTopic topic in body.Topics)
            foreach (FetchRequest.FetchPartition partition in topic.Partitions)
                Fill(session.Upsert(new FetchKey(topic.Topic, new TopicId(topic.TopicId), partition.Partition)), partition);
    }

    private static void Fill(FetchItem item, FetchRequest.FetchPartition from)
    {
        item.Offset = new KafkaOffset(from.FetchOffset);
        item.MaxBytes = from.PartitionMaxBytes;
        item.CurrentLeaderEpoch = from.CurrentLeaderEpoch;
        item.LastFetchedEpoch = from.LastFetchedEpoch;
    }

    private static bool UsesTopicIds(short version) => version >= FetchOperation.FirstVersionWithTopicIds;

    private static void Refuse(Request request, KafkaError error) => request.Complete(new FetchResponse { ErrorCode = (short)error });
}
