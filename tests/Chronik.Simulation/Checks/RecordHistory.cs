using Chronik.Protocol.RecordBatches;

namespace Chronik.Simulation.Checks;

/// <summary>The key of each record that a partition has had, in all its clusters. It says what a copy or a restore must contain.</summary>
internal sealed class RecordHistory(bool mayBeCompacted)
{
    private readonly List<(long Offset, ulong Key, bool IsTombstone)> _records = []; // In the order of their offsets.
    private long _compactedWithoutCopyTo;

    public static void AddOffsets(in RecordBatchView batch, HashSet<long> offsets)
    {
        if (batch.IsControl || batch.RecordCount == 0) return;
        foreach (RecordView record in batch.Records()) offsets.Add(record.Offset.Value);
    }

    public void CompactedWithoutCopy(long to) => _compactedWithoutCopyTo = Math.Max(_compactedWithoutCopyTo, to);

    /// <summary>
    /// Compaction does not wait while copying is off. A key whose next record the copy has not reached since may be missing.
    /// </summary>
    public void Inherit(RecordHistory lost, long end)
    {
        HashSet<ulong> replaced =
            [.. lost._records.Where(one => one.Offset >= end && one.Offset < lost._compactedWithoutCopyTo).Select(one => one.Key)];
        _records.AddRange(lost._records.Where(record => record.Offset < end && !replaced.Contains(record.Key)));
    }

    public void KeepOnly(HashSet<long> offsets) => _records.RemoveAll(record => !offsets.Contains(record.Offset));

    public void Add(in RecordBatchView batch)
    {
        if (batch.IsControl || batch.RecordCount == 0) return;
        foreach (RecordView record in batch.Records()) _records.Add((record.Offset.Value, Batches.Hash(record.Key), record.IsValueNull));
    }

    /// <summary>Null if nothing is wrong. Compaction may remove a replaced record, and a tombstone after all values of its key.</summary>
    /// <param name="found">The offsets of the records in the copy.</param>
    public string? FindFault(HashSet<long> found, long from, long to, Func<long, bool> isAborted)
    {
        HashSet<ulong> seen = [];
        Dictionary<ulong, long> missingTombstones = [];
        foreach ((long offset, ulong key, bool isTombstone) in Enumerable.Reverse(_records))
        {
            if (offset < from || offset >= to || (mayBeCompacted && isAborted(offset))) continue;
            bool isLast = seen.Add(key);
            if (found.Contains(offset))
            {
                if (missingTombstones.Remove(key, out long deleted) && !isTombstone)
                    return $"brings back the value at {offset}, whose key was deleted at {deleted}";
            }
            else if (!mayBeCompacted || (isLast && !isTombstone)) return $"lacks the record at {offset}";
            else if (isLast) missingTombstones[key] = offset;
        }

        return null;
    }
}
