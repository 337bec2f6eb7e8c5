namespace Chronik.Storage;

/// <summary>
/// Limits how many full segments of a node keep their files open. Those that were opened first are closed first, unless they have readers.
/// Thread-safe.
/// </summary>
/// <remarks>
/// A full segment cannot close its files before a checkpoint has synced them, because Linux may report lost bytes only to an open handle.
/// So this class also counts those segments, and tells the logs when they are too many.
/// </remarks>
internal sealed class OpenSegments(StorageOptions options)
{
    private const int Most = 512;
    private const int FilesAllowedPerSegment = 8; // A segment has two files, so these take a quarter of what the storage may open.

    private readonly Queue<Segment> _order = new();
    private readonly HashSet<Segment> _members = [];
    private readonly Lock _lock = new();
    private int _unsynced;

    /// <summary>True if each log with an unsynced full segment should start a checkpoint.</summary>
    public bool NeedsCheckpoints => Volatile.Read(ref _unsynced) >= Most / 2;

    /// <summary>True if segments become full faster than checkpoints sync them.</summary>
    public bool AreCheckpointsBehind => Volatile.Read(ref _unsynced) >= Most;

    /// <param name="count">Negative when a checkpoint has ended.</param>
    public void AddUnsynced(int count) => Interlocked.Add(ref _unsynced, count);

    public void Add(Segment segment)
    {
        lock (_lock)
        {
            if (_members.Add(segment)) _order.Enqueue(segment);
        }

        CloseSurplus();
    }

    public void CloseSurplus()
    {
        int limit = Math.Min(Most, options.MaxOpenFiles() / FilesAllowedPerSegment);
        lock (_lock)
        {
            for (int untried = _order.Count; untried > 0 && _order.Count > limit; untried--)
            {
                Segment oldest = _order.Dequeue();
                if (oldest.TryCloseFull()) _members.Remove(oldest);
                else _order.Enqueue(oldest);
            }
        }
    }
}
