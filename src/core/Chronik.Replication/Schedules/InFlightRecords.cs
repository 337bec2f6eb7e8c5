using System.Globalization;
using System.Text;
using Chronik.Protocol.RecordBatches;
using Chronik.Storage;

namespace Chronik.Replication;

/// <summary>The records in a schedule's open delivery. They can still be cancelled while the target does not take them.</summary>
/// <remarks>
/// A delivery is open while it may not have reached its target. Offsets here are those in the schedule's own log. Each outgoing record
/// names its offset in a header, after the partition and an "@".
/// </remarks>
/// <param name="readTo">The cancellations before this offset were known when the delivery was made.</param>
internal sealed class InFlightRecords(Delivery delivery, KeyHash hash, long readTo)
{
    private readonly List<NamedRecord> _found = [];

    /// <summary>The repeated records whose id a later record had taken when the delivery was made.</summary>
    public IReadOnlyCollection<long> WithoutId { get; init; } = [];

    /// <summary>The records that are not cancelled, each with the time of the delivery.</summary>
    public IEnumerable<WaitingRecord> All => Index.Offsets.Select(offset => new WaitingRecord(TimeMs, offset));

    private long TimeMs => new RecordBatchView(delivery.Batch).MaxTimestamp;

    /// <summary>Built on demand: most deliveries end before a cancellation or a query needs it.</summary>
    private Contents Index => field ??= Read();

    /// <exception cref="StorageException">The log cannot be read.</exception>
    public void Find(KeyId id, PartitionLog log, List<NamedRecord> found)
    {
        _found.Clear();
        Index.Ids.Find(id, _found);
        foreach (NamedRecord record in _found)
            if (Index.Offsets.Contains(record.Offset)) found.Add(record with { AppendedMs = AppendTimeOf(record.Offset, log) });
    }

    /// <summary>Removes the records that a later record cancels or replaces.</summary>
    public void ApplyRemovals(in Instruction later)
    {
        long offset = later.Place.Offset;
        if (offset < readTo) return;
        if (later.RemovedOffset < offset) Index.Offsets.Remove(later.RemovedOffset.Value);
        _found.Clear();
        if (later.RemovesId) Index.Ids.Find(later.Id, _found);
        foreach (NamedRecord record in _found)
            if (record.Offset < offset) Index.Offsets.Remove(record.Offset);
    }

    /// <summary>A later record takes the id of repeated ones, which stay.</summary>
    public void GiveIdTo(in Instruction later)
    {
        if (later.Place.Offset >= readTo) return; // It may have come before they were due, so a cancellation must still find them.
        _found.Clear();
        if (later.RemovesId) Index.Ids.Find(later.Id, _found);
        foreach (NamedRecord record in _found)
            if (record.Offset < later.Place.Offset) Index.Ids.Remove(later.Id, record.Offset);
    }

    /// <summary>The offset of a record that a compacted target would not keep; null for none.</summary>
    public long? FindKeyless()
    {
        foreach (long offset in Index.Keyless)
            if (Index.Offsets.Contains(offset)) return offset;
        return null;
    }

    /// <summary>The delivery without its cancelled records; null if none is left. It keeps its producer id and first sequence.</summary>
    public Delivery? Trim(Delivery open)
    {
        if (Index.Offsets.Count == open.Records) return open;
        if (Index.Offsets.Count == 0) return null;
        RecordBatchView batch = new(open.Batch);
        RecordBatchBuilder rest = new()
        {
            ProducerId = batch.ProducerId,
            ProducerEpoch = batch.ProducerEpoch,
            BaseSequence = batch.BaseSequence,
            Compression = batch.Compression,
        };
        RecordRewriter rewriter = new();
        foreach (RecordView outgoing in batch.BoundedRecords())
        {
            if (!Index.Offsets.Contains(SourceOffsetOf(outgoing))) continue;
            if (outgoing.IsValueSkipped) return open; // The value is too large to decompress here, so the batch cannot be rebuilt.
            rewriter.BeginRecord(outgoing);
            foreach (RecordHeaderView header in outgoing.Headers) rewriter.AddHeader(header);
            rest.AddEncoded(batch.MaxTimestamp, rewriter[rewriter.EndRecord()]);
        }

        return open with { Batch = rest.Build() };
    }

    /// <summary>0 for a deleted record.</summary>
    private static long AppendTimeOf(long offset, PartitionLog log)
    {
        long? timeMs = offset < log.LogStartOffset.Value ? 0 : null;
        log.WalkWhile(() => timeMs is null, new(offset), log.NextOffset, maxBytes: 1, (in batch) => timeMs ??= batch.MaxTimestamp);
        return timeMs ?? 0;
    }

    private static long SourceOffsetOf(in RecordView outgoing)
    {
        foreach (RecordHeaderView header in outgoing.Headers)
        {
            if (Ascii.Equals(header.Key, ScheduleHeaders.Source))
                return long.Parse(header.Value[(header.Value.LastIndexOf((byte)'@') + 1)..], CultureInfo.InvariantCulture);
        }

        throw new InvalidDataException($"a record of an open move lacks the header {ScheduleHeaders.Source}");
    }

    private Contents Read()
    {
        Contents contents = new([], [], new());
        foreach (RecordView outgoing in new RecordBatchView(delivery.Batch).BoundedRecords())
        {
            Instruction record = Instruction.Read(outgoing, hash, TimeMs);
            long offset = SourceOffsetOf(outgoing);
            contents.Offsets.Add(offset);
            if (!WithoutId.Contains(offset)) contents.Ids.Add(record.Id, record.Named with { Offset = offset, Replaces = false });
            if (outgoing.IsKeyNull) contents.Keyless.Add(offset);
        }

        return contents;
    }

    private sealed record Contents(HashSet<long> Offsets, List<long> Keyless, WaitingIds Ids);
}
