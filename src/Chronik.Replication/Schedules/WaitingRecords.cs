namespace Chronik.Replication;

/// <summary>The records that wait in a schedule, in the order of their delivery. It holds times, offsets and ids, but no content.</summary>
/// <remarks>
/// A record is behind if the cursor had passed its time when it appeared, as at the end of a long transaction. Such records go first, by
/// offset, because only the cursor's mark can tell them from delivered ones.
/// </remarks>
internal sealed class WaitingRecords
{
    private const int Slack = 4_096; // Unused places that are not worth a clean-up.

    private readonly Dictionary<long, KeyId> _idByOffset = []; // All records; default for those without an id.
    private readonly Dictionary<KeyId, long> _offsetById = [];
    private Queue<WaitingRecord> _behind = new(); // A removed record leaves the queues when it is met.
    private PriorityQueue<ValueTuple, WaitingRecord> _ahead = new();
    private long _oldest;

    public int Count => _idByOffset.Count;

    /// <summary>Records must be added in the order of their offsets.</summary>
    public void Add(WaitingRecord record, KeyId id, bool isBehind)
    {
        _idByOffset.Add(record.Offset, id);
        if (id != default) _offsetById[id] = record.Offset;
        if (isBehind) _behind.Enqueue(record);
        else _ahead.Enqueue(default, record);
    }

    public void Remove(KeyId id)
    {
        if (_offsetById.TryGetValue(id, out long offset)) Remove(offset);
    }

    public void Remove(long offset)
    {
        if (_idByOffset.Remove(offset, out KeyId id)) _offsetById.Remove(id);
        if (_behind.Count + _ahead.Count > (2 * Count) + Slack || _idByOffset.Capacity > (8L * Count) + Slack) Shrink();
    }

    /// <summary>The lowest offset; null without records.</summary>
    public long? FindOldest()
    {
        if (Count == 0) return null;
        for (int steps = 0; !_idByOffset.ContainsKey(_oldest); steps++) _oldest = steps < Count ? _oldest + 1 : _idByOffset.Keys.Min();
        return _oldest;
    }

    /// <summary>The offset of the first record that is behind; null if none is.</summary>
    public long? FindBehind()
    {
        while (_behind.TryPeek(out WaitingRecord first) && !Waits(first)) _behind.Dequeue();
        return _behind.TryPeek(out WaitingRecord found) ? found.Offset : null;
    }

    /// <summary>The next records, up to the first one that is due after a time. They stay here.</summary>
    public List<WaitingRecord> Next(int count, long untilMs = long.MaxValue)
    {
        List<WaitingRecord> next = FindBehind() is null ? [] : [.. _behind.Where(Waits).Take(count)];
        if (next.FindIndex(record => record.DueMs > untilMs) is >= 0 and int early) return next[..early];
        int behind = next.Count;
        while (next.Count < count && _ahead.TryPeek(out _, out WaitingRecord record) && record.DueMs <= untilMs)
        {
            _ahead.Dequeue();
            if (Waits(record)) next.Add(record);
        }

        for (int i = behind; i < next.Count; i++) _ahead.Enqueue(default, next[i]);
        return next;
    }

    private bool Waits(WaitingRecord record) => _idByOffset.ContainsKey(record.Offset);

    private void Shrink()
    {
        _behind = new(_behind.Where(Waits));
        _ahead = new(_ahead.UnorderedItems.Where(item => Waits(item.Priority)));
        _idByOffset.TrimExcess();
        _offsetById.TrimExcess();
    }
}
