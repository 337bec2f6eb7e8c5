namespace Chronik.Replication;

/// <summary>The memory for the waiting records of all schedules that a node leads. Thread-safe.</summary>
internal sealed class ScheduleMemory(long limit)
{
    public const string Key = "chronik.limits.schedule-memory";

    private int _holders;

    public MemoryAccount Account { get; } = new(limit);

    public string Shortage => $"the node's waiting records use {Account.Used} of {limit} bytes ({Key})";

    /// <summary>Notes that a partition's size has changed.</summary>
    public void Resize(string topic, long before, long after)
    {
        Interlocked.Add(ref _holders, Math.Sign(after) - Math.Sign(before));
        Account.Add(topic, after - before);
    }

    /// <summary>True if a partition of this size must give memory back. Each may keep an equal share, so that each can deliver.</summary>
    public bool IsTooMuch(long bytes) => Account.IsFull && bytes >= limit / Math.Max(1, Volatile.Read(ref _holders));
}
