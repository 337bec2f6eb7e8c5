namespace Chronik.Replication;

/// <summary>The memory of all key indexes of a node. Thread-safe.</summary>
internal sealed class KeyMemory(long limit)
{
    public const string Key = "chronik.limits.key-index-memory";

    private long _used;

    public long Limit => limit;

    public long Used => Volatile.Read(ref _used);

    /// <summary>True if the rest is kept for the next versions of known keys.</summary>
    public bool IsShort => Used >= limit - (limit / 5);

    /// <summary>True if the rest is kept for records that are accepted already, and for tombstones.</summary>
    public bool IsNearlyFull => Used >= limit - (limit / 10);

    public bool IsFull => Used >= limit;

    public string Shortage => $"the node's key indexes use {Used} of {limit} bytes ({Key})";

    public void Add(long bytes) => Interlocked.Add(ref _used, bytes);
}
