using Chronik.Broker.Partitions;
using Chronik.Gateway.Access;
using Chronik.Gateway.Diagnostics;
using Chronik.Gateway.FatalAnswers;
using Chronik.Gateway.Lookups;
using Chronik.Gateway.Network;
using Chronik.Model;
using Chronik.Protocol;
using Chronik.Protocol.Messages;
using Chronik.Replication;

namespace Chronik.Gateway.Produce;

/// <summary>
/// One produce request, from decoding to the response: routes each batch to its partition or to another leader, and answers once all
/// have answered. <see cref="ProduceRules"/> decides which batches are accepted.
/// </summary>
/// <remarks>
/// Partitions call <see cref="Appended"/> on their own threads, which only stores the result. The response is made on the connection's
/// thread. The frame contains the batches, so it stays in request memory until the last partition has answered, even if the request timed
/// out before (acks=all), as in Kafka. Such a batch may still be committed; the producer's retry is then a duplicate.
/// Each batch has a slot for its result. The number <c>slot</c> is the batch's index in the request, counted over all topics.
/// </remarks>
internal sealed class ProduceOperation(
    GatewayServices services, ProduceRequest body, Request request, RequestAccess<ProduceResponse>? access)
    : IAppendSink, IConnectionWork, IResponseSource, IDeadline, IDisposable
{
    public const short FirstVersionWithTopicIds = 13;

    // All answers wait until a majority has the batch on disk, which Kafka does not wait for. So shorter timeouts are raised to this.
    private const int ShortestTimeoutMs = 500;

    private readonly List<ProduceSlot> _slots = SlotsFor(body);
    private ProduceRules _rules = new(services, body, request, access);
    private ForwardedProduce? _toForward; // For batches of other leaders.
    private int _pending = 1; // Appends and leaders that have not answered, plus 1 until Start has passed on all batches.
    private int _answered; // Set to 1 by the last result or by the timeout. Whichever comes first completes the request.
    private bool _isDropped; // The request ended before Start, so it appends nothing.
    private DetachedMemory? _detached; // Set when the request timed out.

    // Only acks=all has a deadline, so other requests save reading the clock.
    public long DueAt { get; } = body.Acks == (short)RequiredAcks.All ? DueAfter(services.Time, body.TimeoutMs) : long.MaxValue;

    /// <summary>Starts the checks that must complete before <see cref="Start"/>.</summary>
    public Task RunChecksAsync()
    {
        request.Operation = this; // Until Start, a disconnect calls Dispose.
        if (body.Acks == (short)RequiredAcks.All) request.Deadline = this;
        return _rules.RunChecksAsync(this);
    }

    /// <summary>The client disconnected, or the request timed out, before <see cref="Start"/>.</summary>
    public void Dispose()
    {
        _isDropped = true;
        _rules.Cancel();
        CompletePending();
    }

    public void Start()
    {
        request.Operation = null;
        if (_isDropped)
        {
            request.Connection.WaitingProduces.Stop();
            return;
        }

        KafkaError refused = _rules.CheckRequest();
        int slot = 0;
        foreach (ProduceRequest.TopicProduceData topic in body.TopicData)
        {
            foreach (ProduceRequest.PartitionProduceData partition in topic.PartitionData)
            {
                if (refused != KafkaError.None) _slots[slot].Refuse(refused, null);
                else if (access?.IsDenied(topic) == true) _slots[slot].Refuse(KafkaError.TopicAuthorizationFailed, null);
                else AppendOrRefuse(slot, topic, partition);
                slot++;
            }
        }

        if (_toForward is not null)
        {
            Interlocked.Add(ref _pending, _toForward.Count);
            _toForward.Send();
        }

        // For the initial 1 of _pending, which keeps the request open until all batches were passed on.
        CompletePending();
    }

    void IConnectionWork.Run() => Start();

    public void Appended(int slot, in AppendResult result)
    {
        _slots[slot].SetResult(result with { Error = TransactionConfirmation.ToClientError(result.Error, request.Version) });
        CompletePending();
    }

    public void Expire()
    {
        // Start clears the operation. If it is still set, nothing was appended, and the request is dropped.
        if (request.Operation is not null)
        {
            request.Operation = null;
            Dispose();
            return;
        }

        // Partitions may still read the frame, so its memory must outlive the answer.
        DetachedMemory detached = request.DetachMemory();
        _detached = detached;
        if (Interlocked.Exchange(ref _answered, 1) == 0) request.Complete(this);
        else detached.ReturnMemory(); // The last partition has answered just now.
    }

    public (IResponseMessage? Response, string? CloseReason) MakeResponse()
    {
        // Later batches must not overtake these. On a new connection, the client sends all of them again, in order.
        if (_isDropped) return (null, "a produce request timed out before its turn");
        if (body.Acks == (short)RequiredAcks.None)
        {
            // With acks=0 the client reads no answer, so only a closed connection can report a lost batch.
            ProduceSlot? failed = _slots.Find(slot => slot.Result.Error != KafkaError.None);
            return (null, failed is null ? null : $"a produce request with acks=0 failed: {failed.Result.Error} {failed.Result.Message}");
        }

        ProduceResponse response = new() { Responses = new List<ProduceResponse.TopicProduceResponse>(body.TopicData.Count) };
        int slot = 0;
        foreach (ProduceRequest.TopicProduceData topic in body.TopicData)
        {
            ProduceResponse.TopicProduceResponse answered = new()
            {
                Name = topic.Name,
                TopicId = topic.TopicId,
                PartitionResponses = new List<ProduceResponse.PartitionProduceResponse>(topic.PartitionData.Count),
            };
            foreach (ProduceRequest.PartitionProduceData partition in topic.PartitionData)
                answered.PartitionResponses.Add(Describe(response, topic, partition.Index, _slots[slot++]));
            response.Responses.Add(answered);
        }

        return (response, null);
    }

    private static List<ProduceSlot> SlotsFor(ProduceRequest body)
    {
        List<ProduceSlot> slots = [];
        foreach (ProduceRequest.TopicProduceData topic in body.TopicData)
        {
            for (int i = 0; i < topic.PartitionData.Count; i++) slots.Add(new ProduceSlot());
        }

        return slots;
    }

    private static long DueAfter(TimeProvider time, int timeoutMs) =>
        time.GetTimestamp() + (Math.Max(timeoutMs, ShortestTimeoutMs) * time.TimestampFrequency / 1000);

    // An error with one batch does not affect the others.
    private void AppendOrRefuse(int slot, ProduceRequest.TopicProduceData topic, ProduceRequest.PartitionProduceData data)
    {
        try
        {
            Append(slot, topic, data);
        }
        catch (Exception e)
        {
            Log.HandlerFailed(services.Log, e, ApiKey.Produce, request.Version);
            services.Metrics.CountError("handler");
            _slots[slot].Refuse(KafkaError.UnknownServerError, null);
        }
    }

    private void Append(int slot, ProduceRequest.TopicProduceData topic, ProduceRequest.PartitionProduceData data)
    {
        ProduceSlot state = _slots[slot];
        (Partition? partition, KafkaError error) = topic.FindPartition(data.Index, services.Node, request.Version);
        if (!_rules.TryAdmitBatch(topic, data, state)) return;

        bool mayForward = services.Settings.Forward && !_rules.IsForwarded && (error is KafkaError.None or KafkaError.NotLeaderOrFollower);
        if (mayForward && TryForward(slot, topic, data, partition)) return;
        if (partition is null)
        {
            state.Refuse(error, null);
            return;
        }

        AppendRequest? append = _rules.PrepareAppend(partition, data, slot, state, this, out PooledBuffer? compressed);
        if (append is null) return;
        Interlocked.Increment(ref _pending);
        partition.Append(append);
        compressed?.Release();
    }

    /// <summary>False if this node must append or refuse the batch itself.</summary>
    private bool TryForward(int slot, ProduceRequest.TopicProduceData topic, ProduceRequest.PartitionProduceData data, Partition? partition)
    {
        if (ForwardedProduce.FindRoute(services, request, topic, data.Index, partition, out PartitionId id) is not { } link) return false;
        _toForward ??= new ForwardedProduce(services, body, request, _slots, CompletePending);
        _toForward.Add(slot, id, topic, data, link);
        return true;
    }

    private void CompletePending()
    {
        if (Interlocked.Decrement(ref _pending) > 0) return;
        _rules.Finish(_slots);
        _toForward?.ReturnMemory();
        if (Interlocked.Exchange(ref _answered, 1) == 0) request.Complete(this);
        else _detached!.ReturnMemory(); // Expire has answered already, and has kept the frame for the partitions.
    }

    private ProduceResponse.PartitionProduceResponse Describe(
        ProduceResponse response, ProduceRequest.TopicProduceData topic, int index, ProduceSlot slot)
    {
        AppendResult result = slot.Result;
        services.Metrics.CountProduceResult((short)result.Error);
        bool isAudited = access is { Refusal: not KafkaError.None }; // Refused access is a matter for the audit log.
        if (result.Error != KafkaError.None && !isAudited) LogIfFatal(topic, index, slot);
        ProduceResponse.PartitionProduceResponse described = new()
        {
            Index = index,
            ErrorCode = (short)result.Error,
            BaseOffset = (result.Error == KafkaError.None ? result.BaseOffset : KafkaOffset.Unknown).Value,
            LogAppendTimeMs = result.LogAppendTimeMs,
            LogStartOffset = result.LogStartOffset.Value,
            ErrorMessage = result.Message,
        };
        foreach (int record in slot.BadRecords)
            described.RecordErrors.Add(new() { BatchIndex = record, BatchIndexErrorMessage = result.Message });
        if (PartitionLookup.HintsAtLeader(result.Error)) AddLeader(response, topic, described);
        return described;
    }

    private void LogIfFatal(ProduceRequest.TopicProduceData topic, int index, ProduceSlot slot)
    {
        bool isBadRecord = slot.Result is { Error: KafkaError.InvalidRecord, BadRecord: not null }; // librdkafka may not show the cause.
        if (!isBadRecord && !FatalAnswer.IsFatal(slot.Result.Error)) return;
        TopicPartition partition = new(topic.FindImage(services.Node, request.Version)?.Name ?? topic.Name, index);
        FatalAnswer answer = new(slot.Result.Error, $"partition {partition}") { Message = slot.Result.Message };

        // The log may ask the transaction's coordinator for details. A client without permission must not cause that, so only the slot of
        // an authorized batch has a producer.
        if (slot.Producer is { } producer)
        {
            answer = answer with
            {
                RequestSummary = $"producer {producer.Id}, epoch {producer.Epoch}, sequence {producer.Sequence}, {answer.RequestSummary}",
                TransactionalId = body.TransactionalId,
                Batch = (partition, producer.Id),
            };
        }

        request.LogFatal(answer);
    }

    // KIP-951: tells a client that asked the wrong node which node leads.
    private void AddLeader(
        ProduceResponse response, ProduceRequest.TopicProduceData topic, ProduceResponse.PartitionProduceResponse described)
    {
        PartitionLocation? location = request.Version >= FirstVersionWithTopicIds
            ? services.Node.Locate(new TopicId(topic.TopicId), described.Index)
            : services.Node.Locate(topic.Name, described.Index);
        if (location is null || request.Connection.Brokers.Find(location.Leader) is not { } broker) return;
        described.CurrentLeader = new() { LeaderId = broker.Id.Value, LeaderEpoch = location.Epoch.Value };
        if (response.NodeEndpoints.Exists(known => known.NodeId == broker.Id.Value)) return;
        response.NodeEndpoints.Add(new() { NodeId = broker.Id.Value, Host = broker.Host, Port = broker.Port, Rack = broker.Rack });
    }
}
