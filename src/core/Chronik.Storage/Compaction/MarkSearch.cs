using Chronik.Model;
using Chronik.Protocol.RecordBatches;

namespace Chronik.Storage;

/// <summary>Follows a log to find its last deletion mark. It also sees marks before the log's start while their segment exists.</summary>
internal sealed class MarkSearch(PartitionLog log)
{
    private KafkaOffset _next = log.Cleaning.CleanedTo;
    private KafkaOffset _markedTo = log.Cleaning.CleanedTo;

    /// <summary>Reads the new batches. Returns the offset after the last mark, or zero.</summary>
    /// <exception cref="StorageException">The log cannot be read.</exception>
    public KafkaOffset FindEndOfMarks()
    {
        if (_next >= log.NextOffset) return _markedTo;
        Segment[] segments = log.Segments;
        for (int i = 0; i < segments.Length; i++)
            if (log.EndOf(segments, i) > _next.Value) Read(segments[i]);
        return _markedTo;
    }

    private void Read(Segment segment)
    {
        if (!segment.TryAcquire()) return;
        try
        {
            long end = segment.Bytes;
            long position = _next.Value <= segment.BaseOffset ? 0 : segment.PositionOf(_next.Value, end);
            segment.Walk(position, position == 0 ? new KafkaOffset(segment.BaseOffset) : KafkaOffset.Unknown, end, log.Pool, Note);
        }
        catch (IOException) when (!log.Has(segment))
        {
            // Retention has deleted the segment meanwhile.
        }
        finally
        {
            segment.Release();
        }
    }

    private bool Note(in RecordBatchView batch)
    {
        if (batch.RecordCount > 0 && !batch.IsControl)
        {
            foreach (RecordView record in batch.BoundedRecords())
                if (DeletionMark.Read(record) is not null) _markedTo = record.Offset + 1;
        }

        _next = batch.NextOffset;
        return true;
    }
}
