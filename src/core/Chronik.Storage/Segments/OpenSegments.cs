namespace Chronik.Storage;

/// <summary>
/// Limits how many full segments of a node keep their files open. Those that were opened first are closed first, unless they have readers.
/// Thread-safe.
/// </summary>
internal sealed class OpenSegments(StorageOptions options)
{
    private const int Most = 512;
    private const int FilesAllowedPerSegment = 8; // A segment has two files, so these take a quarter of what the storage may open.

    private readonly Queue<Segment> _order = new();
    private readonly HashSet<Segment> _members = [];
    private readonly Lock _lock = new();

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
