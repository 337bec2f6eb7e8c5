using Chronik.Model;
using Chronik.Protocol.RecordBatches;

namespace Chronik.Storage;

/// <summary>The newest deletion mark of each key that a pass has read, and the rule for which records it erases. One thread.</summary>
/// <remarks>
/// A key's versions begin at 1 again after a tombstone. A mark erases the versions up to its number, and all records of the key before the
/// last tombstone that precedes the mark. Tombstones with a version stay, because a replica that was away needs them to see where the
/// versions began again.
/// </remarks>
internal sealed class MarkedKeys(long memoryBytes, KafkaOffset logStart, StorageFault fault)
{
    private const int BytesPerKey = 160; // An entry has 52 bytes, and a table that doubles needs three times its size.

    private readonly KeyHash _hash = KeyHash.New();
    private readonly Dictionary<(ulong, ulong), Mark> _marks = [];

    /// <summary>The offset after the last noted mark; zero without one.</summary>
    public KafkaOffset End { get; private set; }

    /// <summary>Notes the record if it is a mark. Returns false if the memory is full.</summary>
    public bool TryAddMark(in RecordView record)
    {
        if (DeletionMark.Read(record) is not { } version) return true;
        if (_marks.Count > memoryBytes / BytesPerKey) return false;
        _marks[_hash.Compute(record.Key)] = new Mark(record.Offset, version, logStart);
        End = record.Offset + 1;
        return true;
    }

    /// <summary>
    /// If the record is a marked key's latest tombstone before the mark so far, stores its offset and returns true, because earlier records
    /// may have to be erased. For any other record, returns whether the record itself is erased.
    /// </summary>
    public bool TryTrackTombstone(in RecordView record)
    {
        if (!IsTombstone(record)) return Erases(record);
        (ulong, ulong) key = _hash.Compute(record.Key);
        if (!_marks.TryGetValue(key, out Mark mark)) return false;
        bool isLatestBeforeMark = mark.VersionsRestartAt <= record.Offset && record.Offset <= mark.Offset;
        if (!isLatestBeforeMark) return false;
        if (fault != StorageFault.KeepEarlierVersions) _marks[key] = mark with { VersionsRestartAt = record.Offset };
        return true;
    }

    /// <summary>The answer is final once <see cref="TryTrackTombstone"/> has seen all later records.</summary>
    public bool Erases(in RecordView record)
    {
        if (record.IsKeyNull || !_marks.TryGetValue(_hash.Compute(record.Key), out Mark mark)) return false;
        if (record.Offset >= mark.Offset || IsTombstone(record)) return false;
        return record.Offset < mark.VersionsRestartAt || VersionHeader.Read(record) <= mark.Version
            || fault == StorageFault.EraseLaterVersions;
    }

    private static bool IsTombstone(in RecordView record) => record.IsValueNull && VersionHeader.Read(record) > 0;

    /// <param name="VersionsRestartAt">The key's versions began at 1 again here, so all its earlier records go.</param>
    private readonly record struct Mark(KafkaOffset Offset, long Version, KafkaOffset VersionsRestartAt);
}
