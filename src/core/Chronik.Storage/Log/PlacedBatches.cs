using System.Runtime.InteropServices;
using Chronik.Model;

namespace Chronik.Storage;

/// <summary>
/// Batches that lie behind the end of the active segment, and are not committed yet. The WAL may refer to them instead of holding a copy
/// (docs/decisions/write-once.md). Only the log's writer uses this class.
/// </summary>
/// <remarks>
/// <code>
///   segment   | published: readers see these | placed | placed | placed |
///                                            ^ Segment.Bytes            ^ Segment.PlacedTo
/// </code>
/// Placed bytes are never overwritten. If another batch is committed in their place, the segment is sealed, and the log continues in a new
/// file.
/// </remarks>
internal sealed class PlacedBatches(TailWriter tails)
{
    private readonly Queue<BatchStamp> _placed = new();
    private readonly List<BufferSlice> _writing = [];
    private long _next; // The offset after the last placed batch.

    public bool Any => _placed.Count > 0;

    /// <summary>Writes the batches of the entries to the segment. Writes nothing unless all of them continue it and fit into it.</summary>
    /// <param name="earlier">How many of the first entries the WAL already has. Their batches are placed, too.</param>
    /// <param name="next">The offset after the last published batch.</param>
    /// <returns>The place of the other entries' batches; null if there are none.</returns>
    public Placement? Add(Segment segment, ReadOnlySpan<LogEntry> entries, int earlier, long next, LogOptions options, long nowMs)
    {
        // Positions in the file: start <= from <= end. The batches that the WAL already has lie between start and from.
        long start = Any ? segment.PlacedTo : segment.Bytes;
        long from = start;
        long end = start;
        if (Any) next = _next;
        try
        {
            for (int i = 0; i < entries.Length; i++)
            {
                if (entries[i].Kind != EntryKind.Batch) continue;
                BufferSlice batch = entries[i].Payload;
                if (!SegmentRolling.IsBatchAt(batch, next, out BatchHeader header)
                    || !SegmentRolling.Fits(segment, end, segment.FirstTimestamp, batch, options, nowMs)) return null;
                _writing.Add(batch);
                next = header.LastOffset + 1;
                end += batch.Length;
                if (i < earlier) from = end;
            }

            if (end == from) return null;
            segment.Add(CollectionsMarshal.AsSpan(_writing), start, tails);
            foreach (BufferSlice batch in _writing) _placed.Enqueue(BatchStamp.Of(batch.Span));
        }
        finally
        {
            _writing.Clear();
        }

        _next = next;
        segment.OnBatchesPlaced(end, entries[^1].Index);
        Invariant.Require(segment.TryAcquire()); // The placement owns this reference.
        return new Placement(segment, from, end);
    }

    /// <summary>Counts the first of these committed batches that are in place, and forgets them.</summary>
    public int RemoveCommitted(ReadOnlySpan<BufferSlice> batches)
    {
        int count = 0;
        for (; count < batches.Length && _placed.TryPeek(out BatchStamp placed); count++)
        {
            if (placed != BatchStamp.Of(batches[count].Span) && tails.PlantedFault != StorageFault.PublishUnchecked) break;
            _placed.Dequeue();
        }

        return count;
    }

    public void Clear() => _placed.Clear();
}
