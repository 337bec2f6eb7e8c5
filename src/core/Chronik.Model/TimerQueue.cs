using System.Diagnostics.CodeAnalysis;

namespace Chronik.Model;

/// <summary>
/// Timers, at most one per key. Postponing a timer, which each heartbeat does, only stores its new time. The queue corrects the timer's
/// position when it reaches it. Setting a timer to an earlier time requeues it at once, so that old positions do not pile up.
/// </summary>
internal sealed class TimerQueue<TKey> where TKey : notnull
{
    private readonly Dictionary<TKey, Deadline> _deadlines = [];
    private readonly SortedSet<Deadline> _queue = new(Comparer<Deadline>.Create((left, right) =>
        left.QueuedForMs == right.QueuedForMs ? left.Number.CompareTo(right.Number) : left.QueuedForMs.CompareTo(right.QueuedForMs)));
    private long _lastNumber;

    public int Count => _queue.Count;

    public long? NextDueMs => _queue.Min?.QueuedForMs;

    public bool Contains(TKey key) => _deadlines.ContainsKey(key);

    /// <summary>Sets a timer, or changes its time.</summary>
    public void Set(TKey key, long dueMs)
    {
        if (!_deadlines.TryGetValue(key, out Deadline? deadline))
        {
            _lastNumber++;
            deadline = new Deadline(key, _lastNumber);
            _deadlines.Add(key, deadline);
        }

        deadline.DueMs = dueMs;
        if (deadline.QueuedForMs > dueMs) Requeue(deadline);
    }

    public void Cancel(TKey key)
    {
        if (_deadlines.Remove(key, out Deadline? deadline)) _queue.Remove(deadline);
    }

    /// <summary>Returns a due timer and removes it. Returns false if no timer is due.</summary>
    public bool TryTakeDue(long nowMs, [MaybeNullWhen(false)] out TKey key)
    {
        while (_queue.Min is { } first && first.QueuedForMs <= nowMs)
        {
            if (first.DueMs > nowMs)
            {
                Requeue(first);
                continue;
            }

            key = first.Key;
            Cancel(key);
            return true;
        }

        key = default;
        return false;
    }

    private void Requeue(Deadline deadline)
    {
        _queue.Remove(deadline);
        deadline.QueuedForMs = deadline.DueMs;
        _queue.Add(deadline);
    }

    private sealed class Deadline(TKey key, long number)
    {
        public TKey Key { get; } = key;

        /// <summary>Orders the timers that are queued for the same time.</summary>
        public long Number { get; } = number;

        public long DueMs { get; set; }

        /// <summary>
        /// The time by which the queue sorts the timer. It is earlier than <c>DueMs</c> if the timer was postponed since. A new timer has
        /// the largest value, so that <c>Set</c> queues it.
        /// </summary>
        public long QueuedForMs { get; set; } = long.MaxValue;
    }
}
