using Chronik.Protocol;
using Chronik.Protocol.Messages;
using Chronik.Protocol.RecordBatches;

namespace Chronik.Clients;

/// <summary>Goes through the whole batches that a fetch has returned for one partition.</summary>
internal ref struct BatchEnumerator(FetchResponse.PartitionData answer)
{
    private readonly AbortedTransactions _aborted = new(answer);
    private ReadOnlySpan<byte> _rest = BytesOf(answer).Span;

    /// <summary>For batches of which none is aborted.</summary>
    public BatchEnumerator(ReadOnlyMemory<byte> batches)
        : this(new FetchResponse.PartitionData { Records = new MemoryRecords(batches) })
    {
    }

    public RecordBatchView Batch { get; private set; }

    /// <summary>True for a marker, and for a batch of an aborted transaction.</summary>
    public bool IsHidden { get; private set; }

    public static ReadOnlyMemory<byte> BytesOf(FetchResponse.PartitionData answer) => (answer.Records as MemoryRecords)?.Memory ?? default;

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
