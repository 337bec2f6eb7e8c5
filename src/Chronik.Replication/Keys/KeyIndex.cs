using System.Runtime.InteropServices;
using Chronik.Model;
using Chronik.Protocol.RecordBatches;
using Chronik.Storage;

namespace Chronik.Replication;

/// <param name="FromOffset">Where the history begins; negative for only the last record.</param>
/// <param name="FromVersion">If above 0, the history begins no earlier than this version.</param>
internal readonly record struct KeyQuery(ReadOnlyMemory<byte> Key, long FromOffset, long FromVersion, int MaxRecords)
{
    public bool IsForLast => FromOffset < 0;
}

/// <param name="End">The index has all records before this offset.</param>
internal readonly record struct KeyLookup(KafkaOffset End, long Version, IndexedRecord[] Records, bool HasMore);

/// <summary>
/// The offsets and the version of each key in a partition's log. Only the replica changes it (<see cref="KeyIndexer"/>); any thread reads.
/// </summary>
/// <param name="evicted">Called on any thread when the index must give its memory back.</param>
internal sealed class KeyIndex(string topic, bool hasVersions, KeyMemory memory, KeyHash hash, Action evicted)
{
    /// <summary>Growing or sweeping a small table holds the replica up for milliseconds; one large table would for a second.</summary>
    public const int Tables = 64;

    private const int SlotBytes = 52; // An entry of a table, with its bucket.

    private readonly Dictionary<KeyId, KeyEntry>?[] _tables = new Dictionary<KeyId, KeyEntry>?[Tables];
    private readonly Lock _lock = new();
    private KafkaOffset _addedTo; // Beyond End while the index has only a part of a batch.
    private volatile bool _isEvicted;

    public string Topic => topic;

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

    public KeyId IdOf(ReadOnlySpan<byte> key)
    {
        (ulong low, ulong high) = hash.Compute(key);
        return new KeyId(low, high);
    }

    /// <summary>Null for a key without records. Only for the replica's thread.</summary>
    public KeyEntry? EntryOf(KeyId key) =>
        _tables[key.High % Tables] is { } table && table.TryGetValue(key, out KeyEntry entry) ? entry : null;

    public KeyLookup Find(in KeyQuery query, KafkaOffset logStart)
    {
        KeyId key = IdOf(query.Key.Span);
        lock (_lock)
        {
            if (_addedTo > End) return new KeyLookup(KafkaOffset.Unknown, 0, [], HasMore: false);
            if (EntryOf(key) is not { } entry) return new KeyLookup(End, 0, [], HasMore: false);
            int first = entry.CountBefore(Math.Max(logStart.Value, query.FromOffset));
            if (query.IsForLast) first = Math.Max(first, entry.Count - 1);
            else if (query.FromVersion > 0) first = Math.Max(first, entry.IndexOf(query.FromVersion));
            IndexedRecord[] records = new IndexedRecord[Math.Min(query.MaxRecords, entry.Count - first)];
            for (int i = 0; i < records.Length; i++) records[i] = entry[first + i];
            return new KeyLookup(End, entry.VersionFrom(logStart.Value), records, first + records.Length < entry.Count);
        }
    }

    /// <summary>Returns the size of the records without compression. Stops inside the batch if the index may not grow.</summary>
    public long Add(in RecordBatchView batch)
    {
        long bytes = 0;
        lock (_lock)
        {
            foreach (RecordView record in batch.BoundedRecords())
            {
                bytes += record.Bytes;
                if (record.IsKeyNull || record.Offset < End || record.Offset < _addedTo) continue;
                if (!MayGrow) return bytes;
                Add(record, hasVersions ? VersionHeader.Read(record) : VersionHeader.Missing);
                _addedTo = record.Offset + 1;
            }

            End = batch.NextOffset;
            return bytes;
        }
    }

    /// <summary>Passes records that readers never get.</summary>
    public void SkipTo(KafkaOffset offset)
    {
        lock (_lock) End = offset;
    }

    /// <summary>Frees the memory of the records in one table that retention or compaction has removed. Returns its size.</summary>
    public int Sweep(int number, KafkaOffset logStart, CleaningState cleaning)
    {
        if (_tables[number] is not { } table) return 0;
        lock (_lock)
        {
            int capacity = table.Capacity;
            long bytes = 0;
            foreach (KeyId key in table.Keys)
            {
                ref KeyEntry entry = ref CollectionsMarshal.GetValueRefOrNullRef(table, key);
                int gone = Math.Max(entry.CountBefore(logStart.Value), entry.CountBefore(cleaning.CleanedTo.Value) - 1);
                bytes -= entry.ArrayBytes;
                if (gone == entry.Count || (entry[^1].IsTombstone && entry[^1].Offset < cleaning.TombstonesTo.Value))
                {
                    table.Remove(key);
                    continue;
                }

                entry.Skip(gone);
                bytes += entry.ArrayBytes;
            }

            if (table.Count < capacity / 2 || memory.IsShort) table.TrimExcess();
            Count(bytes + ((long)SlotBytes * (table.Capacity - capacity)));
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
            End = _addedTo = KafkaOffset.Zero;
            Count(-Bytes);
        }
    }

    private void Add(in RecordView record, long version)
    {
        KeyId key = IdOf(record.Key);
        Dictionary<KeyId, KeyEntry> table = _tables[key.High % Tables] ??= [];
        int capacity = table.Capacity;

        // By itself, a table would double.
        if (table.Count == capacity && !table.ContainsKey(key))
            Count((long)SlotBytes * (table.EnsureCapacity(capacity + (capacity / 4) + 1) - capacity));
        ref KeyEntry entry = ref CollectionsMarshal.GetValueRefOrAddDefault(table, key, out bool isKnown);
        IndexedRecord indexed = IndexedRecord.Of(record, hasVersion: version > 0);
        long bytes = entry.ArrayBytes;
        if (isKnown) entry.Add(indexed, version);
        else entry = new KeyEntry(indexed, version);
        if (entry.ArrayBytes != bytes) Count(entry.ArrayBytes - bytes);
    }

    private void Count(long bytes)
    {
        Bytes += bytes;
        if (hasVersions) memory.AddForVersions(topic, bytes);
        else memory.Resize(this, Bytes);
    }
}
