using Chronik.Model;
using Chronik.Protocol.RecordBatches;

namespace Chronik.Simulation.Checks;

/// <summary>In one log, each record must have the next version of its key. No read and no refusal may rest on an old state.</summary>
internal sealed class VersionChecker
{
    private readonly Group _group;
    private readonly Dictionary<string, (long Offset, long? Version)> _last = []; // The version is null if a take-over has lost it.
    private readonly Dictionary<string, long> _marks = [];
    private Term _term; // Of the newest leader that has acknowledged a record.

    public VersionChecker(Group group)
    {
        _group = group;
        group.Check.Records.Committed += Add;
    }

    /// <summary>An answer or a read has shown all records before this offset.</summary>
    public long Seen { get; private set; }

    public void Acknowledged(ReplicaHost leader, KafkaOffset offset)
    {
        Seen = Math.Max(Seen, offset.Value + 1);
        if (leader.IsLeading && leader.Core.Term > _term) _term = leader.Core.Term;
    }

    public void Refused(ReplicaHost leader)
    {
        if (leader.Core.Term < _term && !leader.Sim.Leases.IsVoid(leader.Node))
            throw Violation($"node {leader.Node.Id} reports a conflict in term {leader.Core.Term}, after a write in term {_term}");
    }

    /// <param name="seen"><see cref="Seen"/> when the read began.</param>
    public void Read(Node node, long seen, long end)
    {
        if (end < seen) throw Violation($"a read by key at node {node.Id} goes from {seen} to {end}");
        Seen = Math.Max(Seen, end);
    }

    public void TakenOver()
    {
        (Seen, _term) = (0, default);
        foreach (string key in _marks.Keys) _last[key] = (0, null); // An incomplete snapshot may lack both records and their mark.
        foreach (string key in _last.Keys.Where(key => _last[key].Offset >= _group.Check.CommittedEnd).ToArray()) _last[key] = (0, null);
    }

    private void Add(in RecordBatchView batch)
    {
        if (batch.RecordCount == 0) return;
        FormerRecords? former = _group.Check.Records.Former;
        foreach (RecordView record in batch.Records())
        {
            string key = Convert.ToHexString(record.Key);
            long version = VersionHeader.Read(record);
            (long offset, long? last) = _last.GetValueOrDefault(key, (0, 0));
            bool mayBeGone = offset < Math.Max(_group.ProposedStart, former?.Start ?? 0);
            if (DeletionMark.Read(record) is { } mark)
            {
                if (mark > last && last > 0 && !mayBeGone && former?.Includes(batch.Bytes) != true)
                    throw Violation($"at {record.Offset}, key {key} is deleted up to {mark}, beyond its version {last}");
                if (mark >= last) _last[key] = (record.Offset.Value, mark);
                _marks[key] = mark;
            }

            if (version == VersionHeader.Missing) continue;
            bool isNewAgain = mayBeGone && (version == 1 || version == _marks.GetValueOrDefault(key) + 1);
            if (last is not null && version != last + 1 && !isNewAgain && former?.Includes(batch.Bytes) != true)
                throw Violation($"at {record.Offset}, key {key} has version {version} after {last}");
            _last[key] = (record.Offset.Value, record.IsValueNull ? 0 : version);
        }
    }

    private SimulationFailure Violation(string what) => new($"group {_group.Check.Name}: {what}");
}
