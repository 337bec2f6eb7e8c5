using Chronik.Model;

namespace Chronik.Simulation.Checks;

/// <summary>The records of a cluster that has lost its disks. Its successor restores those in the object store.</summary>
internal sealed class FormerRecords
{
    private readonly RecordChecker _lost;
    private readonly Func<KafkaOffset> _start;
    private readonly HashSet<long> _aborted;
    private readonly long[] _offsetOf; // -1 for records that may be missing.

    /// <param name="lost">The checks of the lost group.</param>
    /// <param name="epoch">The new cluster's epochs are higher.</param>
    /// <param name="end">The end of the restored log.</param>
    /// <param name="start">
    /// The final start of the lost log. The old cluster may have run on, and deleted records that were to be restored.
    /// </param>
    /// <param name="cut">Not null if the restore aborts the transactions that are open there.</param>
    public FormerRecords(RaftGroupChecker lost, int epoch, KafkaOffset end, Func<KafkaOffset> start, long? cut = null)
    {
        _lost = lost.Records;
        _start = start;
        Epoch = epoch;
        HighestTerm = Math.Max(lost.Elections.HighestTerm, lost.Records.Former?.HighestTerm ?? 0);
        End = end.Value;
        _offsetOf = [.. lost.Records.Offsets];
        _aborted = [.. lost.Records.Aborted, .. lost.Records.OpenAt(cut)];
        UsedEnd = Math.Max(lost.CommittedEnd, _lost.Former?.UsedEnd ?? 0);
        if (_lost.Former is not { } before) return;
        // The lost cluster may itself have been a restored one, and incomplete.
        _aborted.UnionWith(before._aborted.Where(offset => offset < before.End));
        for (int record = 0; record < before._offsetOf.Length; record++)
            if (_offsetOf[record] < 0 && before._offsetOf[record] < before.End) _offsetOf[record] = before._offsetOf[record];
    }

    public long Epoch { get; }

    /// <summary>The last term in which the lost cluster may have had a leader.</summary>
    public long HighestTerm { get; }

    public long Start => _start().Value;

    /// <summary>This or an earlier lost cluster has deleted the records before it.</summary>
    public long DeletedTo => Math.Max(Start, _lost.Former?.DeletedTo ?? 0);

    public long End { get; }

    /// <summary>Clients may have seen the offsets before it, in any lost cluster.</summary>
    public long UsedEnd { get; }

    public int Count => _offsetOf.Length;

    /// <summary>True when the batch comes from the lost cluster.</summary>
    public bool Includes(ReadOnlySpan<byte> batch) => Batches.Epoch(batch) <= Epoch;

    public bool Had(long record, long offset) => record >= 0 && record < Count && _offsetOf[record] == offset;

    public bool IsAborted(long offset) => _aborted.Contains(offset);

    /// <summary>True for a lost cluster's object with records that were not restored.</summary>
    public bool IsLeftBehind(RemoteRange range) =>
        range.Epoch.Value <= Epoch && (range.Next.Value > End || _lost.IsLeftBehind(range));
}
