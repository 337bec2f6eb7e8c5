namespace Chronik.Replication;

/// <summary>The records that wait in a schedule, in the order of their delivery. It holds times, offsets and ids, but no content.</summary>
/// <remarks>
/// <para>
/// When memory is short, the records from a horizon on are only counted. They stay in the log, and the schedule reads it again when it has
/// delivered all before the horizon.
/// </para>
/// <para>
/// A record's place is its due time and offset. The schedule's cursor holds the place of the last delivered record, and a mark: the offset
/// from which on no record is delivered.
/// </para>
/// </remarks>
internal sealed class WaitingRecords
{
    /// <summary>With the unused places of the collections, on average.</summary>
    public const int RecordBytes = 96;

    private const int Slack = 256; // Unused places that are not worth a clean-up.

    private readonly Dictionary<long, KeyId> _idByOffset = []; // All records; default for those without an id.
    private readonly List<NamedRecord> _found = [];
    private PriorityQueue<ValueTuple, WaitingRecord> _byDueTime = new(); // A removed record stays until it is first, or until Shrink.
    private long _oldest;
    private long? _oldestLeftOut;
    private (WaitingRecord Horizon, long ReadTo) _finished; // A record before this place and this offset no longer waits.

    public WaitingIds Ids { get; } = new();

    public int Count => _idByOffset.Count;

    /// <summary>About the number of records from the horizon on; at least 1 while there is a horizon.</summary>
    public long LeftOut { get; private set; }

    /// <summary>The place of the first record that is left out; null if none is.</summary>
    public WaitingRecord? Horizon { get; private set; }

    public long Bytes => ((long)RecordBytes * Count) + Ids.Bytes;

    /// <summary>Records must be added in the order of their offsets.</summary>
    public void Add(in Instruction added)
    {
        WaitingRecord record = added.Place;
        if (record.Offset < _finished.ReadTo && record.CompareTo(_finished.Horizon) < 0) return;
        if (Horizon is { } horizon && horizon.CompareTo(record) <= 0)
        {
            CountLeftOut(record.Offset);
            return;
        }

        _idByOffset.Add(record.Offset, added.Id);
        Ids.Add(added.Id, added.Named);
        _byDueTime.Enqueue(default, record);
    }

    public bool Contains(long offset) => _idByOffset.ContainsKey(offset);

    public bool HasId(long offset) => _idByOffset.GetValueOrDefault(offset) != default;

    /// <summary>Removes the records that a later one replaces or cancels.</summary>
    /// <param name="sparesDue">If true, a record that was due when the later one was appended stays, and only loses its id.</param>
    public void ApplyRemovals(in Instruction later, bool sparesDue)
    {
        if (later.RemovedOffset is { } offset) Remove(offset);
        if (!later.RemovesId) return;
        _found.Clear();
        Ids.Find(later.Id, _found);
        foreach (NamedRecord record in _found)
        {
            if (sparesDue && record.DueMs <= later.AppendedMs)
            {
                Ids.Remove(later.Id, record.Offset);
                _idByOffset[record.Offset] = default;
            }
            else
            {
                Remove(record.Offset);
            }
        }
    }

    public void Remove(long offset)
    {
        if (_idByOffset.Remove(offset, out KeyId id) && id != default) Ids.Remove(id, offset);
        // Clean up once half of the queue, or two thirds of the dictionary, are unused.
        if (_byDueTime.Count > (2 * Count) + Slack || _idByOffset.Capacity > (3L * Count) + Slack) Shrink();
    }

    /// <summary>A cancellation has found no record in memory, so it probably means one that is left out.</summary>
    public void AssumeOneCancelled()
    {
        if (LeftOut > 1) LeftOut--;
    }

    /// <summary>Lowers the horizon, so that only the first half of the records stays in memory.</summary>
    public void Halve()
    {
        List<WaitingRecord> places = new(Count);
        places.AddRange(_byDueTime.UnorderedItems.Select(item => item.Priority).Where(Waits));
        places.Sort();
        Horizon = places[places.Count / 2];
        foreach (WaitingRecord place in places.Skip(places.Count / 2))
        {
            Remove(place.Offset);
            CountLeftOut(place.Offset);
        }
    }

    /// <summary>
    /// An empty set for reading the log again. It ignores the records before the horizon that were read already. Otherwise cancelled
    /// records would fill the memory each time, before their cancellations are read.
    /// </summary>
    public WaitingRecords FromHorizon(long readTo) => new() { _finished = (Horizon!.Value, readTo) };

    /// <summary>The lowest offset; null without records.</summary>
    public long? FindOldest()
    {
        if (Count == 0) return _oldestLeftOut;

        // The next offset is usually near. After as many steps as there are records, a full search is cheaper.
        for (int steps = 0; !_idByOffset.ContainsKey(_oldest); steps++)
        {
            if (steps < Count) _oldest++;
            else _oldest = _idByOffset.Keys.Min();
        }

        return Math.Min(_oldest, _oldestLeftOut ?? long.MaxValue);
    }

    /// <summary>The next records, up to the first one that is due after a time. They stay here.</summary>
    public List<WaitingRecord> Next(int count, long untilMs = long.MaxValue)
    {
        List<WaitingRecord> next = [];
        while (next.Count < count && _byDueTime.TryPeek(out _, out WaitingRecord record) && record.DueMs <= untilMs)
        {
            _byDueTime.Dequeue();
            if (Waits(record)) next.Add(record);
        }

        // A priority queue shows its order only by dequeuing, so the records are put back.
        foreach (WaitingRecord record in next) _byDueTime.Enqueue(default, record);
        return next;
    }

    private void CountLeftOut(long offset)
    {
        LeftOut++;
        if (_oldestLeftOut is null || offset < _oldestLeftOut) _oldestLeftOut = offset;
    }

    private bool Waits(WaitingRecord record) => Contains(record.Offset);

    private void Shrink()
    {
        _byDueTime = new(_byDueTime.UnorderedItems.Where(item => Waits(item.Priority)));
        _idByOffset.TrimExcess();
        Ids.Shrink();
    }
}
