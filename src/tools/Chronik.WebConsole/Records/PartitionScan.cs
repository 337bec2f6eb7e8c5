using Chronik.Admin;
using Chronik.Client;
using Chronik.Protocol.RecordBatches;

namespace Chronik.WebConsole;

/// <summary>The options that all partitions of a search share.</summary>
/// <param name="Ahead">How many found records a partition keeps before the search takes them.</param>
/// <param name="AheadBytes">The same in bytes, for the lines of an export.</param>
internal sealed record ScanOptions(
    ExplainedFilter Filter, IRecordViewer Viewer, SchemaDecoder? Schemas, bool IsNewestFirst, int Ahead, long AheadBytes);

/// <summary>
/// One partition of a search: the range that is left, and the records that were found but not yet taken. It decides where to fetch, and
/// reads the answers.
/// </summary>
/// <remarks>
/// A log can only be read forwards. For the newest records first, the scan reads a window at the end of the range, then the one before it.
/// Windows grow while few records match. The offsets are then ordered: _low &lt;= _windowStart &lt;= _next &lt;= _high, and _high falls
/// after each window. For the oldest records first there are no windows: _low follows _next after each fetch.
/// </remarks>
/// <param name="low">The first offset of the range.</param>
/// <param name="high">The offset after the range.</param>
/// <param name="stable">The last stable offset.</param>
internal sealed class PartitionScan(ScanOptions options, int partition, long low, long high, long stable)
{
    private const int WindowGrowth = 8;
    private const int WindowFetchesMax = 4; // A window that would need more fetches is narrowed.
    private const int LineOverheadBytes = 150; // The objects that hold a line.

    private readonly Queue<ShownRecord> _windowMatches = new(); // The newest matches of the current window.
    private readonly long _initialLength = high - low;
    private long _low = low;
    private long _high = high;
    private long _windowWidth = options.Ahead;
    private long _windowStart = options.IsNewestFirst ? Math.Max(low, high - options.Ahead) : low;
    private long _next = options.IsNewestFirst ? Math.Max(low, high - options.Ahead) : low;
    private long _windowBytes;
    private long _windowOffsets;
    private long? _windowTime; // The timestamp of the window's first record; null until a record is read.
    private bool _hasDroppedMatches;
    private long _lineBytes; // Of the records that the last fetch has found.

    public int Partition => partition;

    /// <summary>The found records, in the order of the search.</summary>
    public Queue<ShownRecord> Found { get; } = new();

    /// <summary>The timestamp of the last record that was read; null before the first one.</summary>
    public long? Time { get; private set; }

    /// <summary>True while the scan has nothing to give, but could find more.</summary>
    public bool NeedsFetch => Found.Count == 0 && _low < _high;

    /// <summary>True once a part of the range is done.</summary>
    public bool HasAdvanced => _high - _low < _initialLength;

    /// <summary>The offset to fetch next.</summary>
    public long FetchOffset => _next;

    public bool IsStable => _next < stable;

    /// <summary>Where another search continues, so that no record is missed or repeated.</summary>
    public long ResumeOffset
    {
        get
        {
            if (Found.TryPeek(out ShownRecord? next)) return options.IsNewestFirst ? next.Offset + 1 : next.Offset;
            return options.IsNewestFirst ? _high : _low;
        }
    }

    /// <summary>How many offsets are left after <see cref="ResumeOffset"/>.</summary>
    public long RemainingOffsets => Math.Max(0, options.IsNewestFirst ? ResumeOffset - _low : _high - ResumeOffset);

    /// <summary>Moves the range's start to the new log start, after records were deleted while the search ran.</summary>
    public void SkipTo(long start)
    {
        _low = Math.Min(_high, Math.Max(_low, start));
        BeginWindow();
    }

    /// <summary>Reads the answer to a fetch at <see cref="FetchOffset"/>. Returns false if it has no batch.</summary>
    /// <param name="fetchBytes">How many bytes the next fetch may return.</param>
    public bool TryReadBatches(FetchedPartition answer, int fetchBytes)
    {
        bool hasBatch = false;
        _lineBytes = 0;
        for (BatchEnumerator batches = answer.Batches; _next < _high && batches.MoveNext();)
        {
            hasBatch = true;
            RecordBatchView batch = batches.Batch;

            // A fetch returns whole batches. Extend the window back to the start of its first batch, so that the next window need not fetch
            // that batch again.
            if (options.IsNewestFirst && _next == _windowStart && !options.Filter.IsEmpty)
            {
                _next = Math.Clamp(batch.BaseOffset.Value, _low, _next);
                _windowStart = _next;
            }

            _windowBytes += batch.Size;
            _windowOffsets += batch.LastOffsetDelta + 1L;
            if (!CollectMatches(batch, batches.IsHidden)) break;
            _next = Math.Clamp(batch.NextOffset.Value, _next, _high);
        }

        if (!options.IsNewestFirst) _low = _next;
        else if (_next == _high) EndWindow(fetchBytes);
        else if (hasBatch && _high - _windowStart > WindowFetchesMax * (_next - _windowStart)) Narrow();
        return hasBatch;
    }

    // Queues the batch's matching records and advances _next. Returns false if enough records were found.
    private bool CollectMatches(in RecordBatchView batch, bool isHidden)
    {
        if (batch.IsControl && !options.Filter.IsEmpty) return true;
        foreach (RecordView record in batch.BoundedRecords())
        {
            long offset = record.Offset.Value;
            if (offset < _next) continue;
            if (offset >= _high) break;
            if (Found.Count == options.Ahead || _lineBytes > options.AheadBytes) return false;
            _next = offset + 1;
            if (options.IsNewestFirst) _windowTime ??= record.Timestamp;
            else Time = record.Timestamp;
            RecordView decoded = options.Schemas is { } schemas && !batch.IsControl ? schemas.Decode(record) : record;
            if (!options.Filter.Matches(decoded)) continue;
            RecordView viewed = options.Viewer.KeepsBytes ? record : decoded;
            ShownRecord shown = options.Viewer.Show(partition, batch, viewed, isHidden, stable).DescribedBy(options.Schemas);
            if (shown.Line is { } line) _lineBytes += line.Length + LineOverheadBytes;
            if (options.IsNewestFirst) _windowMatches.Enqueue(shown);
            else Found.Enqueue(shown);
            if (_windowMatches.Count > options.Ahead) _hasDroppedMatches = _windowMatches.TryDequeue(out _);
        }

        return true;
    }

    private void EndWindow(int fetchBytes)
    {
        // If older matches were dropped for lack of room, the next window must read them again.
        _high = _hasDroppedMatches ? _windowMatches.Peek().Offset : _windowStart;
        Time = _hasDroppedMatches ? _windowMatches.Peek().Timestamp : _windowTime ?? Time;
        foreach (ShownRecord record in _windowMatches.Reverse()) Found.Enqueue(record);

        // The next window should fill at most 80 % of one fetch, judged by this window's bytes per offset.
        long offsetsPerFetch = (long)(0.8 * fetchBytes * Math.Max(1, _windowOffsets) / Math.Max(1, _windowBytes));
        long wanted = _windowMatches.Count < options.Ahead ? _windowWidth * WindowGrowth : _windowWidth;
        _windowWidth = Math.Max(1, Math.Min(offsetsPerFetch, wanted));

        // After a window without records, at least double the width to cross the gap quickly. The upper bound prevents an overflow.
        bool wasCompactedAway = _windowTime is null;
        if (wasCompactedAway) _windowWidth = Math.Max(_windowWidth, Math.Min(2 * (_next - _windowStart), long.MaxValue / WindowGrowth));
        BeginWindow();
    }

    // The records are larger than expected, and the newest ones would wait for many fetches. So start again at the end of the range, with a
    // window only as wide as the part that was read.
    private void Narrow()
    {
        _windowWidth = Math.Max(1, _next - _windowStart);
        BeginWindow();
    }

    private void BeginWindow()
    {
        _windowStart = options.IsNewestFirst ? Math.Max(_low, _high - _windowWidth) : _low;
        _next = _windowStart;
        _windowMatches.Clear();
        _windowBytes = 0;
        _windowOffsets = 0;
        _windowTime = null;
        _hasDroppedMatches = false;
    }
}
