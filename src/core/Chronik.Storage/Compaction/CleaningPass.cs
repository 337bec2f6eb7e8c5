using Chronik.Model;
using Chronik.Protocol.RecordBatches;

namespace Chronik.Storage;

/// <summary>
/// One compaction pass over a log. It first maps each key to its last offset in the dirty part, which no pass has cleaned yet. Then it
/// rewrites all segments up to the end of the mapped records, without superseded records and those of aborted transactions. With <see
/// cref="CleaningTerms.FollowsMarks"/>, it collects deletion marks instead, and rewrites the segments that have erased records. Not
/// thread-safe.
/// </summary>
/// <remarks>
/// Each batch keeps its offsets, so the log has no gaps: neighbouring empty batches become one hole. A hole never spans two leader epochs,
/// so the start of each epoch stays visible. The remaining records of a committed transaction become ordinary batches, which need no
/// marker. Markers stay as long as tombstones, because a replica that was offline may still have the transaction's records.
/// </remarks>
internal sealed class CleaningPass : IDisposable
{
    private const int PieceBytes = 1 << 20;
    private const int SmallSegmentDivisor = 64; // A segment below segment.bytes / 64 is merged, even if it loses no record.

    private readonly PartitionLog _log;
    private readonly BufferPool _pool;
    private readonly CleaningTerms _terms;
    private readonly RecordBatchFilter _filter = new();
    private readonly KafkaOffset _tombstonesTo; // The pass removes tombstones and markers below this offset.
    private readonly MarkedKeys? _marks; // Set only in a pass that follows deletion marks; _keys is then null.
    private readonly HashSet<Segment> _unchangedSegments = [];
    private KeyMap? _keys;
    private bool _hasTombstones;
    private bool _hasLostSegment; // A segment could not be read completely, so the pass has no result.
    private KafkaOffset _end; // The end of the segments that may be cleaned.
    private KafkaOffset _mappedTo; // The keys or marks before this offset are noted.

    internal CleaningPass(PartitionLog log, BufferPool pool, CleaningTerms terms)
    {
        _log = log;
        _pool = pool;
        _terms = terms;
        if (terms.FollowsMarks) _marks = new MarkedKeys(terms.MemoryBytes, log.LogStartOffset, log.PlantedFault);
        else _tombstonesTo = log.Cleaning.RemovableTombstonesTo(terms);
    }

    public long BytesRead { get; private set; }

    /// <summary>Size of the segments that the pass has rewritten.</summary>
    public long BytesBefore { get; private set; }

    /// <summary>Size of the new segments that replace them.</summary>
    public long BytesAfter { get; private set; }

    public long RecordsRemoved { get; private set; }

    /// <summary>
    /// The result to pass to <see cref="LogCompaction.End"/> after all new segments are in place; null when the pass cleaned nothing.
    /// </summary>
    public CleaningResult? Result { get; private set; }

    /// <summary>
    /// Runs the pass and returns one new segment at a time. The log's writer puts each in place with <see cref="LogCompaction.Replace"/>,
    /// now or later.
    /// </summary>
    /// <exception cref="StorageException">
    /// A batch is damaged, or space or file handles are short. Nothing is lost; a later pass starts from the beginning.
    /// </exception>
    public IEnumerable<RewrittenSegments> Run()
    {
        Segment[] segments = _log.CleanableSegments(_terms, out _end);
        if (segments.Length == 0) yield break;
        Map(segments);
        if (_marks is not null)
        {
            if (_marks.End == KafkaOffset.Zero) yield break; // No deletion mark was found.
            _mappedTo = _marks.End;
            Survey(segments, _marks);
        }

        int at = 0;
        while (at < segments.Length && segments[at].BaseOffset < _mappedTo.Value)
        {
            if (_unchangedSegments.Contains(segments[at])) at++;
            else if (Rewrite(segments, ref at) is { } rewritten) yield return rewritten;
        }

        if (_hasLostSegment) yield break;
        Result = new CleaningResult(_mappedTo, _terms.NowMs, _terms.DeleteRetentionMs)
        {
            Log = _log,
            TombstonesTo = _tombstonesTo,
            HasTombstones = _hasTombstones,
        };
    }

    public void Dispose() => _keys?.Dispose();

    /// <summary>Fills <c>_keys</c> or <c>_marks</c> from the dirty part, until it ends or the map is full. Sets <c>_mappedTo</c>.</summary>
    private void Map(Segment[] segments)
    {
        KafkaOffset from = _log.Cleaning.CleanedTo > _log.LogStartOffset ? _log.Cleaning.CleanedTo : _log.LogStartOffset;
        if (_marks is not null) from = _log.Cleaning.CleanedTo; // The first segment still has records before the log's start.
        else _keys = new KeyMap(Math.Max(1, Math.Min(_terms.MemoryBytes / KeyMap.BytesPerKey, _end.Value - from.Value)));
        _mappedTo = from;
        bool isFull = false;
        for (int i = 0; i < segments.Length && !isFull; i++)
        {
            if (i + 1 < segments.Length && segments[i + 1].BaseOffset <= from.Value) continue;
            TryRead(segments[i], from, (in batch) =>
            {
                isFull = !TryMap(batch, from);
                return !isFull;
            });
        }
    }

    private bool TryMap(in RecordBatchView batch, KafkaOffset from)
    {
        if (!batch.IsControl && batch.RecordCount > 0 && !IsAborted(batch))
        {
            foreach (RecordView record in batch.BoundedRecords())
            {
                if (record.Offset < from || record.IsKeyNull) continue;
                bool isNoted = _marks is not null ? _marks.TryAddMark(record) : _keys!.TryPut(record.Key, record.Offset.Value);
                if (isNoted) continue;
                _mappedTo = record.Offset;
                return false;
            }
        }

        _mappedTo = batch.NextOffset;
        return true;
    }

    /// <summary>
    /// Fills <c>_unchangedSegments</c> with the segments that need no rewrite. Reads the newest segment first, because a tombstone decides
    /// about earlier records.
    /// </summary>
    private void Survey(Segment[] segments, MarkedKeys marks)
    {
        marks.BeginSurvey();
        foreach (Segment segment in Enumerable.Reverse(segments).Where(segment => segment.BaseOffset < _mappedTo.Value))
        {
            // Each round of erasure closes the active segment early. The resulting small segments are rewritten to merge them.
            bool needsRewrite = segment.Bytes < _log.Options.SegmentBytes / SmallSegmentDivisor;
            TryRead(segment, new KafkaOffset(segment.BaseOffset), (in batch) =>
            {
                if (batch.IsControl || batch.RecordCount == 0) return true;
                foreach (RecordView record in batch.BoundedRecords()) needsRewrite |= marks.Survey(record);
                return true;
            });
            needsRewrite |= marks.EndSegment();
            if (!needsRewrite) _unchangedSegments.Add(segment);
        }
    }

    /// <summary>
    /// Merges as many segments as fit into a new one, and moves <paramref name="at"/> past them. Returns null when nothing would change, or
    /// when retention has deleted one of them.
    /// </summary>
    private RewrittenSegments? Rewrite(Segment[] segments, ref int at)
    {
        int first = at;
        SegmentWriter writer = new(_log, _log.Compaction.CreateRewritten(segments[first]));
        try
        {
            long before = 0;
            do
            {
                Segment segment = segments[at++];
                before += segment.Bytes;
                _hasLostSegment |= !TryRead(segment, new KafkaOffset(segment.BaseOffset), (in batch) =>
                {
                    Rewrite(batch, writer);
                    return true;
                });
            }
            while (!_hasLostSegment && at < segments.Length && FitsBehind(writer, segments, at));

            bool isSame = at == first + 1 && !writer.HasChanged;
            if (!_hasLostSegment && !isSame) writer.Finish();
            if (_hasLostSegment || isSame)
            {
                _log.Compaction.Discard(writer.Segment);
                return null;
            }

            BytesBefore += before;
            BytesAfter += writer.Segment.Bytes;
            return new RewrittenSegments(_log, segments[first..at], writer.Segment, _tombstonesTo);
        }
        catch
        {
            _log.Compaction.Discard(writer.Segment);
            throw;
        }
    }

    /// <summary>Whether the next segment still fits. Each pass leaves small segments, so the next pass merges them.</summary>
    private bool FitsBehind(SegmentWriter writer, Segment[] segments, int next)
    {
        long end = next + 1 < segments.Length ? segments[next + 1].BaseOffset : _end.Value;
        // Retention deletes whole segments, so merging young records with old ones would delay the deletion of the old ones.
        bool isTooYoung = _marks is not null && segments[next].CreatedMs - writer.Segment.CreatedMs > _log.Options.SegmentMs;
        bool needsCleaning = segments[next].BaseOffset < _mappedTo.Value && !_unchangedSegments.Contains(segments[next]);
        if (!needsCleaning || isTooYoung) return false;

        // Offsets relative to the segment's base offset must fit into 32 bits.
        return writer.Bytes + segments[next].Bytes <= _log.Options.SegmentBytes && end - writer.Segment.BaseOffset <= int.MaxValue;
    }

    private void Rewrite(in RecordBatchView batch, SegmentWriter writer)
    {
        if (batch.IsControl)
        {
            bool stays = batch.LastOffset >= _tombstonesTo;
            _hasTombstones |= stays;
            if (stays) writer.Write(batch.Bytes);
            else writer.Remove(batch);
            return;
        }

        // A batch without remaining records is removed. Only a producer's last batch keeps its header, which has the sequence number.
        ReadOnlySpan<byte> keptBytes = batch.RecordCount == 0 ? default : Filter(batch);
        if (keptBytes.Length > 0)
        {
            writer.HasChanged |= keptBytes != batch.Bytes;
            writer.Write(keptBytes);
        }
        else if (!batch.IsHole && _terms.LastOfProducers.Contains(batch.LastOffset)) writer.WriteHeaderOf(batch);
        else writer.Remove(batch);
    }

    private bool IsAborted(in RecordBatchView batch) => batch.IsTransactional && _terms.IsAborted(batch.ProducerId, batch.BaseOffset);

    private ReadOnlySpan<byte> Filter(RecordBatchView batch)
    {
        if (IsAborted(batch))
        {
            RecordsRemoved += batch.RecordCount;
            return default;
        }

        int removed = 0;
        ReadOnlySpan<byte> keptBytes = _filter.Apply(batch, (in record) =>
        {
            bool stays = Stays(record);
            if (!stays) removed++;
            return stays;
        });
        RecordsRemoved += removed;
        return keptBytes;
    }

    private bool Stays(in RecordView record)
    {
        if (_marks is not null) return !_marks.Erases(record);
        if (record.IsKeyNull) return record.Offset >= _mappedTo; // Written before the topic was compacted.
        if (record.IsValueNull && record.Offset < _tombstonesTo) return false;
        bool stays = _keys!.LastOffsetOf(record.Key) <= record.Offset.Value;
        _hasTombstones |= stays && record.IsValueNull;
        return stays;
    }

    /// <summary>
    /// Reads a segment's batches through a separate file handle and drops them from the page cache. Returns false if retention has deleted
    /// it.
    /// </summary>
    private bool TryRead(Segment segment, KafkaOffset from, BatchSeeker wantsMore)
    {
        if (!segment.TryAcquire()) return false;
        try
        {
            long end = segment.Bytes;
            bool readsWholeSegment = from.Value <= segment.BaseOffset;
            long position = readsWholeSegment ? 0 : segment.PositionOf(from.Value, end);
            using IDiskFile file = segment.OpenForReading();
            int unthrottledBytes = 0;
            KafkaOffset first = readsWholeSegment ? new KafkaOffset(segment.BaseOffset) : KafkaOffset.Unknown;
            segment.Walk(new WalkSource(file, _pool, PieceBytes), position, first, end, (in batch) =>
            {
                unthrottledBytes += (int)batch.Size;
                if (unthrottledBytes >= PieceBytes) Throttle(ref unthrottledBytes);
                return wantsMore(batch);
            });
            Throttle(ref unthrottledBytes);
            file.DropCache();
            return true;
        }
        catch (IOException e) when (e is FileNotFoundException or DirectoryNotFoundException && !_log.Has(segment))
        {
            return false;
        }
        finally
        {
            segment.Release();
        }
    }

    private void Throttle(ref int bytes)
    {
        BytesRead += bytes;
        _terms.Pace?.Invoke(bytes);
        bytes = 0;
    }
}

/// <summary>Segments and the new one that replaces them. A caller that does not put the new one in place disposes this object.</summary>
internal sealed class RewrittenSegments : IDisposable
{
    private readonly PartitionLog _log;
    private Segment? _new;

    internal RewrittenSegments(PartitionLog log, Segment[] old, Segment rewritten, KafkaOffset tombstonesTo)
    {
        _log = log;
        Old = old;
        _new = rewritten;
        TombstonesTo = tombstonesTo;
    }

    internal Segment[] Old { get; }

    internal KafkaOffset TombstonesTo { get; }

    /// <summary>Returns the new segment to the first caller, and null to later ones.</summary>
    internal Segment? Take() => Interlocked.Exchange(ref _new, null);

    /// <summary>Deletes the new segment, unless it is in place.</summary>
    public void Dispose()
    {
        if (Take() is { } unused) _log.Compaction.Discard(unused);
    }
}

/// <param name="CleanedTo">The offset up to which the pass noted keys.</param>
/// <param name="BeganMs">In milliseconds since 1970.</param>
/// <param name="DeleteRetentionMs">How long tombstones must stay after this pass.</param>
internal sealed record CleaningResult(KafkaOffset CleanedTo, long BeganMs, long DeleteRetentionMs)
{
    internal PartitionLog? Log { get; init; }

    internal KafkaOffset TombstonesTo { get; init; }

    internal bool HasTombstones { get; init; }
}
