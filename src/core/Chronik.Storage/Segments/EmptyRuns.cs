namespace Chronik.Storage;

/// <summary>
/// Remembers where a batch without records follows another one in a segment. A response must end there, because kafka-go panics at such a
/// pair. Each batch is appended or checked before a consumer gets it, so finding the pairs needs no read of its own. Thread-safe.
/// </summary>
internal sealed class EmptyRuns
{
    private List<int>? _positions; // Sorted. Most segments have none.

    /// <summary>Notes an empty batch whose predecessor is empty or unknown.</summary>
    public void Add(long position)
    {
        List<int> positions = LazyInitializer.EnsureInitialized(ref _positions, static () => []);
        lock (positions)
        {
            int at = positions.BinarySearch((int)position);
            if (at < 0) positions.Insert(~at, (int)position);
        }
    }

    /// <summary>The first noted position after <paramref name="start"/>, or <paramref name="end"/> if that comes first.</summary>
    public long EndWithin(long start, long end)
    {
        if (Volatile.Read(ref _positions) is not { } positions) return end;
        lock (positions)
        {
            int at = positions.BinarySearch((int)start);
            int next = at < 0 ? ~at : at + 1;
            return next < positions.Count ? Math.Min(positions[next], end) : end;
        }
    }
}
