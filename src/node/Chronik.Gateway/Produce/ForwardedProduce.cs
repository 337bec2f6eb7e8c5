using Chronik.Broker.Partitions;
using Chronik.Gateway.Forwarding;
using Chronik.Gateway.Network;
using Chronik.Model;
using Chronik.Protocol;
using Chronik.Protocol.Messages;
using Chronik.Replication;

namespace Chronik.Gateway.Produce;

/// <summary>
/// Forwards batches unchanged to the nodes that lead their partitions. The leader validates, appends and answers;
/// this node returns its answer.
/// </summary>
/// <param name="slots">The result of each batch, in the order of the request. A <c>slot</c> is an index into this list.</param>
/// <param name="completed">Called once for each leader, after its answer or its loss. Any thread.</param>
internal sealed class ForwardedProduce(
    GatewayServices services, ProduceRequest body, Request request, List<ProduceSlot> slots, Action completed)
{
    private readonly Dictionary<ForwardLink, LeaderRequest> _byLeader = [];
    private long _reservedBytes; // Bytes taken from GatewayServices.ForwardingBudget.

    /// <summary>The number of leaders that get a request.</summary>
    public int Count => _byLeader.Count;

    /// <summary>The link to the partition's leader; null when the batch must be appended or refused here.</summary>
    public static ForwardLink? FindRoute(
        GatewayServices services, Request request, ProduceRequest.TopicProduceData topic, int index, Partition? partition,
        out PartitionId partitionId)
    {
        partitionId = default;
        Forwarder forwarder = request.Connection.Forwarder;
        bool isLedHere = partition is { View.IsLeader: true };
        if (isLedHere && !forwarder.HasRoutes) return null;
        TopicId id = default;
        if (request.Version >= ProduceOperation.FirstVersionWithTopicIds) id = new TopicId(topic.TopicId);
        else if (services.Node.Metadata.Topics.TryGetValue(topic.Name, out Metadata.TopicImage? image)) id = image.Id;
        partitionId = new PartitionId(id, index);
        return services.Node.Locate(id, index) is { } location ? forwarder.RouteOf(partitionId, isLedHere, location.Leader) : null;
    }

    /// <summary>Adds a batch to the request for its leader.</summary>
    public void Add(
        int slot, PartitionId partitionId, ProduceRequest.TopicProduceData topic, ProduceRequest.PartitionProduceData data,
        ForwardLink link)
    {
        if (!TryReserveMemory())
        {
            slots[slot].Refuse(
                KafkaError.NotLeaderOrFollower,
                "the memory for forwarded requests is full (half of chronik.gateway.max-request-memory)");
            return;
        }

        if (!_byLeader.TryGetValue(link, out LeaderRequest? forwarded))
        {
            forwarded = new LeaderRequest(new ProduceRequest
            {
                TransactionalId = body.TransactionalId,
                Acks = body.Acks,
                TimeoutMs = body.TimeoutMs,
            });
            _byLeader.Add(link, forwarded);
        }

        forwarded.Add(slot, partitionId, topic, data);
    }

    public void Send()
    {
        foreach ((ForwardLink link, LeaderRequest forwarded) in _byLeader)
        {
            services.Metrics.CountForwarded(ApiKey.Produce);
            foreach ((_, PartitionId partitionId) in forwarded.Slots) request.Connection.Forwarder.OnBatchSent(partitionId, link);
            bool expectsAnswer = body.Acks != (short)RequiredAcks.None;
            TimeSpan maxWait = services.Limits.AdminTimeoutFor(body.TimeoutMs);
            link.Send(
                new ForwardedCall(forwarded.Request, request.Version, expectsAnswer, maxWait, answer => TakeAnswer(forwarded, answer)));
        }
    }

    /// <summary>Call when the request has ended.</summary>
    public void ReturnMemory()
    {
        if (_reservedBytes > 0) services.ForwardingBudget.Return(_reservedBytes);
    }

    private bool TryReserveMemory()
    {
        if (_reservedBytes > 0) return true;
        if (!services.ForwardingBudget.TryTake(request.HeldBytes)) return false;
        _reservedBytes = request.HeldBytes;
        return true;
    }

    // On the link's thread. The leader answers in the order of the request. An answer of another length counts as no answer.
    private void TakeAnswer(LeaderRequest forwarded, ForwardedAnswer? answer)
    {
        List<ProduceResponse.PartitionProduceResponse> results = answer?.Response is ProduceResponse response
            ? [.. response.Responses.SelectMany(topic => topic.PartitionResponses)] : [];
        for (int i = 0; i < forwarded.Slots.Count; i++)
        {
            (int slot, PartitionId partitionId) = forwarded.Slots[i];
            if (answer == ForwardedCall.NoAnswer) slots[slot].Accept(); // acks=0: the batch was sent, and no answer is due.
            else if (results.Count != forwarded.Slots.Count) slots[slot].Refuse(KafkaError.NotLeaderOrFollower, "the leader was lost");
            else slots[slot].CopyFrom(results[i]);
            request.Connection.Forwarder.OnBatchAnswered(partitionId);
        }

        completed();
    }

    /// <summary>The request to one leader.</summary>
    private sealed class LeaderRequest(ProduceRequest request)
    {
        public ProduceRequest Request => request;

        /// <summary>In the order of the request.</summary>
        public List<(int Slot, PartitionId PartitionId)> Slots { get; } = [];

        public void Add(int slot, PartitionId partitionId, ProduceRequest.TopicProduceData topic, ProduceRequest.PartitionProduceData data)
        {
            List<ProduceRequest.TopicProduceData> topics = request.TopicData;
            if (topics.Count == 0 || topics[^1].Name != topic.Name || topics[^1].TopicId != topic.TopicId)
                topics.Add(new() { Name = topic.Name, TopicId = topic.TopicId });
            topics[^1].PartitionData.Add(data);
            Slots.Add((slot, partitionId));
        }
    }
}
