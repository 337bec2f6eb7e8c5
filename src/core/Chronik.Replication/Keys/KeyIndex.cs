using System.Runtime.InteropServices;
using System.Text;
using Chronik.Model;
using Chronik.Protocol.RecordBatches;
using Chronik.Storage;

namespace Chronik.Replication;

/// <summary>
/// The offsets and the version of each key in a partition's log. Only the replica changes it (<see cref="KeyIndexer"/>); any thread reads.
/// </summary>
/// <remarks>
/// The keys are spread over several hash tables. To sweep a table is to drop the records that have left the log. A mark is a deletion mark.
/// </remarks>
/// <param name="evicted">Called on any thread when the index must give its memory back.</param>
/// <param name="header">The values of this header stand for the keys; null for the records' own keys.</param>
internal sealed class KeyIndex(string topic, bool hasVersions, KeyMemory memory, KeyHash hash, Action evicted, string? header = null)
{
    /// <summary>Growing or sweeping a small table holds the replica up for milliseconds; one large table would for a second.</summary>
    public const int Tables = 64;

    private const int TableEntryBytes = 52; // An entry of a table, with its bucket.

    private readonly Dictionary<KeyId, KeyEntry>?[] _tables = new Dictionary<KeyId, KeyEntry>?[Tables];
    private readonly Dictionary<KeyId, MarkEntry>?[] _marks = new Dictionary<KeyId, MarkEntry>?[Tables]; // The newest one of each key.
    private readonly Lock _lock = new();
    private KafkaOffset _addedTo; // Beyond End while the index has only a part of a batch.
    private HashSet<KeyId>? _keysToErase; // The keys with a mark in the batch that is being added.
    private KafkaOffset[]? _loadedTo; // Where each table ended when it was saved; null once End has passed them all.
    private volatile bool _isEvicted;

    public string Topic => topic;

    public string? Header => header;

    public bool HasVersions => hasVersions;

    public KeyHash Hash => hash;

    /// <summary>Counts the calls of <see cref="Clear"/>.</summary>
    public int Generation { get; private set; }

    /// <summary>Null if reads take whole batches.</summary>
    public RecordPositions? Positions { get; init; }

    public long Bytes { get; private set; }

    /// <summary>True from <see cref="Evict"/> until <see cref="Readmit"/>. An index with versions is never evicted.</summary>
    public bool IsEvicted => _isEvicted;

    public bool MayGrow => hasVersions ? !memory.Versions.IsFull : !_isEvicted;

    /// <summary>False while writes would have to wait for this index, if its replica led.</summary>
    public bool IsFitToLead { get; set; } = true;

    /// <summary>The offset of the next batch to add. Other threads get it from <see cref="Find"/>.</summary>
    public KafkaOffset End { get; private set; }

    /// <summary>Why the index does not follow its log at the moment; null if it does.</summary>
    public string? Problem { get; set; }

    private VersionJumps Jumps => field ??= new(AccountBytes);

    public KeyId IdOf(ReadOnlySpan<byte> key)
    {
        (ulong low, ulong high) = hash.Compute(key);
        return new KeyId(low, high);
    }

    /// <summary>Null for a key without records. Only for the replica's thread.</summary>
    public KeyEntry? EntryOf(KeyId key) =>
        _tables[key.High % Tables] is { } table && table.TryGetValue(key, out KeyEntry entry) ? entry : null;

    /// <summary>Null for a key without records. Only for the replica's thread.</summary>
    public KeyState? StateOf(KeyId key, KafkaOffset logStart)
    {
        long? version = EntryOf(key)?.VersionFrom(logStart.Value);
        MarkEntry? mark = MarkOf(key, logStart);
        if (version is null && mark is null) return null;
        return new KeyState(Math.Max(version ?? 0, mark?.To ?? 0), mark?.To ?? 0);
    }

    /// <summary>The result has an unknown end if the index cannot answer now, for example while it has only a part of a batch.</summary>
    public KeyLookup Find(in KeyQuery query, KafkaOffset logStart, bool isCompacted = false)
    {
        if (query.Kind == KeyQueryKind.AllKeys) return FindOneOfEach(query, logStart, isCompacted);
        KeyId key = IdOf(query.Key.Span);
        lock (_lock)
        {
            if (_addedTo > End || _loadedTo is not null) return new KeyLookup(KafkaOffset.Unknown, 0, [], HasMore: false);
            KeyState state = StateOf(key, logStart) ?? default;
            KeyLookup found = new(End, state.Version, [], HasMore: false, state.DeletedTo);
            if (query.Kind == KeyQueryKind.State && state.Version > 0) return found;
            // If the key has no records left, its deletion mark counts as its last record.
            if (EntryOf(key) is not { } entry || entry[^1].Offset < logStart.Value)
                return query.IsForLast && MarkOf(key, logStart) is { } mark ? found with { Records = [mark.Record] } : found;
            int first = entry.CountBefore(Math.Max(logStart.Value, query.FromOffset));
            if (query.IsForLast) first = Math.Max(first, entry.Count - 1);
            else if (query.FromVersion > 0) first = Math.Max(first, Jumps.IndexOf(key, entry, query.FromVersion));
            IndexedRecord[] records = new IndexedRecord[Math.Min(query.MaxRecords, entry.Count - first)];
            for (int i = 0; i < records.Length; i++) records[i] = entry[first + i];
            return found with { Records = records, HasMore = first + records.Length < entry.Count };
        }
    }

    /// <summary>
    /// Adds a batch's records, and applies its deletion marks. Stops inside the batch if the index may not grow. Returns the work done: the
    /// bytes of the uncompressed records, plus the bytes that erasing has copied.
    /// </summary>
    public long Add(in RecordBatchView batch)
    {
        long bytes = 0;
        lock (_lock)
        {
            foreach (RecordView record in batch.BoundedRecords())
            {
                bytes += record.Bytes;
                if (record.IsKeyNull || record.Offset < End || record.Offset < _addedTo) continue;
                if (!MayGrow) return bytes + EraseMarked();
                if (header is not null) AddHeaders(record);
                else if (hasVersions && DeletionMark.Read(record) is { } to) AddMark(IdOf(record.Key), record, to);
                else Add(IdOf(record.Key), record, hasVersions ? VersionHeader.Read(record) : VersionHeader.Missing);
                _addedTo = record.Offset + 1;
            }

            MoveEnd(batch.NextOffset);
            return bytes + EraseMarked();
        }
    }

    /// <summary>Passes records that readers never get.</summary>
    public void SkipTo(KafkaOffset offset)
    {
        lock (_lock) MoveEnd(offset);
    }

    /// <summary>Writes a table with the marks and jumps of its keys. Only for the replica's thread.</summary>
    public void SaveTable(int number, BlockWriter file)
    {
        KeyTables.Save(_tables[number], file);
        KeyTables.Save(_marks[number], file);
        Jumps.Save(key => key.High % Tables == (ulong)number, file);
    }

    /// <summary>Call it for each table in turn. After the last one, the index continues where the first one ends.</summary>
    public void LoadTable(int number, KafkaOffset end, BlockReader file)
    {
        Dictionary<KeyId, KeyEntry>? table = KeyTables.Load<KeyEntry>(file, out long arrayBytes);
        Dictionary<KeyId, MarkEntry>? marks = KeyTables.Load<MarkEntry>(file, out _);
        lock (_lock)
        {
            (_tables[number], _marks[number]) = (table, marks);
            AccountBytes(arrayBytes + ((long)TableEntryBytes * ((table?.Capacity ?? 0) + (marks?.Capacity ?? 0))));
            Jumps.Load(file);
            _loadedTo ??= new KafkaOffset[Tables];
            _loadedTo[number] = end;
            if (number == Tables - 1) MoveEnd(_loadedTo[0]);
        }
    }

    /// <summary>Frees the memory of the records in one table that retention or compaction has removed. Returns its capacity.</summary>
    /// <param name="compactedTo">Of a key's records before this offset, only the last is left.</param>
    public int Sweep(int number, KafkaOffset logStart, KafkaOffset compactedTo, KafkaOffset tombstonesTo)
    {
        SweepMarks(number, logStart);
        if (_tables[number] is not { } table) return 0;
        lock (_lock)
        {
            int capacity = table.Capacity;
            long bytes = 0;
            foreach (KeyId key in table.Keys)
            {
                ref KeyEntry entry = ref CollectionsMarshal.GetValueRefOrNullRef(table, key);
                int gone = Math.Max(entry.CountBefore(logStart.Value), entry.CountBefore(compactedTo.Value) - 1);
                bytes -= entry.ArrayBytes;
                if (gone == entry.Count || (entry[^1].IsTombstone && entry[^1].Offset < tombstonesTo.Value))
                {
                    table.Remove(key);
                    Jumps.Trim(key, kept: null);
                    continue;
                }

                entry.Skip(gone);
                if (gone > 0) Jumps.Trim(key, entry);
                bytes += entry.ArrayBytes;
            }

            if (table.Count < capacity / 2 || memory.IsShort) table.TrimExcess();
            AccountBytes(bytes + ((long)TableEntryBytes * (table.Capacity - capacity)));
            return capacity;
        }
    }

    public void Evict()
    {
        _isEvicted = true;
        evicted();
    }

    /// <summary>The index must be empty.</summary>
    public void Readmit() => _isEvicted = false;

    public void Clear()
    {
        lock (_lock)
        {
            Array.Clear(_tables);
            Array.Clear(_marks);
            Jumps.Clear();
            Positions?.Clear();
            Generation++;
            _loadedTo = null;
            _addedTo = KafkaOffset.Zero;
            End = KafkaOffset.Zero;
            AccountBytes(-Bytes);
        }
    }

    private void MoveEnd(KafkaOffset end)
    {
        End = end;
        if (end >= _loadedTo?[^1]) _loadedTo = null;
    }

    /// <summary>True if the key's table had this record already when it was saved.</summary>
    private bool WasLoaded(KeyId key, in RecordView record) => record.Offset < _loadedTo?[key.High % Tables];

    private MarkEntry? MarkOf(KeyId key, KafkaOffset logStart)
    {
        if (_marks[key.High % Tables] is not { } marks || !marks.TryGetValue(key, out MarkEntry mark)) return null;
        return mark.Record.Offset >= logStart.Value ? mark : null;
    }

    /// <summary>
    /// Lists the keys by one record each: the key's deletion mark, or else its first record (its last in a compacted log). That record's
    /// offset only ever grows, so pages may repeat a key, but never miss one. The lock is released between tables, to let the replica work.
    /// </summary>
    private KeyLookup FindOneOfEach(KeyQuery query, KafkaOffset logStart, bool isCompacted)
    {
        PriorityQueue<IndexedRecord, long> lowestOffsets = new(); // The highest offset is on top, and is dropped first.
        KafkaOffset end;
        int generation;
        lock (_lock)
        {
            end = End;
            generation = Generation;
        }

        for (int number = 0; number < Tables; number++)
        {
            lock (_lock)
            {
                if (generation != Generation) return new KeyLookup(KafkaOffset.Unknown, 0, [], HasMore: false);
                foreach ((KeyId key, KeyEntry entry) in _tables[number] ?? [])
                {
                    if (entry[^1].IsTombstone || entry[^1].Offset < logStart.Value) continue;
                    int first = entry[0].Offset >= logStart.Value ? 0 : entry.CountBefore(logStart.Value);
                    if (MarkOf(key, logStart) is null) Offer(isCompacted ? entry[^1] : entry[first]);
                }

                foreach ((_, MarkEntry mark) in _marks[number] ?? []) Offer(mark.Record);
            }
        }

        IndexedRecord[] records = [.. lowestOffsets.UnorderedItems.Select(item => item.Element).OrderBy(record => record.Offset)];
        return new KeyLookup(end, 0, records, HasMore: records.Length == query.MaxRecords);

        void Offer(IndexedRecord record)
        {
            if (record.Offset < Math.Max(query.FromOffset, logStart.Value)) return;
            if (lowestOffsets.Count < query.MaxRecords) lowestOffsets.Enqueue(record, -record.Offset);
            else lowestOffsets.EnqueueDequeue(record, -record.Offset);
        }
    }

    private void SweepMarks(int number, KafkaOffset logStart)
    {
        if (_marks[number] is not { } marks) return;
        lock (_lock)
        {
            int capacity = marks.Capacity;
            foreach ((KeyId key, MarkEntry mark) in marks)
                if (mark.Record.Offset < logStart.Value) marks.Remove(key);
            if (marks.Count < capacity / 2) marks.TrimExcess();
            AccountBytes((long)TableEntryBytes * (marks.Capacity - capacity));
        }
    }

    private void AddMark(KeyId key, in RecordView record, long to)
    {
        if (WasLoaded(key, record)) return;
        // A mark can only be lower than the last one if the key has begun again between them.
        if (MarkOf(key, KafkaOffset.Zero) is { } last && to < last.To && EntryOf(key) is { } entry)
            Replace(key, entry, entry.After(entry.Count, last.Record.Offset));
        TableFor(key, _marks)[key] = new MarkEntry(IndexedRecord.Of(record, hasVersion: false), to);
        _keysToErase ??= [];
        _keysToErase.Add(key);
    }

    /// <summary>Erasing copies a key's history, so it happens once for all marks of a batch. Returns the copied bytes.</summary>
    private long EraseMarked()
    {
        long bytes = _keysToErase?.Sum(Erase) ?? 0;
        _keysToErase = null;
        return bytes;
    }

    private long Erase(KeyId key)
    {
        if (EntryOf(key) is not { } entry || MarkOf(key, KafkaOffset.Zero) is not { } mark) return 0;
        Replace(key, entry, entry.After(Jumps.IndexOf(key, entry, mark.To + 1), mark.Record.Offset));
        return entry.ArrayBytes;
    }

    private void Replace(KeyId key, KeyEntry entry, KeyEntry? kept)
    {
        Dictionary<KeyId, KeyEntry> table = _tables[key.High % Tables]!;
        int capacity = table.Capacity;
        if (kept is null) table.Remove(key);
        else table[key] = kept.Value;
        Jumps.Trim(key, kept);

        // Deletion marks are accepted even when memory is short. To make up for them, the table shrinks once a quarter of it is unused.
        if (memory.IsShort && table.Count < capacity * 0.75) table.TrimExcess();
        AccountBytes((kept?.ArrayBytes ?? 0) - entry.ArrayBytes + ((long)TableEntryBytes * (table.Capacity - capacity)));
    }

    private void AddHeaders(in RecordView record)
    {
        foreach (RecordHeaderView recordHeader in record.Headers)
        {
            if (!Ascii.Equals(recordHeader.Key, header)) continue;
            KeyId value = IdOf(recordHeader.Value);
            // A record that has the same header value twice is added once.
            if (EntryOf(value)?[^1].Offset != record.Offset.Value) Add(value, record, VersionHeader.Missing);
        }
    }

    /// <summary>The key's table, with room for the key. A full table grows by a quarter here; by itself, it would double.</summary>
    private Dictionary<KeyId, T> TableFor<T>(KeyId key, Dictionary<KeyId, T>?[] tables)
    {
        Dictionary<KeyId, T> table = tables[key.High % Tables] ??= [];
        int capacity = table.Capacity;
        if (table.Count == capacity && !table.ContainsKey(key))
            AccountBytes((long)TableEntryBytes * (table.EnsureCapacity(capacity + (capacity / 4) + 1) - capacity));
        return table;
    }

    private void Add(KeyId key, in RecordView record, long version)
    {
        if (WasLoaded(key, record)) return;
        // A mark ends when the versions begin again. A restored log may show that only by a version that the mark has already passed.
        if (record.IsValueNull || (version > 0 && version <= MarkOf(key, KafkaOffset.Zero)?.To))
        {
            if (_keysToErase?.Remove(key) == true) Erase(key); // A mark of the same batch must be applied first.
            _marks[key.High % Tables]?.Remove(key);
        }

        Dictionary<KeyId, KeyEntry> table = TableFor(key, _tables);
        ref KeyEntry entry = ref CollectionsMarshal.GetValueRefOrAddDefault(table, key, out bool isKnown);
        IndexedRecord indexed = IndexedRecord.Of(record, hasVersion: version > 0);
        long bytes = entry.ArrayBytes;
        if (isKnown && version > 0) Jumps.Observe(key, indexed, entry.Version, version);
        if (isKnown) entry.Add(indexed, version);
        else entry = new KeyEntry(indexed, version);
        if (entry.ArrayBytes != bytes) AccountBytes(entry.ArrayBytes - bytes);
    }

    private void AccountBytes(long bytes)
    {
        Bytes += bytes;
        if (hasVersions) memory.AddForVersions(topic, bytes);
        else memory.Resize(this, Bytes);
    }
}
