using Chronik.Model;

namespace Chronik.Broker.Leadership;

/// <summary>
/// The partitions that wait for a transfer. Each gets its turn before any gets a second one. A partition has no leader during a transfer,
/// so after a failure it waits twice as long as after the one before. Pure, and not thread-safe.
/// </summary>
/// <param name="time">The clock.</param>
/// <param name="first">The wait after the first failure.</param>
/// <param name="longest">The limit of the wait.</param>
internal sealed class TransferQueue(TimeProvider time, TimeSpan first, TimeSpan longest)
{
    private readonly Queue<PartitionId> _waiting = [];
    private readonly Dictionary<PartitionId, (long At, int Count)> _failures = [];

    public bool IsEmpty => _waiting.Count == 0;

    /// <summary>Begins the next round, unless partitions still wait for their turn.</summary>
    public void Refill(IEnumerable<PartitionId> partitions)
    {
        if (!IsEmpty) return;
        foreach (PartitionId partition in partitions) _waiting.Enqueue(partition);
    }

    public bool TryTake(out PartitionId partition)
    {
        while (_waiting.TryDequeue(out partition))
            if (IsDue(partition)) return true;
        return false;
    }

    public void Succeeded(PartitionId partition) => _failures.Remove(partition);

    public void Failed(PartitionId partition) =>
        _failures[partition] = (time.GetTimestamp(), _failures.GetValueOrDefault(partition).Count + 1);

    public void Clear()
    {
        _waiting.Clear();
        _failures.Clear();
    }

    private bool IsDue(PartitionId partition) => !_failures.TryGetValue(partition, out (long At, int Count) last)
        || time.GetElapsedTime(last.At) >= ExponentialBackoff.After(last.Count, first, longest);
}
