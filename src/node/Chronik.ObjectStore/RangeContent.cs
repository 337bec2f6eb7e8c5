using System.Runtime.InteropServices;
using Chronik.Model;
using Chronik.Protocol.RecordBatches;

namespace Chronik.ObjectStore;

/// <summary>The batches of a stored range, and the aborted transactions that read_committed consumers skip. Immutable.</summary>
internal sealed class RangeContent
{
    private const int IndexIntervalBytes = 64 << 10;

    private readonly List<(KafkaOffset Offset, int Position)> _index = []; // Where a batch begins, about every 64 KiB.

    internal RangeContent(ReadOnlyMemory<byte> batches, IReadOnlyList<StoredAbort> aborts)
    {
        Batches = batches;
        Aborts = aborts;
        for (int at = 0; at < batches.Length;)
        {
            RecordBatchView batch = new(batches.Span[at..]);
            if (_index.Count == 0 || at - _index[^1].Position >= IndexIntervalBytes) _index.Add((batch.BaseOffset, at));
            at += (int)batch.Size;
        }
    }

    /// <summary>One after the other.</summary>
    public ReadOnlyMemory<byte> Batches { get; }

    /// <summary>The aborted transactions that have records in the range.</summary>
    public IReadOnlyList<StoredAbort> Aborts { get; }

    /// <summary>The size of the array that holds the batches.</summary>
    internal int HeldBytes => MemoryMarshal.TryGetArray(Batches, out ArraySegment<byte> held) ? held.Array!.Length : Batches.Length;

    /// <summary>Where the first batch begins that has records from an offset on; the end of the batches if there is none.</summary>
    public int PositionOf(KafkaOffset offset)
    {
        int indexed = _index.FindLastIndex(entry => entry.Offset <= offset);
        int at = indexed >= 0 ? _index[indexed].Position : 0;
        while (at < Batches.Length)
        {
            RecordBatchView batch = new(Batches.Span[at..]);
            if (batch.NextOffset > offset) break;
            at += (int)batch.Size;
        }

        return at;
    }

    /// <summary>Returns whole batches from an offset on, as <see cref="Storage.LogReading.Read"/> does for a segment.</summary>
    /// <param name="atLeastOneBatch">True if the first batch is returned even if it exceeds <c>maxBytes</c>.</param>
    /// <param name="next">The offset after the returned batches.</param>
    public ReadOnlyMemory<byte> Read(KafkaOffset from, int maxBytes, bool atLeastOneBatch, out KafkaOffset next) =>
        Read(from, new KafkaOffset(long.MaxValue), maxBytes, atLeastOneBatch, out next);

    /// <summary>Returns only batches that begin before a limit.</summary>
    internal ReadOnlyMemory<byte> Read(KafkaOffset from, KafkaOffset limit, int maxBytes, bool atLeastOneBatch, out KafkaOffset next)
    {
        next = from;
        int begin = PositionOf(from);
        int end = begin;
        bool followsEmpty = false;
        while (end < Batches.Length && next < limit)
        {
            RecordBatchView batch = new(Batches.Span[end..]);
            int batchEnd = end + (int)batch.Size;
            bool isEmpty = batch.RecordCount == 0;
            bool isFirst = end == begin;
            bool isLast = batchEnd >= Batches.Length || batch.NextOffset >= limit;
            bool fits = batchEnd - begin <= maxBytes || (isFirst && atLeastOneBatch);

            // Some clients stop at an answer that begins with an empty batch, or has two in a row.
            bool isSecondEmpty = !isFirst && isEmpty && followsEmpty;
            if (isFirst && isEmpty && !isLast) begin = batchEnd; // Leaves the leading empty batch out.
            else if (isSecondEmpty || !fits) break;
            followsEmpty = isEmpty;
            end = batchEnd;
            next = batch.NextOffset;
        }

        return Batches[begin..end];
    }

    /// <summary>The aborted transactions that may have records in a range of offsets.</summary>
    public IEnumerable<StoredAbort> AbortedBetween(KafkaOffset from, KafkaOffset to) =>
        Aborts.Where(abort => abort.Last >= from && abort.First < to);
}
