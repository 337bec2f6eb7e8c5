using Chronik.Model;

namespace Chronik.Replication;

/// <summary>The memory for the waiting records of all schedules that a node leads. Thread-safe.</summary>
internal sealed class ScheduleMemory(long limit)
{
    public const string Key = "chronik.limits.schedule-memory";

    private const int HeldPercent = 90; // The rest is for small topics.
    private const long CacheBytesMax = 256 << 20;

    private readonly Dictionary<Holder, long> _sizes = [];
    private readonly Lock _lock = new();

    public MemoryAccount Account { get; } = new(limit);

    /// <summary>For <see cref="ReadyRecords"/>, in addition. They must not take the room of waiting records.</summary>
    public MemoryAccount Cache { get; } = new(Math.Min(limit / 4, CacheBytesMax));

    public string Shortage => $"the node's waiting records use {Account.Used} of {limit} bytes ({Key})";

    private bool IsFull => Account.Used >= Account.Percent(HeldPercent);

    /// <summary>Notes the present size of a partition. Others that have too much now are woken, because they may be idle.</summary>
    public void Resize(Holder holder, long bytes)
    {
        lock (_lock)
        {
            long before = _sizes.GetValueOrDefault(holder);
            bool wasFull = IsFull;
            if (bytes > 0) _sizes[holder] = bytes;
            else _sizes.Remove(holder);
            Account.Add(holder.Topic, bytes - before);
            // The memory has just become full, or one more partition shares the full memory.
            bool haveSharesShrunk = IsFull && bytes > before && (!wasFull || before == 0);
            if (haveSharesShrunk) WakeLarge();
        }
    }

    /// <summary>True if a partition of this size must give memory back. Each may keep an equal share, so that each can deliver.</summary>
    public bool IsTooMuch(long bytes)
    {
        lock (_lock) return IsFull && bytes * _sizes.Count >= Account.Percent(HeldPercent);
    }

    /// <summary>The bytes of <see cref="ReadyRecords"/> that a partition of this size may keep, in proportion to its size.</summary>
    public long ShareOfCache(long bytes) => (long)((double)Cache.Limit * bytes / Math.Max(bytes + 1, Account.Used));

    private void WakeLarge()
    {
        long share = Account.Percent(HeldPercent) / _sizes.Count;
        foreach ((Holder holder, long size) in _sizes)
            if (size >= share) holder.Wake();
    }

    /// <summary>One partition's schedule.</summary>
    /// <param name="wake">Called on any thread.</param>
    public sealed class Holder(string topic, Action wake)
    {
        public string Topic => topic;

        public void Wake() => wake();
    }
}
