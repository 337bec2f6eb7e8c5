namespace Chronik.Replication;

/// <summary>Frees an evicted index, and decides when to build it again. Each attempt reads the whole log, so attempts get rarer.</summary>
internal sealed class IndexEviction(GroupContext group)
{
    private static readonly TimeSpan FirstPause = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan LongestPause = TimeSpan.FromMinutes(10);

    private long? _evictedAt;
    private long _neededBytes;
    private int _evictions;

    /// <summary>
    /// Clears a newly evicted index, or readmits it if the pause is over and there is room. Returns why the index is still evicted; null if
    /// it is not.
    /// </summary>
    public string? ReadmitOrExplain(KeyIndex index)
    {
        if (!index.IsEvicted) return null;
        KeyMemory memory = group.Node.KeyMemory;
        TimeProvider time = group.Node.Time;
        if (_evictedAt is not { } evictedAt)
        {
            _evictedAt = time.GetTimestamp();
            _neededBytes = index.Bytes;
            _evictions++;
            index.Clear();
        }
        else if (time.GetElapsedTime(evictedAt) >= ExponentialBackoff.After(_evictions, FirstPause, LongestPause)
            && memory.HasRoomToRebuild(index.Topic, _neededBytes))
        {
            _evictedAt = null;
            index.Readmit();
            return null;
        }

        return $"it has given its memory back, because it does not fit. Without it, {memory.Shortage}";
    }

    /// <summary>Records have left the log, so the index may fit now.</summary>
    public void LogShrank() => _neededBytes = 0;

    public void IndexCompleted() => _evictions = 0;
}
