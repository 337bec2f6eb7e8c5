using Chronik.Protocol.RecordBatches;

namespace Chronik.Storage;

/// <summary>The fields of a record batch's header that storage needs. They stay valid after the buffer is released.</summary>
/// <param name="MaxTimestamp">-1 if the batch has no records.</param>
/// <param name="HasRecords">False if compaction has removed all records.</param>
internal readonly record struct BatchHeader(long BaseOffset, int Bytes, long LastOffset, long MaxTimestamp, bool HasRecords)
{
    public static bool TryRead(ReadOnlySpan<byte> bytes, out BatchHeader header)
    {
        header = default;
        if (bytes.Length < RecordBatchView.HeaderSize) return false;
        RecordBatchView batch = new(bytes);
        if (batch.Magic != RecordBatchView.CurrentMagic || batch.LastOffsetDelta < 0) return false;
        if (batch.Size is < RecordBatchView.HeaderSize or > int.MaxValue) return false;
        bool hasRecords = batch.RecordCount > 0;
        long maxTimestamp = hasRecords ? batch.MaxTimestamp : -1;
        header = new BatchHeader(batch.BaseOffset.Value, (int)batch.Size, batch.LastOffset.Value, maxTimestamp, hasRecords);
        return true;
    }
}
