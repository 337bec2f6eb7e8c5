namespace Chronik.Storage;

/// <summary>
/// Has segments written to disk in small steps while they grow. Otherwise the system would write tens of megabytes at once, when the pages
/// are 30 s old or a checkpoint syncs them. The WAL's next sync would wait for that in the disk's queue.
/// </summary>
/// <remarks>
/// This is only a hint: checkpoints still sync every segment. A segment is due when it has <see cref="StepBytes"/> of new data, and the
/// node has added as much since the last step. Partitions of one topic grow at the same speed, and would otherwise be due at once. If all
/// segments together have more than <see cref="TotalBytes"/>, the one that has waited longest is due, too, after half a step. So the
/// number of writes follows the bytes, not the partitions. Any thread may append; the maintenance thread starts the writes.
/// </remarks>
/// <param name="wanted">Wakes the maintenance thread when a segment is due.</param>
internal sealed class Writeback(Action wanted)
{
    /// <summary>New bytes of a segment that are worth a call. A disk writes them in about 1 ms.</summary>
    public const int StepBytes = 512 << 10;

    /// <summary>New bytes of all segments together, above which segments are written before they have a whole step.</summary>
    public const int TotalBytes = 16 << 20;

    /// <summary>How many bytes a bulk writer may be ahead of the disk. WAL syncs wait behind these bytes.</summary>
    public const int AheadBytes = 16 << 20;

    private readonly Lock _lock = new();
    private readonly Queue<StartedWrite> _inFlight = new();
    private readonly LinkedList<Segment> _gathering = new(); // Segments with new bytes that are not due yet, oldest first.
    private List<Segment> _due = [];
    private List<Segment> _running = []; // The due segments that Run works on, outside the lock.
    private long _gatheredBytes;
    private long _sinceStep; // New bytes of all segments since one became due.
    private long _bytesInFlight; // Sum of _inFlight.

    /// <summary>Notes that a segment has grown. The log's writer calls this after it has published the bytes.</summary>
    public void OnAppended(Segment segment, int bytes)
    {
        bool wake;
        lock (_lock)
        {
            bool wasIdle = _due.Count == 0;
            if (segment.WritebackNode is null) segment.WritebackNode = _gathering.AddLast(segment);
            segment.UnwrittenBytes += bytes;
            _gatheredBytes += bytes;
            _sinceStep += bytes;
            if (segment.UnwrittenBytes >= StepBytes && _sinceStep >= StepBytes) MakeDue(segment);
            if (_gatheredBytes > TotalBytes && _sinceStep >= StepBytes / 2) MakeDue(_gathering.First!.Value);
            wake = wasIdle && _due.Count > 0;
        }

        if (wake) wanted();
    }

    public bool IsDue
    {
        get { lock (_lock) return _due.Count > 0; }
    }

    /// <summary>Removes a segment that was deleted or closed, or that a checkpoint is about to sync.</summary>
    public void Forget(Segment segment)
    {
        lock (_lock)
        {
            if (segment.WritebackNode is not null) StopGathering(segment);
        }
    }

    /// <summary>Starts to write all segments that are due. Only the maintenance thread calls this.</summary>
    public void Run()
    {
        lock (_lock) (_due, _running) = (_running, _due);
        foreach (Segment segment in _running)
        {
            (long from, long bytes) = segment.StartWriteback();
            if (bytes == 0) continue;
            lock (_lock)
            {
                _inFlight.Enqueue(new StartedWrite(segment, from, bytes));
                _bytesInFlight += bytes;
                while (_bytesInFlight > 2 * AheadBytes) TakeInFlight(); // Too old to wait for: the disk has these bytes by now.
            }
        }

        _running.Clear();
    }

    /// <summary>
    /// Waits for the oldest write if more than <see cref="AheadBytes"/> are on their way to the disk. Bulk writers call this after each
    /// append. Bytes whose write has not started yet do not count: a checkpoint may keep the maintenance thread busy.
    /// Thread-safe.
    /// </summary>
    public void AwaitDisk()
    {
        StartedWrite oldest;
        lock (_lock)
        {
            if (_bytesInFlight <= AheadBytes) return;
            oldest = TakeInFlight();
        }

        oldest.Segment.AwaitWriteback(oldest.From, oldest.Bytes);
    }

    private StartedWrite TakeInFlight()
    {
        StartedWrite oldest = _inFlight.Dequeue();
        _bytesInFlight -= oldest.Bytes;
        return oldest;
    }

    private void MakeDue(Segment segment)
    {
        _sinceStep = 0;
        StopGathering(segment);
        _due.Add(segment);
    }

    private void StopGathering(Segment segment)
    {
        _gatheredBytes -= segment.UnwrittenBytes;
        segment.UnwrittenBytes = 0;
        _gathering.Remove(segment.WritebackNode!);
        segment.WritebackNode = null;
    }

    private readonly record struct StartedWrite(Segment Segment, long From, long Bytes);
}
