using Chronik.Model;
using Chronik.Raft;

namespace Chronik.Simulation.Checks;

/// <summary>
/// The rules that one group must always keep. It records messages, roles, applied entries and answers to clients by itself. It asks the
/// code under test for nothing that it can know itself.
/// </summary>
internal sealed class RaftGroupChecker
{
    private readonly List<long> _committedIn = []; // For each entry, the term of the first node that knew of its commit.
    private readonly List<Committed> _committed = []; // From index 1: every entry that a node knows as committed.
    private readonly long[] _applied;
    private readonly long[] _watermark;
    private readonly long[] _damagedAt;
    private long _acknowledgedEnd;
    private long _deletedEnd;
    private long _readEnd;

    /// <param name="name">The group's name.</param>
    /// <param name="nodes">Number of nodes.</param>
    /// <param name="former">The records of a lost cluster that this one restores, or null.</param>
    public RaftGroupChecker(string name, int nodes, FormerRecords? former = null)
    {
        Name = name;
        Elections = new ElectionChecker(name);
        Records = new RecordChecker(name, former);
        _applied = new long[nodes];
        _watermark = new long[nodes];
        _damagedAt = [.. Enumerable.Repeat(-1L, nodes)];
    }

    public delegate void EntryReader(in LogEntry entry, ReadOnlySpan<byte> payload);

    public string Name { get; }

    /// <summary>A node that must not vote, or null.</summary>
    public int? Standby { get; set; }

    /// <summary>The offset of each record.</summary>
    public RecordChecker Records { get; }

    /// <summary>Called once with each entry, when the first node knows that it is committed.</summary>
    public EntryReader? Commits { get; set; }

    /// <summary>The highest committed index.</summary>
    public long CommittedIndex => _committed.Count;

    /// <summary>The offset after the last committed record.</summary>
    public long CommittedEnd => _committed.Count == 0 ? 0 : _committed[^1].NextOffset;

    public long Acknowledged { get; private set; }

    /// <summary>The highest watermark that a replica has shown. No write of a later record can be acknowledged yet.</summary>
    public long ShownEnd { get; private set; }

    public long Reads { get; private set; }

    public ElectionChecker Elections { get; }

    /// <summary>The members after the last committed membership entry; null before the first.</summary>
    public Membership? Members { get; private set; }

    /// <summary>Records that a replica is deleted. It no longer counts towards a majority.</summary>
    public void Deletes(int node)
    {
        if (Members?.IsVoter(new NodeId(node)) == true) throw Violation($"node {node} deletes what it has, and the members are {Members}");
    }

    public bool IsDamaged(int node) => _damagedAt[node] >= 0;

    /// <summary>Records that a node acts as leader of a term.</summary>
    public void Leads(int node, Term term)
    {
        if (!Elections.Leads(node, term)) return;
        if (term.Value <= Records.Former?.HighestTerm)
            throw Violation($"node {node} leads in term {term}, which the lost cluster may have used");
        if (IsDamaged(node)) throw Violation($"node {node} leads in term {term}, damaged and not repaired");
    }

    /// <summary>
    /// Checks a new leader: its log must contain everything that was committed in earlier terms (Raft paper, 5.4.3, leader completeness).
    /// The term of the commit counts, not the entry's own term: a paused candidate may win late, in an earlier term.
    /// </summary>
    public void Elected(int node, Term term, LogIndex last, LogIndex first, Func<LogIndex, Term> termAt)
    {
        Leads(node, term);
        int at = _committed.Count;
        while (at > 0 && _committedIn[at - 1] >= term.Value) at--;
        if (at == 0) return;
        LogIndex index = new(at);
        if (index > last) throw Violation($"node {node} leads in term {term} with entries up to {last}, but {index} is committed");
        if (index >= first.Previous && termAt(index).Value != _committed[at - 1].Term)
            throw Violation($"node {node} leads in term {term} with another entry {index} than the committed one");
    }

    /// <summary>Records a vote that other nodes have heard of.</summary>
    public void Votes(int node, Term term, int candidate)
    {
        if (!Elections.Votes(node, term, candidate)) return;
        if (node == Standby) throw Violation($"node {node} votes for {candidate}, and is a standby");
        if (IsDamaged(node)) throw Violation($"node {node} votes for {candidate} in term {term}, damaged and not repaired");
    }

    /// <summary>Checks the checkpoint that a node restarts with.</summary>
    public void Restarted(int node, LogIndex index, KafkaOffset next)
    {
        RequirePrefix(node, index, next);
        _applied[node] = index.Value;
        _watermark[node] = next.Value;
    }

    /// <summary>Checks a snapshot that replaces a node's state.</summary>
    public void Installed(int node, LogIndex index, Term term, KafkaOffset next)
    {
        RequirePrefix(node, index, next);
        if (index.Value > 0 && _committed[(int)index.Value - 1].Term != term.Value)
            throw Violation($"node {node} installs entry {index} as of term {term}; it is of term {_committed[(int)index.Value - 1].Term}");
        if (index.Value < _applied[node]) throw Violation($"node {node} installs {index} and had applied {_applied[node]}");
        _applied[node] = index.Value;
        _watermark[node] = Math.Max(_watermark[node], next.Value);
    }

    /// <summary>Checks an applied entry: it must be the next one in the node's log, and the same on all nodes.</summary>
    public void Applies(int node, Term term, in LogEntry entry, ReadOnlySpan<byte> payload)
    {
        if (entry.Index.Value != _applied[node] + 1)
            throw Violation($"node {node} applies entry {entry.Index} after entry {_applied[node]}");
        _applied[node]++;
        KnowsCommitted(node, term, entry, payload);
    }

    /// <summary>Checks an entry that a node knows as committed, even if it has no space to apply it.</summary>
    public void KnowsCommitted(int node, Term term, in LogEntry entry, ReadOnlySpan<byte> payload)
    {
        Committed seen = new(entry.Term.Value, entry.Kind, entry.NextOffset.Value, Batches.Hash(payload));
        if (entry.Index.Value <= _committed.Count)
        {
            Committed known = _committed[(int)entry.Index.Value - 1];
            if (known != seen) throw Violation($"node {node} applies {seen} as entry {entry.Index}, others applied {known}");
            return;
        }

        if (_committed.Count > 0 && seen.Term < _committed[^1].Term)
            throw Violation($"entry {entry.Index} of term {seen.Term} follows one of term {_committed[^1].Term}");
        RequireDense(entry, payload);
        if (entry.Kind == EntryKind.Membership) Members = Membership.Read(payload);
        _committed.Add(seen);
        _committedIn.Add(Math.Max(term.Value, _committedIn.LastOrDefault()));
        Commits?.Invoke(entry, payload);
    }

    /// <summary>Checks the high watermark that a node shows. It must not sink while the process runs.</summary>
    public void Shows(int node, KafkaOffset watermark)
    {
        if (watermark.Value < _watermark[node])
            throw Violation($"node {node} shows high watermark {watermark} after {_watermark[node]}");
        _watermark[node] = watermark.Value;
        ShownEnd = Math.Max(ShownEnd, watermark.Value);
        if (watermark.Value > CommittedEnd) throw Violation($"node {node} shows high watermark {watermark}, {CommittedEnd} is committed");
    }

    /// <summary>Records the offset in an answer to a producer.</summary>
    public void Acknowledges(KafkaOffset offset, long firstKey, int count)
    {
        for (int i = 0; i < count; i++)
        {
            long at = Records.Offsets[(int)firstKey + i];
            if (at != offset.Value + i)
                throw Violation($"record {firstKey + i} is acknowledged at offset {offset.Value + i}, committed at {at}");
        }

        Acknowledged += count;
        _acknowledgedEnd = Math.Max(_acknowledgedEnd, offset.Value + count);
    }

    /// <summary>Returns the offset that a read starting now must reach, on any node.</summary>
    public long ReadBegins() => Math.Max(_acknowledgedEnd, _readEnd);

    public void ReadEnds(int node, long mustReach, KafkaOffset watermark)
    {
        Reads++;
        if (watermark.Value < mustReach)
            throw Violation($"a read at node {node} shows high watermark {watermark}, but {mustReach} was known when it began");
        _readEnd = Math.Max(_readEnd, watermark.Value);
    }

    /// <summary>Checks a node that shows itself as leader: it must show everything that any client already knows.</summary>
    /// <param name="isShort">True if the node has no space for committed records. It need only show the acknowledged ones.</param>
    public void ShowsAsCurrent(int node, KafkaOffset start, KafkaOffset watermark, bool isShort)
    {
        if (start.Value < _deletedEnd)
            throw Violation($"node {node} shows records from {start} on, which were deleted up to {_deletedEnd}");
        long known = isShort ? _acknowledgedEnd : ReadBegins();
        if (watermark.Value < known)
            throw Violation($"node {node} shows high watermark {watermark} as a leader's, but {known} was known before");
        _readEnd = Math.Max(_readEnd, watermark.Value);
    }

    /// <summary>Records that the records before an offset are deleted.</summary>
    public void Deleted(KafkaOffset end) => _deletedEnd = Math.Max(_deletedEnd, end.Value);

    /// <summary>Records that a node has lost its data, or can no longer trust it.</summary>
    public void Damaged(int node)
    {
        if (_damagedAt[node] < 0) _damagedAt[node] = CommittedIndex;
        Elections.Forgets(node);
        _applied[node] = 0;
        _watermark[node] = 0;
    }

    /// <summary>Checks a damaged node that may vote again: it must have everything that was committed before the damage.</summary>
    public void Recovered(int node, LogIndex last)
    {
        if (last.Value < _damagedAt[node])
            throw Violation(
                $"node {node} may vote again with entries up to {last}, but {_damagedAt[node]} was committed before the damage");
        _damagedAt[node] = -1;
    }

    /// <summary>At the end, without faults: every acknowledged record must be there.</summary>
    public void Ends(int node, KafkaOffset watermark)
    {
        if (watermark.Value < _acknowledgedEnd)
            throw Violation($"at the end node {node} has records up to {watermark}, {_acknowledgedEnd} was acknowledged");
    }

    /// <summary>
    /// All nodes but one are lost, with all entries that this one lacks. Uncommitted entries in its log count as committed from now on.
    /// </summary>
    /// <param name="checkpoint">The node has every committed entry up to here.</param>
    /// <param name="entries">The entries after that.</param>
    /// <param name="readsOn">Offsets below this one must not be used again, because a client may continue to read there.</param>
    public void TakenOver(LogIndex checkpoint, IReadOnlyList<LogEntry> entries, long readsOn)
    {
        int kept = (int)checkpoint.Value;
        foreach (LogEntry entry in entries)
            if (entry.Index.Value == kept + 1 && kept < _committed.Count && _committed[kept].Term == entry.Term.Value) kept++;
        _committed.RemoveRange(kept, _committed.Count - kept);
        _committedIn.RemoveRange(kept, _committedIn.Count - kept);
        Records.TakenOver(CommittedEnd, readsOn, entries.Count > 0 ? entries[^1].Index : checkpoint, Elections.HighestTerm);
        _acknowledgedEnd = Math.Min(_acknowledgedEnd, CommittedEnd);
        _readEnd = Math.Min(_readEnd, CommittedEnd);
        _deletedEnd = 0;
        Elections.Clear();
        Standby = null;
    }

    /// <summary>
    /// Call before <see cref="TakenOver"/> if the node was still being restored: its log then has more committed records than its entries
    /// say. They count as if entry <paramref name="index"/> had brought them.
    /// </summary>
    public void WasFilled(LogIndex index, Term term, KafkaOffset end)
    {
        Records.WasFilled(end.Value);
        int last = _committed.FindIndex(one => one.NextOffset == end.Value);
        if (last < 0) throw Violation($"the last node has a log up to offset {end}, where nothing ends that was committed");
        if (last == index.Value - 1 && _committed[last].Term == term.Value) return;
        int kept = Math.Min(last, (int)index.Value - 1);
        _committed.RemoveRange(kept, _committed.Count - kept);
        _committedIn.RemoveRange(kept, _committedIn.Count - kept);
        while (_committed.Count < index.Value)
        {
            _committed.Add(new Committed(term.Value, EntryKind.Batch, end.Value, 0));
            _committedIn.Add(term.Value);
        }
    }

    private void RequirePrefix(int node, LogIndex index, KafkaOffset next)
    {
        if (index.Value > _committed.Count) throw Violation($"node {node} has a checkpoint of entry {index}, which nobody applied");
        long expected = index.Value == 0 ? 0 : _committed[(int)index.Value - 1].NextOffset;
        if (next.Value != expected) throw Violation($"node {node} has a checkpoint of entry {index} that ends at {next}, not {expected}");
    }

    private void RequireDense(in LogEntry entry, ReadOnlySpan<byte> payload)
    {
        if (entry.Kind != EntryKind.Batch)
        {
            if (entry.NextOffset.Value != CommittedEnd) throw Violation($"entry {entry.Index} has no records and moves the offset");
            return;
        }

        long start = Batches.BaseOffset(payload);
        if (start != CommittedEnd) throw Violation($"entry {entry.Index} begins at offset {start}, the one before ended at {CommittedEnd}");
        Records.Add(entry, payload);
    }

    private SimulationFailure Violation(string what) => new($"group {Name}: {what}");

    private readonly record struct Committed(long Term, EntryKind Kind, long NextOffset, ulong Hash);
}
