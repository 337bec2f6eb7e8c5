using Chronik.Model;

namespace Chronik.Simulation.Checks;

/// <summary>The records of a cluster that has lost its disks. Its successor restores those in the object store.</summary>
internal sealed class FormerRecords
{
    private readonly HashSet<long> _aborted;
    private readonly long[] _offsetOf; // -1 for records that may be missing.

    /// <param name="lost">The checks of the lost group.</param>
    /// <param name="epoch">The new cluster's epochs are higher.</param>
    /// <param name="end">The end of the restored log.</param>
    /// <param name="start">
    /// The final start of the lost log. The old cluster may have run on, and deleted records that were to be restored.
    /// </param>
    public FormerRecords(RaftGroupChecker lost, int epoch, KafkaOffset end, KafkaOffset start)
    {
        Start = start.Value;
        Epoch = epoch;
        HighestTerm = lost.Elections.HighestTerm;
        End = end.Value;
        _offsetOf = [.. lost.Records.Offsets];
        _aborted = [.. lost.Records.Aborted];
        if (lost.Records.Former is not { } before) return;
        // The lost cluster may itself have been a restored one, and incomplete.
        _aborted.UnionWith(before._aborted.Where(offset => offset < before.End));
        for (int record = 0; record < before._offsetOf.Length; record++)
            if (_offsetOf[record] < 0 && before._offsetOf[record] < before.End) _offsetOf[record] = before._offsetOf[record];
    }

    public long Epoch { get; }

    /// <summary>The last term in which the lost cluster may have had a leader.</summary>
    public long HighestTerm { get; }

    public long Start { get; }

    public long End { get; }

    public int Count => _offsetOf.Length;

    /// <summary>True when the batch comes from the lost cluster.</summary>
    public bool Includes(ReadOnlySpan<byte> batch) => Batches.Epoch(batch) <= Epoch;

    public bool Had(long record, long offset) => record >= 0 && record < Count && _offsetOf[record] == offset;

    public bool IsAborted(long offset) => _aborted.Contains(offset);

    /// <summary>Returns a missing record, or null. In compacted logs, replaced records may be missing.</summary>
    /// <param name="begin">The start of the restored log.</param>
    /// <param name="offsets">The current offsets of the records.</param>
    /// <param name="keys">Number of keys in a compacted log; 0 for others.</param>
    public int? FindMissing(long begin, IReadOnlyList<long> offsets, int keys)
    {
        Dictionary<int, int> last = [];
        for (int record = 0; record < Count; record++)
        {
            if (_offsetOf[record] < Math.Max(begin, Start) || _offsetOf[record] >= End) continue;
            int key = keys > 0 ? Batches.KeyOf(record, keys) : record;
            if (!last.TryGetValue(key, out int other) || _offsetOf[other] < _offsetOf[record]) last[key] = record;
        }

        foreach (int record in last.Values)
            if (offsets[record] != _offsetOf[record] && !(keys > 0 && Batches.IsTombstone(record))) return record;
        return null;
    }
}
