using Chronik.Model;

namespace Chronik.Storage;

/// <summary>
/// The bytes that a log no longer needs: removed segments, and the placed batches behind the end of sealed ones. They stay until a
/// checkpoint covers the last entry that may refer to them. Only the log's writer uses this class.
/// </summary>
/// <remarks>
/// A placed batch was written to a segment before its commit, and the WAL may refer to it instead of holding a copy. A sealed segment stays
/// in the log, but takes no more batches. A purge deletes the WAL's old files, and with them such references.
/// </remarks>
internal sealed class RemovedSegments(StorageFault fault)
{
    private readonly List<Segment> _removed = [];
    private readonly List<Segment> _sealed = [];
    private long _firstOffset = long.MaxValue;

    /// <summary>The lowest base offset of these segments. Thread-safe.</summary>
    public long FirstOffset => Volatile.Read(ref _firstOffset);

    /// <summary>The WAL was purged after the segments before this offset were closed. Thread-safe.</summary>
    public long PurgedTo { get => Volatile.Read(ref field); set => Volatile.Write(ref field, value); }

    /// <summary>
    /// Lets the next checkpoint free the segments before <see cref="PurgedTo"/>. Call this only if that checkpoint covers all entries. A
    /// segment that still waits then has batches of truncated entries, whose indexes an idle partition would never reach again.
    /// </summary>
    public void ReleasePurged()
    {
        if (FirstOffset >= PurgedTo) return;
        foreach (Segment segment in _removed.Concat(_sealed).Where(segment => segment.BaseOffset < PurgedTo)) segment.ForgetPlaced();
    }

    /// <summary>Takes over the log's reference to a segment.</summary>
    public void Add(Segment segment)
    {
        _sealed.Remove(segment);
        _removed.Add(segment);
        LowerFirstOffset(segment);
    }

    /// <summary>The files that the WAL refers to and no checkpoint lists, and that begin at an offset. The newest comes first.</summary>
    public IEnumerable<Segment> UnlistedAt(long baseOffset) => _removed.Count == 0
        ? []
        : _removed.Where(segment => segment.BaseOffset == baseOffset && segment is { Bytes: 0, HasBytesBehindEnd: true })
            .OrderByDescending(segment => segment.FileNumber);

    /// <summary>Gives the reference to a segment back to the log, which needs it after all.</summary>
    public void TakeBack(Segment segment) => Invariant.Require(_removed.Remove(segment));

    public void Seal(Segment segment)
    {
        segment.IsSealed = true;
        _sealed.Add(segment);
        LowerFirstOffset(segment);
    }

    /// <summary>The segments to delete after a checkpoint, each with a reference.</summary>
    public List<Segment> TakeRemoved(LogIndex covered) => Take(_removed, covered);

    /// <summary>The segments to trim after a checkpoint, each with a reference.</summary>
    public List<Segment> TakeSealed(LogIndex covered) => Take(_sealed, covered).FindAll(segment => segment.TryAcquire());

    public void Close()
    {
        foreach (Segment segment in _removed) segment.Release();
        _removed.Clear();
        _sealed.Clear();
    }

    private void LowerFirstOffset(Segment segment) => Volatile.Write(ref _firstOffset, Math.Min(_firstOffset, segment.BaseOffset));

    private List<Segment> Take(List<Segment> segments, LogIndex covered)
    {
        Predicate<Segment> isFree = segment => segment.LastPlaced <= covered || fault == StorageFault.DeleteReferenced;
        List<Segment> free = segments.FindAll(isFree);
        segments.RemoveAll(isFree);
        Volatile.Write(ref _firstOffset, _removed.Concat(_sealed).Min(segment => (long?)segment.BaseOffset) ?? long.MaxValue);
        return free;
    }
}
