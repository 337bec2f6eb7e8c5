using System.Buffers.Binary;
using Chronik.Model;
using Chronik.Raft;
using Chronik.Simulation.Checks;
using Chronik.Simulation.World;
using Chronik.Storage;

namespace Chronik.Simulation;

/// <summary>Observes a replica's state, and reports it to the checks.</summary>
internal sealed class ReplicaObserver
{
    private readonly ReplicaHost _host;
    private readonly Dictionary<LogIndex, (LogEntry Entry, byte[]? Payload)> _entries = []; // Entries that are not known to be applied.
    private Checkpoint? _checkpoint;
    private LogIndex _applied;
    private LogIndex _commit;
    private RaftRole _role;
    private Term _term;
    private bool _isRecovering;

    public ReplicaObserver(ReplicaHost host, RecoveredGroup? found, bool isRecovering)
    {
        _host = host;
        _isRecovering = isRecovering;
        foreach (LogEntry entry in found?.Entries ?? []) _entries[entry.Index] = (entry, null);
        _checkpoint = found?.Checkpoint;
        _applied = _checkpoint?.Index ?? LogIndex.Zero;
        AppliedNext = _checkpoint?.NextOffset ?? KafkaOffset.Zero;
    }

    public LogIndex Applied => _applied;

    /// <summary>The offset after the last applied entry.</summary>
    public KafkaOffset AppliedNext { get; private set; }

    public void Writes(IReadOnlyList<LogEntry> entries)
    {
        foreach (LogEntry entry in entries)
        {
            _entries[entry.Index] = (entry, entry.Payload.Span.ToArray());
            if (entry.Kind != EntryKind.LogStart) continue;
            long start = BinaryPrimitives.ReadInt64LittleEndian(entry.Payload.Span);
            if (start > Math.Max(_host.Group.ProposedStart, _host.Group.GivenUpTo)) RequireFinished(start);
            _host.Group.ProposedStart = Math.Max(_host.Group.ProposedStart, start);
            _host.Sim.Used.Add(Feature.Deletion);
        }
    }

    public void Writes(Checkpoint checkpoint) => _checkpoint = checkpoint;

    /// <summary>Reports changes to the checks, before any other node can see them.</summary>
    public void Look()
    {
        if (!_host.IsMade || _host.HasEnded) return; // The replica is still being created, or has ended.
        if (_isRecovering && !_host.Core.IsRecovering)
        {
            _isRecovering = false;
            _host.Check.Recovered(_host.Node.Id, _host.Core.LastIndex);
        }

        RequireOwnTerm(_host.Core);
        if (_role != _host.Core.Role || _term != _host.Core.Term)
        {
            (_role, _term) = (_host.Core.Role, _host.Core.Term);
            if (_role == RaftRole.Leader)
            {
                _host.Check.Elected(_host.Node.Id, _term, _host.Core.LastIndex, _host.Core.FirstIndex, _host.Core.TermAt);
                _host.Sim.Leases.Elected(_host);
            }

            if (_host.Sim.Trace.IsOn) _host.Line(_host.Core.Leader.IsSome ? $"leader is {_host.Core.Leader}" : "no leader");
        }

        LogIndex covered = _host.Core.FirstIndex.Previous;
        if (covered > _applied) ObserveInstalled(covered);
        while (_applied < _host.Core.AppliedIndex) ObserveApplied(_applied.Next);
        if (_applied < _host.Core.CommitIndex) ObserveUnapplied();
    }

    /// <summary>Records what a message reveals about its sender.</summary>
    public void Note(in RaftMessage message)
    {
        switch (message.Kind)
        {
            case MessageKind.Append or MessageKind.Heartbeat:
                _host.Check.Leads(_host.Node.Id, message.Term);
                break;
            case MessageKind.Vote:
                _host.Check.Votes(_host.Node.Id, message.Term, _host.Node.Id);
                break;
            case MessageKind.VoteReply when !message.Has(MessageFlags.Rejected):
                _host.Check.Votes(_host.Node.Id, message.Term, message.To.Value);
                _host.Sim.Faults.Voted(_host.Node);
                break;
        }
    }

    /// <summary>An entry of an older term may still be replaced, even on a majority (Raft paper, figure 8).</summary>
    private void RequireOwnTerm(RaftCore core)
    {
        bool commits = _role == RaftRole.Leader && _term == core.Term && core.CommitIndex > _commit && core.CommitIndex >= core.FirstIndex;
        _commit = core.CommitIndex;
        if (!commits || core.TermAt(_commit) == _term) return;
        throw new SimulationFailure(
            $"group {_host.Check.Name}: node {_host.Node.Id} commits up to entry {_commit} of term {core.TermAt(_commit)} in term {_term}");
    }

    private void ObserveInstalled(LogIndex index)
    {
        _host.Check.Installed(_host.Node.Id, index, _host.Core.TermAt(index), _checkpoint!.NextOffset);
        for (; _applied < index; _applied = _applied.Next) _entries.Remove(_applied.Next);
        AppliedNext = _checkpoint.NextOffset;
        if (_host.Sim.Trace.IsOn) _host.Line($"installed a snapshot up to entry {index}");
        if (_host.Metadata is null) return;
        _host.Metadata.Rebuild();
        _host.Node.Metadata.Changed();
    }

    private void ObserveApplied(LogIndex index)
    {
        _entries.Remove(index, out (LogEntry Entry, byte[]? Payload) known);
        byte[] payload = known.Payload ?? ReadBack(index);
        _applied = index;
        _host.Check.Applies(_host.Node.Id, _host.Core.Term, known.Entry, payload);
        if (known.Entry.Kind == EntryKind.Membership) _host.Sim.Placement.Require(_host.Id);
        if (known.Entry.Kind != EntryKind.Batch) return;
        AppliedNext = known.Entry.NextOffset;
        if (_host.Metadata is null) return;
        _host.Metadata.Apply(payload);
        _host.Node.Metadata.Changed();
    }

    /// <summary>Without space, a replica still applies the batches that fit, and all deletions.</summary>
    private void ObserveUnapplied()
    {
        for (LogIndex index = new(_host.Check.CommittedIndex + 1); index <= _host.Core.CommitIndex; index = index.Next)
        {
            if (!_entries.TryGetValue(index, out (LogEntry Entry, byte[]? Payload) known)) return; // Not written yet.
            _host.Check.KnowsCommitted(_host.Node.Id, _host.Core.Term, known.Entry, known.Payload ?? ReadBack(index));
        }
    }

    private byte[] ReadBack(LogIndex index)
    {
        BufferSlice slice = _host.Node.Storage!.Wal.Read(_host.Id, index);
        byte[] bytes = slice.Span.ToArray();
        slice.Release();
        return bytes;
    }

    /// <summary><see cref="ShareChecker"/> proves that the state of the share group passes only finished records.</summary>
    private void RequireFinished(long start)
    {
        if (_host.View is not { Config: { SparesUnfinished: true, RetentionBytes: < 0 } } view) return;
        if (view.Shares.Find(ShareClient.GroupId)?.FirstOpenFrom(view.LogStartOffset) is { } open && open.Value < start)
            throw new SimulationFailure($"group {_host.Check.Name}: the default retention deletes the unfinished job {open}");
    }
}
