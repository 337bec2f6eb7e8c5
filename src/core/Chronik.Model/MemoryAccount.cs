using System.Runtime.InteropServices;

namespace Chronik.Model;

/// <summary>Counts the memory that topics make a node keep for one purpose. Thread-safe.</summary>
/// <remarks>The last part of the limit is kept for small topics, so that the topic that fills the account does not stop them.</remarks>
internal sealed class MemoryAccount(long limit)
{
    /// <summary>From here on, large topics get nothing new. The rest is for records that are accepted already.</summary>
    public const int NewPercent = 80;

    private const int SmallTopicsPercent = 95;
    private const int SmallPercent = 2; // The size of a small topic.

    private readonly Dictionary<string, long> _byTopic = [];
    private readonly Lock _lock = new();
    private long _used;
    private long _reserved;

    public long Limit => limit;

    public long Used => Volatile.Read(ref _used);

    public bool IsFull => Used >= limit;

    public long Percent(int percent) => (long)(limit / 100.0 * percent);

    public long UsedBy(string topic)
    {
        lock (_lock) return _byTopic.GetValueOrDefault(topic);
    }

    /// <summary>True if a topic may take more bytes.</summary>
    /// <param name="percent">How much of the limit may be used then, unless the topic is small.</param>
    public bool Admits(string topic, long bytes, int percent = NewPercent)
    {
        long total = Used + Volatile.Read(ref _reserved) + bytes;
        return total < Percent(percent) || (total < Percent(SmallTopicsPercent) && UsedBy(topic) + bytes < Percent(SmallPercent));
    }

    /// <summary>For a refusal's message.</summary>
    /// <param name="key">The setting of the limit.</param>
    public string Describe(string key) => $"{Used} of {limit} bytes ({key})";

    /// <summary>Promises memory to accepted records, or takes that back. It counts only for <see cref="Admits"/>.</summary>
    public void Reserve(long bytes) => Interlocked.Add(ref _reserved, bytes);

    /// <param name="bytes">Negative to give memory back.</param>
    public void Add(string topic, long bytes)
    {
        if (bytes == 0) return;
        lock (_lock)
        {
            Volatile.Write(ref _used, _used + bytes);
            ref long ofTopic = ref CollectionsMarshal.GetValueRefOrAddDefault(_byTopic, topic, out _);
            ofTopic += bytes;
            if (ofTopic == 0) _byTopic.Remove(topic);
        }
    }
}
