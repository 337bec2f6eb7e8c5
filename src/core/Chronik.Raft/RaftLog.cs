using Chronik.Model;

namespace Chronik.Raft;

/// <summary>
/// The core's memory of its log. Entries that are not applied yet are kept whole. Of older entries, only the start of each term is kept, so
/// memory grows with the entries in flight and the number of elections, not with the log.
/// </summary>
/// <remarks>
/// Invariant: base &lt;= applied &lt;= last. The base entry is the last one that a checkpoint covers; its term is still known.
/// The unapplied entries begin with the stored ones, which a restart has found on disk. The tail follows them.
/// </remarks>
internal sealed class RaftLog
{
    private const int MaxKeptTailLength = 1024; // An empty ring of up to this size is kept for the next burst.

    private readonly List<TermStart> _terms = []; // Ascending in both fields; the first one covers the base entry.
    private LogEntry[] _tail = []; // A ring of the unapplied entries. Its length is a power of two, so a mask wraps an index.
    private int _tailHead;
    private int _tailCount;
    private StoredEntries? _stored;
    private int _storedCount; // Those that are neither applied nor truncated.
    private KafkaOffset _appliedOffset; // The log end offset after the last applied entry.
    private LogIndex _onDiskOnly; // Payloads up to this entry may be on disk only.

    public RaftLog(LogIndex index, Term term, KafkaOffset nextOffset) => Reset(index, term, nextOffset);

    /// <summary>The entry before the first one. A checkpoint covers it.</summary>
    public LogIndex Base { get; private set; }

    public LogIndex Applied { get; private set; }

    /// <summary>The entry before the tail.</summary>
    public LogIndex LastStored => Applied + _storedCount;

    public LogIndex Last => LastStored + _tailCount;

    public Term LastTerm => _terms[^1].Term;

    /// <summary>The last entry whose payload is only on disk. Later payloads are in memory.</summary>
    public LogIndex LastOnDiskOnly => Applied > _onDiskOnly ? Applied : _onDiskOnly;

    public KafkaOffset NextOffset => Last == Applied ? _appliedOffset : Unapplied(Last).NextOffset;

    public void Append(in LogEntry entry)
    {
        Admit(entry);
        if (_tailCount == _tail.Length) Grow();
        _tail[(_tailHead + _tailCount) & (_tail.Length - 1)] = entry;
        _tailCount++;
    }

    /// <summary>Begins an empty log with these entries, and does not copy them.</summary>
    public void BeginWith(StoredEntries stored)
    {
        Invariant.Require(Last == Base);
        foreach (LogEntry entry in stored)
        {
            Admit(entry);
            _stored = stored;
            _storedCount++;
        }
    }

    /// <summary>Removes the entries from <paramref name="index"/> on. None of them may be applied.</summary>
    public void TruncateFrom(LogIndex index)
    {
        Invariant.Require(index > Applied && index <= Last);
        while (_tailCount > 0 && Last >= index)
        {
            InTail(Last) = default;
            _tailCount--;
        }

        DropStored((int)(Last.Next - index));
        while (_terms[^1].From >= index) _terms.RemoveAt(_terms.Count - 1);
        if (_onDiskOnly >= index) _onDiskOnly = index.Previous;
    }

    public LogEntry Unapplied(LogIndex index)
    {
        Invariant.Require(index > Applied && index <= Last);
        return index <= LastStored ? _stored![(int)(index - _stored.First)] : InTail(index);
    }

    /// <summary>Called when entries up to <paramref name="through"/> are durable: their payloads can be read from disk.</summary>
    public void LeavePayloadsOnDisk(LogIndex through)
    {
        if (through > _onDiskOnly) _onDiskOnly = through;
    }

    public void ForgetPayloads(LogIndex through)
    {
        for (LogIndex index = LastStored.Next; index <= through; index = index.Next)
        {
            ref LogEntry entry = ref InTail(index);
            entry = entry with { Payload = default };
        }

        LeavePayloadsOnDisk(through);
    }

    public Term TermAt(LogIndex index)
    {
        Invariant.Require(index >= Base && index <= Last);
        int run = _terms.Count - 1;
        while (_terms[run].From > index) run--; // A run is the entries of one term. The last run nearly always fits.
        return _terms[run].Term;
    }

    public bool Holds(LogIndex index, Term term) => index >= Base && index <= Last && TermAt(index) == term;

    /// <summary>
    /// The last entry up to <paramref name="index"/> whose term is <paramref name="term"/> or older. A log with an entry of that term at
    /// <paramref name="index"/> must differ after it. Not below <see cref="Base"/>, unless <paramref name="index"/> is.
    /// </summary>
    public LogIndex LastUpTo(LogIndex index, Term term)
    {
        if (index <= Base) return index;
        int run = _terms.Count - 1;
        while (_terms[run].From > index) run--;
        while (run > 0 && _terms[run].Term > term)
        {
            index = _terms[run].From.Previous;
            run--;
        }

        return _terms[run].Term > term ? Base : index;
    }

    public void MarkApplied(LogIndex through)
    {
        Invariant.Require(through >= Applied && through <= Last);
        if (through == Applied) return;
        _appliedOffset = Unapplied(through).NextOffset;
        int count = (int)Math.Max(0, through - LastStored);
        DropStored((int)(through - Applied) - count);
        for (int i = 0; i < count; i++)
        {
            _tail[_tailHead] = default; // Another owner may reuse the payload's buffer from now on.
            _tailHead = (_tailHead + 1) & (_tail.Length - 1);
        }

        _tailCount -= count;
        Applied = through;
        if (_tailCount > 0 || _tail.Length <= MaxKeptTailLength) return;
        _tail = []; // A slow disk has made it large.
        _tailHead = 0;
    }

    public void Compact(LogIndex through)
    {
        Invariant.Require(through >= Base && through <= Applied);
        Term term = TermAt(through);
        int older = 0;
        while (_terms[older].Term < term) older++;
        _terms.RemoveRange(0, older);
        Base = through;
    }

    /// <summary>Starts an empty log after the last entry of a snapshot.</summary>
    public void Reset(LogIndex index, Term term, KafkaOffset nextOffset)
    {
        _tail = [];
        _tailHead = 0;
        _tailCount = 0;
        DropStored(_storedCount);
        _terms.Clear();
        _terms.Add(new TermStart(index, term));
        _appliedOffset = nextOffset;
        _onDiskOnly = index;
        Base = index;
        Applied = index;
    }

    private void Admit(in LogEntry entry)
    {
        Invariant.Require(entry.Index == Last.Next);
        Invariant.Require(entry.Term >= LastTerm);
        Invariant.Require(entry.Kind == EntryKind.Batch ? entry.NextOffset > NextOffset : entry.NextOffset == NextOffset);
        if (entry.Term > LastTerm) _terms.Add(new TermStart(entry.Index, entry.Term));
    }

    private void DropStored(int count)
    {
        _storedCount -= count;
        if (_storedCount == 0) _stored = null;
    }

    private ref LogEntry InTail(LogIndex index) => ref _tail[(_tailHead + (int)(index - LastStored) - 1) & (_tail.Length - 1)];

    private void Grow()
    {
        LogEntry[] grown = new LogEntry[Math.Max(4, _tail.Length * 2)];
        for (int i = 0; i < _tailCount; i++) grown[i] = _tail[(_tailHead + i) & (_tail.Length - 1)];
        _tail = grown;
        _tailHead = 0;
    }

    private readonly record struct TermStart(LogIndex From, Term Term);
}
