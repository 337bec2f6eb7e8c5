using Chronik.Protocol.RecordBatches;

namespace Chronik.Client;

internal delegate void RecordVisitor(in RecordView record);

/// <summary>Records of one key in one partition, oldest first.</summary>
/// <param name="Version">The key's current version; 0 for none.</param>
/// <param name="End">The offset up to which the answer is complete.</param>
/// <param name="Next">Where the next page begins; null after the last one.</param>
internal sealed record KeyPage(int Partition, long Version, long End, long? Next, ReadOnlyMemory<byte> Batches)
{
    /// <summary>A deletion mark has erased the key's versions up to this one. Only ReadKeys tells it.</summary>
    public long DeletedTo { get; init; }

    public bool IsEmpty => Batches.IsEmpty;

    /// <summary>The largest timestamp in the first batch.</summary>
    public long Timestamp => IsEmpty ? long.MinValue : new RecordBatchView(Batches.Span).MaxTimestamp;

    public void ForEach(RecordVisitor visit)
    {
        for (BatchEnumerator batches = new(Batches); batches.MoveNext();)
            foreach (RecordView record in batches.Batch.Records())
                visit(record);
    }
}
