using Chronik.Model;
using Chronik.Protocol.RecordBatches;

namespace Chronik.Replication;

/// <summary>
/// Turns another cluster's batches into those that a partition appends, at the same offsets (docs/decisions/import.md). No producer id of
/// that cluster remains: this cluster may hand out the same id, and its owner's first batch would count as a duplicate.
/// </summary>
/// <param name="end">Where the partition's log ends.</param>
internal sealed class ImportedBatches(BufferPool buffers, KafkaOffset end) : IDisposable
{
    /// <summary>The producer of all imported markers. No client ever gets this id.</summary>
    public const long MarkerProducer = long.MaxValue;

    /// <summary>Each 2^31 skipped offsets need a segment, so a damaged offset could use up the disk's files.</summary>
    public const long OffsetsMax = 10_000_000_000_000;

    private readonly List<BufferSlice> _batches = [];
    private readonly KafkaOffset _from = end;
    private KafkaOffset _next = end;

    /// <summary>They follow one another without a gap. Each is appended only at its base offset.</summary>
    public IReadOnlyList<BufferSlice> Batches => _batches;

    /// <summary>Checks the source's batches, and changes them in place. Returns why they are refused; null if they are not.</summary>
    /// <param name="logStart">The source's first offset. The result reaches at least that far.</param>
    public string? Prepare(BufferSlice source, KafkaOffset logStart)
    {
        if (_from < KafkaOffset.Zero) return $"no log ends at offset {_from}";
        KafkaOffset covered = _from; // Ahead of _next after an empty batch, which becomes a part of the next hole.
        for (int at = 0; at < source.Length;)
        {
            if (RecordBatchValidator.WhyNotImportable(source.Span[at..], out long maxTimestamp) is { } flaw)
                return $"the first batch from offset {covered} on is invalid: {flaw}";
            RecordBatchView batch = new(source.Span[at..]);

            // An empty batch may reach back, because the source's compaction may join holes.
            KafkaOffset first = batch.RecordCount > 0 ? batch.BaseOffset : batch.LastOffset;
            if (first < covered) return $"the batch at offset {batch.BaseOffset} overlaps the offsets before {covered}";
            if (WhyTooFar(batch.BaseOffset) is { } tooFar) return tooFar;
            if (batch.RecordCount > 0) Add(source with { Start = source.Start + at, Length = (int)batch.Size }, maxTimestamp);
            covered = batch.NextOffset;
            at += (int)batch.Size;
        }

        if (WhyTooFar(logStart) is { } startTooFar) return startTooFar;
        AddHolesTo(logStart > covered ? logStart : covered);
        return null;
    }

    public void Dispose()
    {
        foreach (BufferSlice batch in _batches) batch.Release();
        _batches.Clear();
    }

    private string? WhyTooFar(KafkaOffset offset) => offset > _from && offset - _from > OffsetsMax
        ? $"offset {offset} is more than {OffsetsMax} after the log's end, which is the fixed limit for an import"
        : null;

    private void Add(BufferSlice bytes, long maxTimestamp)
    {
        RecordBatchView batch = new(bytes.Span);
        AddHolesTo(batch.BaseOffset);
        if (batch.IsControl)
        {
            // A marker stays a marker, because some clients cannot read a log that ends with a hole. It has no transaction to end.
            byte[] marker = TransactionMarkers.Build(MarkerProducer, producerEpoch: 0, isCommit: true, coordinatorEpoch: 0, maxTimestamp);
            RecordBatchStamp.Place(marker, _next, LeaderEpoch.Unknown);
            Take(marker);
            return;
        }

        RecordBatchStamp.RemoveProducer(bytes.Span, maxTimestamp);
        bytes.Retain();
        Take(bytes);
    }

    private void AddHolesTo(KafkaOffset offset)
    {
        if (_next >= offset) return;
        foreach (byte[] hole in EmptyBatch.Holes(_next, offset, LeaderEpoch.Unknown)) Take(hole);
    }

    /// <summary>A request may need thousands of markers and holes. The smallest pooled buffer is 50 times their size.</summary>
    private void Take(byte[] batch) => Take(buffers.Wrap(batch).Slice(0, batch.Length));

    private void Take(BufferSlice batch)
    {
        _batches.Add(batch);
        _next = new RecordBatchView(batch.Span).NextOffset;
    }
}
