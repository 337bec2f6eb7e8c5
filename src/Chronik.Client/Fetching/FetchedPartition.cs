using Chronik.Protocol.Messages;
using Chronik.Protocol.RecordBatches;

namespace Chronik.Client;

/// <summary>Takes a record, whose bytes are valid only during the call. Returns false to stop before this record.</summary>
internal delegate bool RecordTaker(in RecordBatchView batch, in RecordView record);

/// <summary>A leader's answer for one partition.</summary>
/// <param name="From">The offset that was asked for. The first batch may begin earlier.</param>
/// <param name="Bytes">Valid until the next fetch over the same <see cref="KafkaCluster"/>.</param>
internal sealed record FetchedPartition(int Partition, long From, ReadOnlyMemory<byte> Bytes)
{
    public IReadOnlyList<FetchResponse.AbortedTransaction>? Aborted { get; init; }

    /// <summary>The end of the committed records.</summary>
    public long StableEnd { get; init; }

    /// <summary>If the partition lacks the offset, because it is deleted or beyond the end: the partition's first offset.</summary>
    public long? RestartAt { get; init; }

    /// <summary>If the log does not fit <see cref="Fetcher.LastEpochs"/>: where that epoch ends. The answer has no batch.</summary>
    public long? EpochEnd { get; init; }

    // A record prints its public properties. For a ref struct, the compiler writes invalid code there, which Native AOT reports.
    internal BatchEnumerator Batches => new(Bytes, Aborted);

    /// <summary>Passes on the records that applications may see. Returns the offset to fetch next.</summary>
    /// <param name="isBounded">True for code that runs in a broker: it skips values that are too large for the heap.</param>
    public long Read(RecordTaker take, bool isBounded = false)
    {
        long next = RestartAt ?? From;
        for (BatchEnumerator batches = Batches; batches.MoveNext();)
        {
            RecordBatchView batch = batches.Batch;
            next = Math.Max(next, batch.NextOffset.Value);
            if (batches.IsHidden || batch.NextOffset.Value <= From) continue;
            foreach (RecordView record in isBounded ? batch.BoundedRecords() : batch.Records())
                if (record.Offset.Value >= From && !take(batch, record)) return record.Offset.Value;
        }

        return next;
    }
}
