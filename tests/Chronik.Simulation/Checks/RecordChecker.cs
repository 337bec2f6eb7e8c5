using Chronik.Model;
using Chronik.Protocol.RecordBatches;
using Chronik.Storage;

namespace Chronik.Simulation.Checks;

/// <summary>The offset of each record of a group, by the first node that applied it.</summary>
internal sealed class RecordChecker
{
    private readonly string _name;
    private readonly List<long> _offsetOf = []; // By the record's key; -1 before it is applied, -2 when it must never be.
    private readonly List<(long Record, long Offset)> _records = [];
    private readonly Dictionary<long, ulong> _markers = []; // By offset.
    private readonly Dictionary<long, ulong> _unnumbered = []; // By offset: the records that production code has written.
    private readonly TransactionChecker _transactions = new();
    private long _nextKey;
    private LogIndex _takenAt = new(long.MaxValue); // The last entry of that standby.
    private readonly List<int> _lostBehind = []; // Records after the part that the last node was restored with.
    private (long End, long Term)? _survived; // The end of the log that has taken over, and the old cluster's last term.
    private long _filledTo; // The end of that part.

    public RecordChecker(string name, FormerRecords? former)
    {
        _name = name;
        Former = former;
        _nextKey = former?.Count ?? 0;
        _offsetOf.AddRange(Enumerable.Repeat(-1L, (int)_nextKey));
    }

    public event BatchReader? Committed;

    public FormerRecords? Former { get; }

    /// <summary>The end of the old cluster's log when a standby took over.</summary>
    public long LostEnd { get; private set; }

    /// <summary>True if production code writes records without a number into this log.</summary>
    public bool HasOwnFormat { get; set; }

    /// <summary>True if new batches may have fewer records than offsets, as in their source.</summary>
    public bool IsImported { get; set; }

    /// <summary>Negative for records that are not in the log.</summary>
    public IReadOnlyList<long> Offsets => _offsetOf;

    public long NewKey()
    {
        _offsetOf.Add(-1);
        return _nextKey++;
    }

    /// <summary>The records whose client has chosen the key. That client checks their last values.</summary>
    public HashSet<long> WithOwnKey { get; } = [];

    /// <summary>A producer was told that its records were refused: they must never appear.</summary>
    public void Refused(long firstKey, int count)
    {
        for (int i = 0; i < count; i++) _offsetOf[(int)firstKey + i] = -2;
    }

    /// <summary>True when the batch that a node sends to a reader or peer is the committed one.</summary>
    public bool IsCommitted(ReadOnlySpan<byte> batch)
    {
        if (Batches.IsControl(batch))
            return _markers.TryGetValue(Batches.BaseOffset(batch), out ulong known) && known == Batches.Hash(batch);
        Read(batch, _records);
        if (_records.Count < Batches.Count(batch) && !HasCommittedContent(new RecordBatchView(batch))) return false;
        foreach ((long key, long offset) in _records)
            if (key < 0 || key >= _offsetOf.Count || _offsetOf[(int)key] != offset) return false;
        return true;
    }

    /// <summary>Reads the records that have a number in this log. Moved records have those of another.</summary>
    public void Read(ReadOnlySpan<byte> batch, List<(long Record, long Offset)> records)
    {
        Batches.Read(batch, records);
        if (_unnumbered.Count > 0) records.RemoveAll(record => _unnumbered.ContainsKey(record.Offset));
    }

    /// <summary>The last stable offset must be the start of the first open transaction.</summary>
    public void ShowsStable(int node, KafkaOffset start, KafkaOffset stable, KafkaOffset watermark)
    {
        long expected = Math.Max(start.Value, _transactions.StableBelow(watermark.Value));
        if (stable.Value != expected)
            throw Violation($"node {node} shows last stable offset {stable} below high watermark {watermark}, it is {expected}");
    }

    public bool IsAborted(long offset) => _transactions.Aborted.Contains(offset);

    public IReadOnlySet<long> Aborted => _transactions.Aborted;

    /// <summary>The records that a cut aborts; none without a cut.</summary>
    public HashSet<long> OpenAt(long? cut) => cut is { } end ? _transactions.OpenAt(end) : [];

    /// <summary>Readers with read_committed must skip exactly the aborted records.</summary>
    public void ShowsAborted(int node, long start, long end, Func<long, KafkaOffset, bool> isAborted)
    {
        foreach ((long producer, long offset) in _transactions.Records)
        {
            if (offset < start || offset >= end || isAborted(producer, new KafkaOffset(offset)) == IsAborted(offset)) continue;
            throw Violation($"node {node} has the transaction of producer {producer} at {offset} for the opposite of what it is");
        }
    }

    /// <summary>The last record of each key in a log must be the last committed one; a deleted key may be missing.</summary>
    /// <param name="node">The log's node.</param>
    /// <param name="start">The log's start.</param>
    /// <param name="end">The end of the part that was read.</param>
    /// <param name="keys">Number of keys.</param>
    /// <param name="found">The last record of each key, without aborted ones.</param>
    public void ShowsValues(int node, long start, long end, int keys, Dictionary<int, long> found)
    {
        Dictionary<int, long> expected = [];
        for (int record = 0; record < _offsetOf.Count; record++)
        {
            long offset = _offsetOf[record];
            int key = Batches.KeyOf(record, keys);
            if (offset < start || offset >= end || IsAborted(offset) || WithOwnKey.Contains(record)) continue;
            if (!expected.TryGetValue(key, out long other) || _offsetOf[(int)other] < offset) expected[key] = record;
        }

        for (int key = 0; key < keys; key++)
        {
            long wanted = expected.GetValueOrDefault(key, -1);
            long last = found.GetValueOrDefault(key, -1);
            if (last == wanted || (last < 0 && Batches.IsTombstone(wanted))) continue;
            if (wanted >= 0 && _offsetOf[(int)wanted] < _filledTo && _lostBehind.Exists(lost => Batches.KeyOf(lost, keys) == key)) continue;
            string what = Batches.IsTombstone(wanted) ? ", and deletes it" : "";
            throw Violation(
                $"the last record of key {key} is {last} at node {node}, {wanted} was committed last, at offset "
                + $"{_offsetOf[(int)wanted]}{what}");
        }
    }

    /// <summary>
    /// The last node was still being restored, up to an offset. The sender may have compacted the part before it. So for keys that were
    /// written again after that offset, the node may have an older record or none.
    /// </summary>
    public void WasFilled(long end)
    {
        _filledTo = end;
        for (int record = 0; record < _offsetOf.Count; record++)
            if (_offsetOf[record] >= end) _lostBehind.Add(record);
    }

    /// <summary>A standby has taken over, with its copy.</summary>
    /// <param name="kept">The end of its committed records.</param>
    /// <param name="lost">The end of the lost cluster's log.</param>
    /// <param name="last">The standby's last entry.</param>
    /// <param name="term">The lost cluster's last term.</param>
    public void TakenOver(long kept, long lost, LogIndex last, long term)
    {
        _survived = (kept, term);
        LostEnd = lost;
        _takenAt = last;
        _transactions.Lose(kept);
        foreach (long marker in _markers.Keys.Where(marker => marker >= kept).ToArray()) _markers.Remove(marker);
        foreach (long offset in _unnumbered.Keys.Where(offset => offset >= kept).ToArray()) _unnumbered.Remove(offset);
        for (int record = 0; record < _offsetOf.Count; record++)
            if (_offsetOf[record] >= kept || _offsetOf[record] == -2) _offsetOf[record] = -1;
    }

    /// <summary>True for a former cluster's object with records that a restore or a take-over did not bring into this log.</summary>
    public bool IsLeftBehind(RemoteRange range) =>
        Former?.IsLeftBehind(range) == true || (range.Epoch.Value <= _survived?.Term && range.Next.Value > _survived?.End);

    /// <summary>Checks that the transactions in a restored log have ended as in the lost one.</summary>
    public void RequireRestored(long begin)
    {
        if (_transactions.OpenCount > 0) throw Violation($"{_transactions.OpenCount} restored transactions stay open");
        foreach (long offset in _offsetOf.Where(offset => offset >= begin))
        {
            if (Former?.IsAborted(offset) == IsAborted(offset)) continue;
            string what = IsAborted(offset) ? "committed, and is aborted now" : "aborted, and is committed now";
            throw Violation($"the record at {offset} was {what}");
        }
    }

    /// <summary>True if a batch that a restore has left in the store has the lost cluster's records.</summary>
    public bool WasCommitted(ReadOnlySpan<byte> batch)
    {
        if (Batches.IsControl(batch) || Batches.IsMoved(batch)) return true;
        Batches.Read(batch, _records);
        return _records.TrueForAll(one => Former!.Had(one.Record, one.Offset));
    }

    /// <summary>Adds a committed batch, which must start at the end of the previous one.</summary>
    public void Add(in LogEntry entry, ReadOnlySpan<byte> payload)
    {
        long start = Batches.BaseOffset(payload);
        Committed?.Invoke(new RecordBatchView(payload));
        if (Batches.IsControl(payload))
        {
            _markers.Add(start, Batches.Hash(payload));
            _transactions.End(Batches.TransactionOf(payload), start, Batches.Commits(payload));
            if (entry.NextOffset.Value != start + 1) throw Violation($"entry {entry.Index} is a marker and ends at {entry.NextOffset}");
            return;
        }

        Batches.Read(payload, _records);
        bool isRestored = Former?.Includes(payload) == true; // A restored batch may be compacted.
        bool isNew = entry.Index > _takenAt;
        if ((isNew || Former is not null) && _records.Count == 0) return; // The batch fills a gap of unused offsets.
        if (!isRestored && start < Former?.UsedEnd)
            throw Violation($"offset {start} is given out again after a restore, the lost cluster had come to {Former.UsedEnd}");
        if (isNew && start < LostEnd) throw Violation($"offset {start} is given out again, the lost cluster had come to {LostEnd}");
        if (!isRestored && !IsImported && entry.NextOffset.Value != start + _records.Count)
            throw Violation($"entry {entry.Index} ends at {entry.NextOffset}");
        if (Batches.IsMoved(payload) || (HasOwnFormat && _records is [(-1, _), ..]))
        {
            foreach (RecordView record in new RecordBatchView(payload).Records()) _unnumbered.Add(record.Offset.Value, HashOf(record));
            return;
        }

        long producer = Batches.TransactionOf(payload);
        if (producer >= 0) _transactions.Write(producer, [.. _records.Select(one => one.Offset)]);
        for (int i = 0; i < _records.Count; i++)
        {
            int key = (int)_records[i].Record;
            if (key < 0 || key >= _nextKey) throw Violation($"entry {entry.Index} has a record that nobody wrote");
            if (_offsetOf[key] == -2) throw Violation($"record {key} was refused, and is at offset {start + i}");
            if (_offsetOf[key] >= 0) throw Violation($"record {key} is at offsets {_offsetOf[key]} and {start + i}");
            long offset = isRestored || IsImported ? _records[i].Offset : start + i;
            if (isRestored && !Former!.Had(key, offset)) throw Violation($"record {key} is restored at {offset}, where it never was");
            _offsetOf[key] = offset;
        }
    }

    public static ulong HashOf(in RecordView record)
    {
        ulong hash = Batches.Hash(record.Key) + (3 * Batches.Hash(record.Value)) + (ulong)record.Timestamp;
        foreach (RecordHeaderView header in record.Headers) hash = (31 * hash) + Batches.Hash(header.Key) - Batches.Hash(header.Value);
        return hash;
    }

    private bool HasCommittedContent(in RecordBatchView batch)
    {
        foreach (RecordView record in batch.Records())
            if (_unnumbered.TryGetValue(record.Offset.Value, out ulong hash) && hash != HashOf(record)) return false;
        return true;
    }

    private SimulationFailure Violation(string what) => new($"group {_name}: {what}");
}
