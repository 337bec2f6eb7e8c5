using System.Collections;

namespace Chronik.Model;

/// <summary>
/// The entries of one group that a start has found in the WAL, without their payloads. There may be millions, so each takes only 4 bytes.
/// </summary>
internal sealed class StoredEntries : IReadOnlyList<LogEntry>
{
    private const int KindBits = 4;
    private const uint KindMask = (1 << KindBits) - 1;
    private const long DistanceMax = uint.MaxValue >> KindBits;

    private readonly List<uint> _packed = []; // The distance of an entry's next offset from that of its run, and the entry's kind.
    private readonly List<int> _runStarts = [];
    private readonly List<(Term Term, KafkaOffset NextOffset)> _runs = []; // Of each run's first entry.

    public LogIndex First { get; private set; }

    public int Count => _packed.Count;

    public LogEntry this[int at]
    {
        get
        {
            uint packed = _packed[at];
            int found = _runStarts.BinarySearch(at);
            (Term term, KafkaOffset nextOffset) = _runs[found >= 0 ? found : ~found - 1];
            return new LogEntry(First + at, term, (EntryKind)(packed & KindMask), nextOffset + (packed >> KindBits), BufferSlice.Empty);
        }
    }

    public void Add(in LogEntry entry)
    {
        if (Count == 0) First = entry.Index;
        Invariant.Require(entry.Index == First + Count && (uint)entry.Kind <= KindMask);
        if (!ContinuesRun(entry))
        {
            _runStarts.Add(Count);
            _runs.Add((entry.Term, entry.NextOffset));
        }

        _packed.Add(((uint)(entry.NextOffset - _runs[^1].NextOffset) << KindBits) | (uint)entry.Kind);
    }

    public void TruncateFrom(LogIndex index)
    {
        int kept = (int)Math.Clamp(index - First, 0, Count);
        _packed.RemoveRange(kept, Count - kept);
        while (_runStarts.Count > 0 && _runStarts[^1] >= kept)
        {
            _runStarts.RemoveAt(_runStarts.Count - 1);
            _runs.RemoveAt(_runs.Count - 1);
        }
    }

    public IEnumerator<LogEntry> GetEnumerator()
    {
        for (int at = 0; at < Count; at++) yield return this[at];
    }

    IEnumerator IEnumerable.GetEnumerator() => GetEnumerator();

    private bool ContinuesRun(in LogEntry entry) =>
        _runs is [.., var run] && run.Term == entry.Term && entry.NextOffset - run.NextOffset is >= 0 and <= DistanceMax;
}
