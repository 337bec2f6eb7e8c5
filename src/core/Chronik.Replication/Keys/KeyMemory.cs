using Chronik.Model;

namespace Chronik.Replication;

/// <summary>The memory of all key indexes of a node. Thread-safe.</summary>
/// <remarks>
/// Writes depend on the indexes of topics with versions, so only those count against each other. The indexes with key.index=on get the
/// room that is left. When it runs out, those of the largest topic are evicted.
/// </remarks>
internal sealed class KeyMemory(long limit)
{
    public const string Key = "chronik.limits.key-index-memory";

    private readonly MemoryAccount _all = new(limit);
    private readonly Dictionary<string, Dictionary<KeyIndex, long>> _evictable = []; // The bytes of each index, by topic.
    private readonly Lock _lock = new();
    private int _blocked;

    public MemoryAccount Versions { get; } = new(limit);

    public long Limit => limit;

    public long Used => _all.Used;

    public bool IsShort => Used >= _all.Percent(MemoryAccount.NewPercent);

    /// <summary>The indexes that do not follow their log, for any cause.</summary>
    public int Blocked => Volatile.Read(ref _blocked);

    public string Shortage => $"the node's key indexes use {Used} of {limit} bytes ({Key})";

    public bool HasRoomToRebuild(string topic, long bytes) => _all.Admits(topic, bytes);

    public void CountBlocked(int change) => Interlocked.Add(ref _blocked, change);

    public void AddForVersions(string topic, long bytes)
    {
        Versions.Add(topic, bytes);
        _all.Add(topic, bytes);
        if (bytes > 0) MakeRoom();
    }

    /// <summary>Notes the present size of an index with key.index=on.</summary>
    public void Resize(KeyIndex index, long bytes)
    {
        lock (_lock)
        {
            if (!index.IsEvicted) Set(index, bytes);
        }

        MakeRoom();
    }

    private void Set(KeyIndex index, long bytes)
    {
        if (!_evictable.TryGetValue(index.Topic, out Dictionary<KeyIndex, long>? sizes))
        {
            sizes = [];
            _evictable[index.Topic] = sizes;
        }

        _all.Add(index.Topic, bytes - sizes.GetValueOrDefault(index));
        if (bytes > 0) sizes[index] = bytes;
        else sizes.Remove(index);
        if (sizes.Count == 0) _evictable.Remove(index.Topic);
    }

    /// <summary>An evicted index no longer counts. Its replica frees it with its next input.</summary>
    private void MakeRoom()
    {
        if (!IsShort) return;
        lock (_lock)
        {
            while (_evictable.Keys.MaxBy(_all.UsedBy) is { } largest && !_all.Admits(largest, 0))
            {
                KeyIndex index = _evictable[largest].MaxBy(size => size.Value).Key;
                Set(index, 0);
                index.Evict();
            }
        }
    }
}
