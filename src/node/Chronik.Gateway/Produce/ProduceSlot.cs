using Chronik.Model;
using Chronik.Protocol.Messages;
using Chronik.Replication;

namespace Chronik.Gateway.Produce;

/// <summary>The producer fields of a batch's header.</summary>
internal readonly record struct BatchProducer(long Id, short Epoch, int Sequence);

/// <summary>The result for one batch of a produce request.</summary>
internal sealed class ProduceSlot
{
    private static readonly AppendResult TimedOut = new(
        KafkaError.RequestTimedOut, KafkaOffset.Unknown, AppendResult.NoAppendTime, KafkaOffset.Unknown,
        "the batch was not committed within the request's timeout");

    private AppendResult _result;
    private bool _isAnswered;

    /// <summary>A timeout until the partition has answered.</summary>
    public AppendResult Result => Volatile.Read(ref _isAnswered) ? _result : TimedOut;

    /// <summary>Indexes in the batch.</summary>
    public IReadOnlyList<int> BadRecords { get; private set; } = [];

    /// <summary>From the header of a valid batch, for the log: the batch is gone when the answer is made.</summary>
    public BatchProducer? Producer { get; set; }

    /// <summary>Call once, from any thread.</summary>
    public void SetResult(in AppendResult result)
    {
        if (result.BadRecord is { } record) BadRecords = [record];
        _result = result;
        Volatile.Write(ref _isAnswered, true);
    }

    /// <summary>For acks=0: the batch was sent to the leader, which does not answer.</summary>
    public void Accept() =>
        SetResult(new AppendResult(KafkaError.None, KafkaOffset.Unknown, AppendResult.NoAppendTime, KafkaOffset.Unknown, null));

    /// <summary>Copies the leader's answer.</summary>
    public void CopyFrom(ProduceResponse.PartitionProduceResponse response)
    {
        BadRecords = [.. response.RecordErrors.Select(bad => bad.BatchIndex)];
        SetResult(new AppendResult(
            (KafkaError)response.ErrorCode, new KafkaOffset(response.BaseOffset), response.LogAppendTimeMs,
            new KafkaOffset(response.LogStartOffset), response.ErrorMessage));
    }

    public void Refuse(KafkaError error, string? message, params IReadOnlyList<int> badRecords)
    {
        BadRecords = badRecords;
        SetResult(new AppendResult(error, KafkaOffset.Unknown, AppendResult.NoAppendTime, KafkaOffset.Unknown, message));
    }
}
