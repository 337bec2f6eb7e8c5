using System.Runtime.InteropServices;
using Chronik.Model;

namespace Chronik.Replication;

/// <summary>The record that holds up most in a group with order.</summary>
/// <param name="Waiting">How many records wait behind it.</param>
internal readonly record struct BlockingRecord(KafkaOffset Offset, int Deliveries, long Waiting);

/// <summary>The keys of unfinished records, in the log's order. A record is blocked while an earlier one has its key.</summary>
internal sealed class KeyWindow(MemoryAccount memory, string topic)
{
    /// <summary>So many keys always have room, or a full account would stop the group.</summary>
    private const int RecordsMin = 16;

    /// <summary>Keys take memory only up to this, so that they do not keep new groups out.</summary>
    private const int MemoryPercent = 50;

    private const int EntryBytes = 24;
    private const int KeyBytes = 20;

    private readonly List<Entry> _entries = [];
    private readonly HashSet<ulong> _keys = [];
    private long _chargedBytes;

    public bool HasRoom(int recordsMax)
    {
        if (_entries.Count < RecordsMin) return true;
        if (_entries.Count >= recordsMax) return false;
        return _entries.Count < _entries.Capacity || memory.Admits(topic, _chargedBytes, MemoryPercent); // It would double.
    }

    /// <param name="key">Of a record behind all others.</param>
    public void Add(RecordKey key)
    {
        _entries.Add(NewEntry(key));
        Charge();
    }

    /// <summary>Removes records, and unblocks those that waited only for them.</summary>
    /// <param name="start">All records before it go.</param>
    /// <param name="ranges">In order. The records of the finished ones go.</param>
    public void Remove(KafkaOffset start, ReadOnlySpan<ShareRange> ranges)
    {
        Span<Entry> entries = CollectionsMarshal.AsSpan(_entries);
        int kept = 0;
        int at = 0;
        _keys.Clear();
        foreach (Entry entry in entries)
        {
            while (at < ranges.Length && ranges[at].Next <= entry.Key.Offset) at++;
            bool isFinished = at < ranges.Length && ranges[at].IsFinished && ranges[at].First <= entry.Key.Offset;
            if (!isFinished && entry.Key.Offset >= start) entries[kept++] = NewEntry(entry.Key);
        }

        CollectionsMarshal.SetCount(_entries, kept);
        if (_entries.Capacity > 4 * Math.Max(kept, RecordsMin)) Trim();
    }

    /// <summary>Gives the memory back.</summary>
    public void Clear()
    {
        _entries.Clear();
        _keys.Clear();
        memory.Add(topic, -_chargedBytes);
        _chargedBytes = 0;
    }

    /// <summary>The first neighbouring offsets in a range that are not blocked. An empty result begins at the range's end.</summary>
    public (KafkaOffset First, KafkaOffset Next) FirstUnblocked(KafkaOffset first, KafkaOffset next)
    {
        ReadOnlySpan<Entry> entries = CollectionsMarshal.AsSpan(_entries);
        foreach ((RecordKey key, bool isBlocked) in entries[entries.CountBefore(first)..])
        {
            if (key.Offset >= next) break;
            if (!isBlocked) continue;
            if (key.Offset > first) return (first, key.Offset);
            first = key.Offset + 1;
        }

        return (first, next);
    }

    /// <summary>Weighs the records behind a key's first one by its deliveries. So a key that fails stands out from busy ones.</summary>
    /// <returns>Null if no record is blocked.</returns>
    public BlockingRecord? FindBlocking(Func<KafkaOffset, int> deliveriesOf)
    {
        List<BlockingRecord> firsts = [];
        Dictionary<ulong, int> indexes = [];
        foreach ((RecordKey key, bool isBlocked) in _entries)
        {
            if (isBlocked)
            {
                int at = indexes.GetValueOrDefault(key.Hash); // With an unreadable record, the others wait for the oldest one.
                firsts[at] = firsts[at] with { Waiting = firsts[at].Waiting + 1 };
                continue;
            }

            indexes.Add(key.Hash, firsts.Count);
            firsts.Add(new BlockingRecord(key.Offset, deliveriesOf(key.Offset), Waiting: 0));
        }

        firsts.RemoveAll(first => first.Waiting == 0);
        return firsts.Count > 0 ? firsts.MaxBy(first => first.Waiting * Math.Max(1, first.Deliveries)) : null;
    }

    private Entry NewEntry(RecordKey key)
    {
        bool mayShareKey = _keys.Count > 0 && (key.Hash == RecordKey.Any || _keys.Contains(RecordKey.Any));
        bool isNewKey = _keys.Add(key.Hash);
        return new Entry(key, IsBlocked: mayShareKey || !isNewKey);
    }

    private void Trim()
    {
        _entries.TrimExcess();
        _keys.TrimExcess();
        Charge();
    }

    private void Charge()
    {
        long bytes = ((long)EntryBytes * _entries.Capacity) + ((long)KeyBytes * _keys.Capacity);
        memory.Add(topic, bytes - _chargedBytes);
        _chargedBytes = bytes;
    }

    private readonly record struct Entry(RecordKey Key, bool IsBlocked) : IOffsetRange
    {
        public KafkaOffset First => Key.Offset;

        public KafkaOffset Next => Key.Offset + 1;
    }
}
