using Chronik.Protocol.RecordBatches;
using Chronik.Storage;

namespace Chronik.Replication;

/// <summary>Stands for a key: its hash of 128 bits, with a secret that clients cannot know.</summary>
internal readonly record struct KeyId(ulong Low, ulong High)
{
    public static KeyId Load(BlockReader file) => new((ulong)file.Read(), (ulong)file.Read());

    public void Save(BlockWriter file)
    {
        file.Write((long)Low);
        file.Write((long)High);
    }

    public override int GetHashCode() => (int)Low;
}

/// <summary>A record in the index: its offset and two flags, in 8 bytes.</summary>
internal readonly record struct IndexedRecord(long Bits)
{
    public long Offset => Bits >> 2;

    public bool HasVersion => (Bits & 1) != 0;

    public bool IsTombstone => (Bits & 2) != 0;

    public static IndexedRecord Of(in RecordView record, bool hasVersion) =>
        new((record.Offset.Value << 2) | (record.IsValueNull ? 2L : 0L) | (hasVersion ? 1L : 0L));
}

/// <summary>A deletion mark: a record that erases its key's versions up to <paramref name="To"/>.</summary>
internal readonly record struct MarkEntry(IndexedRecord Record, long To) : ITableEntry<MarkEntry>
{
    public long ArrayBytes => 0;

    public static MarkEntry Load(BlockReader file) => new(new IndexedRecord(file.Read()), file.Read());

    public void Save(BlockWriter file)
    {
        file.Write(Record.Bits);
        file.Write(To);
    }
}

/// <summary>The records of one key, oldest first. A key with one record, which is the usual kind, needs no array.</summary>
/// <remarks>
/// A key's versions are consecutive numbers, so only the last one is stored. The others are found by counting backwards.
/// <see cref="VersionJumps"/> has the exceptions.
/// </remarks>
internal struct KeyEntry(IndexedRecord first, long version) : ITableEntry<KeyEntry>
{
    private const int ArrayOverhead = 24;

    private long _countOrOnlyRecord = first.Bits; // Without an array: the bits of the only record. Otherwise: the records in the array.
    private IndexedRecord[]? _records;

    // A deleted key has no version, so its tombstone is stored here, with all bits inverted. Deleting keys then needs no memory.
    private long _versionOrTombstone = first.IsTombstone ? 0 : Math.Max(0, version);

    /// <summary>The version of the last record with a version; 0 after a tombstone.</summary>
    public readonly long Version => Math.Max(0, _versionOrTombstone);

    public readonly int Count => StoredCount + (EndsWithTombstone ? 1 : 0);

    public readonly long ArrayBytes => _records is null ? 0 : ArrayOverhead + ((long)sizeof(long) * _records.Length);

    private readonly int StoredCount => _records is null ? 1 : (int)_countOrOnlyRecord;

    private readonly bool EndsWithTombstone => _versionOrTombstone < 0;

    public readonly IndexedRecord this[int index]
    {
        get
        {
            if (index == StoredCount) return new IndexedRecord(~_versionOrTombstone);
            return _records is null ? new IndexedRecord(_countOrOnlyRecord) : _records[index];
        }
    }

    public static KeyEntry Load(BlockReader file)
    {
        KeyEntry entry = new() { _versionOrTombstone = file.Read(), _countOrOnlyRecord = file.Read() };
        if (entry._countOrOnlyRecord >= 0) return entry;
        entry._countOrOnlyRecord = -entry._countOrOnlyRecord;
        entry._records = new IndexedRecord[entry._countOrOnlyRecord];
        for (int i = 0; i < entry._records.Length; i++) entry._records[i] = new IndexedRecord(file.Read());
        return entry;
    }

    /// <summary>The bits of a record are never negative, so a negative number in their place can be the count of an array.</summary>
    public readonly void Save(BlockWriter file)
    {
        file.Write(_versionOrTombstone);
        file.Write(_records is null ? _countOrOnlyRecord : -_countOrOnlyRecord);
        if (_records is null) return;
        foreach (IndexedRecord record in _records.AsSpan(0, StoredCount)) file.Write(record.Bits);
    }

    public void Add(IndexedRecord record, long version)
    {
        if (EndsWithTombstone) AppendToArray(this[StoredCount]);
        bool deletes = record is { IsTombstone: true, HasVersion: true };
        if (deletes)
        {
            _versionOrTombstone = ~record.Bits;
            return;
        }

        AppendToArray(record);
        _versionOrTombstone = record.HasVersion ? version : Version;
    }

    /// <summary>Forgets the first records, but not all.</summary>
    public void Skip(int records)
    {
        if (records == 0) return;
        int left = StoredCount - records;
        if (left <= 1)
        {
            _countOrOnlyRecord = this[records].Bits;
            _records = null;
        }
        else
        {
            _records = _records![records..StoredCount];
            _countOrOnlyRecord = left;
        }

        // Only the tombstone is left, and it was just stored as the only record.
        if (left == 0) _versionOrTombstone = 0;
    }

    /// <summary>The entry without the records that a deletion mark erases; null if none is left.</summary>
    /// <param name="firstKept">The index of the first version that is not erased.</param>
    public readonly KeyEntry? After(int firstKept, long markOffset)
    {
        KeyEntry? kept = null;
        // Begin at the first version that is not erased, or at the mark if that comes earlier.
        for (int index = Math.Clamp(firstKept, 0, CountBefore(markOffset)); index < Count; index++)
        {
            if (!this[index].HasVersion && this[index].Offset < markOffset) continue;
            KeyEntry entry = kept ?? new KeyEntry(this[index], Version);
            if (kept is not null) entry.Add(this[index], Version);
            kept = entry;
        }

        return kept;
    }

    /// <summary>How many records lie before an offset.</summary>
    public readonly int CountBefore(long offset)
    {
        int low = 0;
        int high = Count;
        while (low < high)
        {
            int middle = low + ((high - low) / 2);
            if (this[middle].Offset < offset) low = middle + 1;
            else high = middle;
        }

        return low;
    }

    /// <summary>The index of the record with a version: -1 if that was deleted, and <c>end</c> if it is yet to come.</summary>
    /// <param name="end">Only the records before this index count.</param>
    /// <param name="last">The last version among these records.</param>
    public readonly int IndexOf(long version, int end, long last)
    {
        int index = end;
        long next = last;
        while (next >= version)
        {
            index--;
            if (index < 0) break;
            if (this[index].HasVersion) next--;
        }

        return index;
    }

    /// <summary>A key whose last version lies before the log's start is new again. All replicas agree on that start.</summary>
    public readonly long VersionFrom(long logStart)
    {
        if (Version == 0) return 0;
        int index = IndexOf(Version, Count, Version);
        return index >= 0 && this[index].Offset >= logStart ? Version : 0;
    }

    private void AppendToArray(IndexedRecord record)
    {
        int count = StoredCount;
        // The array begins with the only record and one free place, and then grows by half.
        _records ??= [this[0], default];
        if (count == _records.Length) Array.Resize(ref _records, count + Math.Max(2, count / 2));
        _records[count] = record;
        _countOrOnlyRecord = count + 1;
    }
}
