using Chronik.Clients;
using Chronik.Protocol;
using Chronik.Protocol.Messages;
using Chronik.Protocol.RecordBatches;

namespace Chronik.WebConsole;

/// <summary>Goes through the whole batches that a fetch has returned for one partition.</summary>
internal ref struct FetchedBatches(FetchResponse.PartitionData answer)
{
    private const short Version = 11;
    private const int AnswerBytes = 2 << 20;

    private readonly AbortedTransactions _aborted = new(answer);
    private ReadOnlySpan<byte> _rest = BytesOf(answer).Span;

    public RecordBatchView Batch { get; private set; }

    /// <summary>True for a marker, and for a batch of an aborted transaction.</summary>
    public bool IsHidden { get; private set; }

    public static ReadOnlyMemory<byte> BytesOf(FetchResponse.PartitionData answer) => (answer.Records as MemoryRecords)?.Memory ?? default;

    /// <summary>Fetches without waiting for new records.</summary>
    /// <param name="isStable">
    /// True for offsets before the last stable one: the answer then names the aborted transactions. Only false reads beyond that offset.
    /// </param>
    /// <param name="partitionBytes">The most bytes for one partition. The first batch of an answer may be larger.</param>
    public static async Task<IEnumerable<FetchResponse.PartitionData>> FetchAsync(
        KafkaCluster cluster, int leader, string topic, IEnumerable<KeyValuePair<int, long>> offsets, bool isStable, int partitionBytes)
    {
        FetchRequest request = CommittedFetch.From(topic, offsets, partitionBytes, AnswerBytes);
        request.MaxWaitMs = 0;
        if (!isStable) request.IsolationLevel = 0;
        FetchResponse answer = await (await cluster.BrokerAsync(leader)).AskAsync(request, Version);
        Refusal.Require(topic, answer.ErrorCode);
        return answer.Responses.SelectMany(one => one.Partitions);
    }

    public bool MoveNext()
    {
        if (_rest.Length < RecordBatchView.HeaderSize) return false;
        RecordBatchView batch = new(_rest);
        if (batch.Size > _rest.Length) return false; // The answer was full: only a part of the batch fits.
        _rest = _rest[(int)batch.Size..];
        Batch = batch;
        IsHidden = _aborted.Hides(batch);
        return true;
    }
}
