using Chronik.Metadata;
using Chronik.Protocol.RecordBatches;
using Chronik.Replication;
using Chronik.Storage;

namespace Chronik.Simulation.Imports;

/// <summary>
/// Compares a copy with its source. The checks of all logs then follow its numbered records through snapshots, compaction and the store.
/// </summary>
internal sealed class ImportChecker
{
    private readonly Group _group;
    private readonly SourceLog _source;
    private bool _mayBeWritten;

    public ImportChecker(Simulation sim, Group group, SourceLog source)
    {
        (_group, _source) = (group, source);
        _mayBeWritten = group.FirstConfig.ImportSource is null;
        IsRecovered = group.Check.Records.Former is not null;
        while (group.Check.Records.Offsets.Count < source.Numbers) group.Check.Records.NewKey();
        group.Check.Records.Committed += Committed;
        sim.Topics.Configured += changed => _mayBeWritten |= changed.Key == ImportConfigs.Source;
    }

    /// <summary>True after a restore or a take-over, which skips offsets of the source.</summary>
    public bool IsRecovered { get; set; }

    /// <summary>A leader has answered that it has appended these offsets.</summary>
    public void Acknowledged(long from, long to)
    {
        if (IsRecovered) throw Violation("the import goes on after a restore or a take-over");
        if (to > _group.Check.CommittedEnd) throw Violation($"the import is acknowledged up to {to}, which is not committed");
        foreach (SourceRecord record in _source.Between(from, to).Where(record => record.Number >= 0))
            _group.Check.Acknowledges(new(record.Offset), record.Number, 1);
    }

    public void Stopped(string reason)
    {
        if (!IsRecovered) throw Violation($"the import stops without a restore or a take-over: {reason}");
    }

    public void CompareLog(ReplicaHost host) => host.Log.WalkWhile(
        () => true, host.Log.LogStartOffset, host.Log.NextOffset, 64 << 10,
        (in batch) => Compare(batch, mayLack: IsRecovered || _group.MayBeCompacted));

    private void Committed(in RecordBatchView batch)
    {
        bool isRestored = _group.Check.Records.Former?.Includes(batch.Bytes) == true;
        if (IsOrdinary(batch) && !_mayBeWritten && !isRestored)
            throw Violation($"another writer takes offset {batch.BaseOffset} before the import is finished");
        Compare(batch, mayLack: IsRecovered);
    }

    private bool IsOrdinary(in RecordBatchView batch) => SourceRecord.AllOf(batch).Exists(record => record.Number >= _source.Numbers);

    private void Compare(in RecordBatchView batch, bool mayLack)
    {
        if (IsOrdinary(batch)) return;
        List<SourceRecord> found = SourceRecord.AllOf(batch);
        List<SourceRecord> wanted = _source.Between(batch.BaseOffset.Value, batch.NextOffset.Value);
        if (mayLack ? !found.TrueForAll(wanted.Contains) : !found.SequenceEqual(wanted))
            throw Violation($"the copy has [{string.Join(", ", found)}] where the source has [{string.Join(", ", wanted)}]");
        if (batch.ProducerId is not (-1 or ImportedBatches.MarkerProducer) || (batch.IsTransactional && !batch.IsControl))
            throw Violation($"the batch at {batch.BaseOffset} keeps the source's producer or transaction");
    }

    private SimulationFailure Violation(string what) => new($"group {_group.Check.Name}: {what}");
}
