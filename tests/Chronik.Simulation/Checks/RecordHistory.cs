using Chronik.Protocol.RecordBatches;

namespace Chronik.Simulation.Checks;

/// <summary>The key of each record that a partition has had, in all its clusters. It says what a copy or a restore must contain.</summary>
internal sealed class RecordHistory(bool mayBeCompacted)
{
    private readonly List<(long Offset, ulong Key, bool IsTombstone, long Version, long? Mark)> _records = []; // By offset.
    private long _compactedWithoutCopyTo;

    /// <summary>The offsets of the records that stay until they are erased. Tombstones of a compacted log expire instead.</summary>
    public IEnumerable<long> Lasting => _records.Where(one => !mayBeCompacted || !one.IsTombstone).Select(one => one.Offset);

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

    public string Describe(long offset)
    {
        ulong key = _records.Find(one => one.Offset == offset).Key;
        IEnumerable<string> records = _records.Where(one => one.Key == key && one.Offset >= offset).Select(
            one => $"{one.Offset}: {(one.Mark is not null ? "mark " : one.IsTombstone ? "tombstone " : "")}{one.Mark ?? one.Version}");
        return $"the first of these records of one key: {string.Join(", ", records)}";
    }

    public void LoseFrom(long end) => _records.RemoveAll(record => record.Offset >= end);

    /// <summary>The offsets that deletion marks erase. In a compacted log, each record erases its key's earlier ones.</summary>
    /// <param name="counts">Chooses the marks, by their offsets.</param>
    public HashSet<long> ErasedBefore(long end, Predicate<long>? counts = null)
    {
        HashSet<long> erased = [];
        Dictionary<ulong, long> erasedTo = [];
        Dictionary<ulong, long> nextVersions = []; // Only of records before a mark.
        foreach ((long offset, ulong key, bool isTombstone, long version, long? mark) in Enumerable.Reverse(_records))
        {
            if (offset >= end) continue;
            long to = erasedTo.GetValueOrDefault(key, -1);
            if ((mayBeCompacted || mark is not null) && counts?.Invoke(offset) != false)
                erasedTo[key] = Math.Max(to, mark ?? long.MaxValue);
            if (to < 0) continue;
            bool beginsAgainLater = mark > to || (nextVersions.TryGetValue(key, out long next) && next <= version);
            if (beginsAgainLater) erasedTo[key] = to = long.MaxValue;
            if (version > 0) nextVersions[key] = version;
            if (isTombstone && version > 0 && !mayBeCompacted) erasedTo[key] = long.MaxValue;
            else if (version <= to) erased.Add(offset);
        }

        return erased;
    }

    public void KeepOnly(HashSet<long> offsets) => _records.RemoveAll(record => !offsets.Contains(record.Offset));

    public void Add(in RecordBatchView batch)
    {
        if (batch.IsControl || batch.RecordCount == 0) return;
        foreach (RecordView record in batch.Records())
        {
            (long version, long? mark) = (VersionHeader.Read(record), DeletionMark.Read(record));
            _records.Add((record.Offset.Value, Batches.Hash(record.Key), record.IsValueNull, version, mark));
        }
    }

    /// <summary>Null if nothing is wrong. Compaction may remove a replaced record, and a tombstone after all values of its key.</summary>
    /// <param name="found">The offsets of the records in the copy.</param>
    public string? FindFault(HashSet<long> found, long from, long to, Func<long, bool> isAborted)
    {
        HashSet<ulong> seen = [];
        HashSet<long> erased = mayBeCompacted ? [] : ErasedBefore(to);
        Dictionary<ulong, long> missingTombstones = [];
        foreach ((long offset, ulong key, bool isTombstone, _, _) in Enumerable.Reverse(_records))
        {
            if (offset < from || offset >= to || erased.Contains(offset) || (mayBeCompacted && isAborted(offset))) continue;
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
