using Chronik.Model;
using Chronik.Protocol.RecordBatches;

namespace Chronik.Storage;

/// <summary>The newest deletion mark of each key that a pass has read, and the rule for which records it erases. One thread.</summary>
/// <remarks>
/// A key's versions begin at 1 again after a tombstone. A mark erases the versions up to its number, and all records of the key before the
/// last tombstone that precedes the mark. Tombstones with a version stay, because a replica that was away needs them to see where the
/// versions began again. In a restored log they may also begin again without a tombstone: it may be in a gap, or the key's earlier records
/// were deleted and have come back. A version that does not rise shows such a restart, and so does a mark that is lower than the last.
/// </remarks>
internal sealed class MarkedKeys(long memoryBytes, KafkaOffset logStart, StorageFault fault)
{
    private const int BytesPerKey = 160; // An entry has 52 bytes, and a table that doubles needs three times its size.

    private readonly KeyHash _hash = KeyHash.New();
    private readonly Dictionary<(ulong, ulong), Mark> _marks = [];

    // The survey allocates these when the table has stopped growing, so they fit into its third share.
    private KeySurvey[] _surveys = [];
    private List<int> _inSegment = []; // The surveys that have found a version in the current segment.

    /// <summary>The offset after the last noted mark; zero without one.</summary>
    public KafkaOffset End { get; private set; }

    /// <summary>Notes the record if it is a mark. Returns false if the memory is full.</summary>
    public bool TryAddMark(in RecordView record)
    {
        if (DeletionMark.Read(record) is not { } version) return true;
        if (_marks.Count > memoryBytes / BytesPerKey) return false;
        (ulong, ulong) key = _hash.Compute(record.Key);
        _marks[key] = new Mark(record.Offset, version, _marks.TryGetValue(key, out Mark earlier) ? earlier.Survey : _marks.Count);
        End = record.Offset + 1;
        return true;
    }

    /// <summary>Call this after the last mark was added.</summary>
    public void BeginSurvey()
    {
        _surveys = new KeySurvey[_marks.Count];
        _inSegment = new(_marks.Count);
        Array.Fill(_surveys, new KeySurvey { RestartAt = logStart });
    }

    /// <summary>
    /// Looks for the place where a marked key has last begun again. True if the record's segment may have erased records. Pass the newest
    /// segment first, but its records in their order, and call <see cref="EndSegment"/> after each.
    /// </summary>
    public bool Survey(in RecordView record)
    {
        if (MarkAfter(record) is not { } mark) return false;
        ref KeySurvey survey = ref _surveys[mark.Survey];
        if (IsTombstone(record)) return TryRestartAt(ref survey, record.Offset);
        if (DeletionMark.Read(record) > mark.Version) TryRestartAt(ref survey, record.Offset);
        long version = VersionHeader.Read(record);
        if (version <= 0 || record.Offset < survey.RestartAt) return true;
        if (survey.LastInSegment == 0)
        {
            _inSegment.Add(mark.Survey);
            survey.FirstInSegment = new(record.Offset, version);
        }

        bool restarts = version <= survey.LastInSegment && TryRestartAt(ref survey, record.Offset);
        survey.LastInSegment = version;
        return restarts || Erases(record, mark);
    }

    /// <summary>True if a key has begun again after the surveyed segment, so that its records there are erased.</summary>
    public bool EndSegment()
    {
        bool erases = false;
        foreach (int index in _inSegment)
        {
            ref KeySurvey survey = ref _surveys[index];
            Versioned next = survey.FirstAfterSegment;
            if (next.Version > 0 && next.Version <= survey.LastInSegment) erases |= TryRestartAt(ref survey, next.Offset);
            survey.FirstAfterSegment = survey.FirstInSegment;
            survey.LastInSegment = 0;
        }

        _inSegment.Clear();
        return erases;
    }

    /// <summary>The answer is final once <see cref="Survey"/> has seen all records.</summary>
    public bool Erases(in RecordView record) => MarkAfter(record) is { } mark && !IsTombstone(record) && Erases(record, mark);

    private static bool IsTombstone(in RecordView record) => record.IsValueNull && VersionHeader.Read(record) > 0;

    private Mark? MarkAfter(in RecordView record) =>
        !record.IsKeyNull && _marks.TryGetValue(_hash.Compute(record.Key), out Mark mark) && record.Offset < mark.Offset ? mark : null;

    private bool Erases(in RecordView record, in Mark mark) => record.Offset < _surveys[mark.Survey].RestartAt
        || VersionHeader.Read(record) <= mark.Version || fault == StorageFault.EraseLaterVersions;

    /// <summary>False if the key is known to begin again later.</summary>
    private bool TryRestartAt(ref KeySurvey survey, KafkaOffset offset)
    {
        if (offset < survey.RestartAt) return false;
        if (fault != StorageFault.KeepEarlierVersions) survey.RestartAt = offset;
        return true;
    }

    /// <param name="Survey">The key's index in <c>_surveys</c>.</param>
    private readonly record struct Mark(KafkaOffset Offset, long Version, int Survey);

    private readonly record struct Versioned(KafkaOffset Offset, long Version);

    /// <summary>A survey tracks one key's versions before its deletion mark. The version 0 stands for none.</summary>
    /// <param name="RestartAt">The key's versions began again here, so all its earlier records go.</param>
    private record struct KeySurvey(KafkaOffset RestartAt, Versioned FirstInSegment, long LastInSegment, Versioned FirstAfterSegment);
}
