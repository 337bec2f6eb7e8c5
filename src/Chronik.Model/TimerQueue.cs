using System.Diagnostics.CodeAnalysis;

namespace Chronik.Model;

/// <summary>
/// Timers, at most one per key. Postponing a timer, which each heartbeat does, only stores its new time. The queue corrects the timer's
/// position when it reaches it. Setting a timer to an earlier time requeues it at once, so that old positions do not pile up.
/// </summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed class TimerQueue<TKey> where TKey : notnull
{
    private readonly Dictionary<TKey, Deadline> _deadlines = [];
    private readonly SortedSet<Deadline> _queue = new(Comparer<Deadline>.Create((left, right) =>
        left.QueuedAtMs == right.QueuedAtMs ? left.Number.CompareTo(right.Number) : left.QueuedAtMs.CompareTo(right.QueuedAtMs)));
    private long _lastNumber;

    public int Count => _queue.Count;

    public long? NextDueMs => _queue.Min?.QueuedAtMs;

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
        if (deadline.QueuedAtMs > dueMs) Queue(deadline);
    }

    public void Cancel(TKey key)
    {
        if (_deadlines.Remove(key, out Deadline? deadline)) _queue.Remove(deadline);
    }

    /// <summary>Returns a due timer and removes it. Returns false if no timer is due.</summary>
    public bool TryTakeDue(long nowMs, [MaybeNullWhen(false)] out TKey key)
    {
        while (_queue.Min is { } first && first.QueuedAtMs <= nowMs)
        {
            if (first.DueMs > nowMs)
            {
                Queue(first);
                continue;
            }

            key = first.Key;
            Cancel(key);
            return true;
        }

        key = default;
        return false;
    }

    private void Queue(Deadline deadline)
    {
        _queue.Remove(deadline);
        deadline.QueuedAtMs = deadline.DueMs;
        _queue.Add(deadline);
    }

    private sealed class Deadline(TKey key, long number)
    {
        public TKey Key { get; } = key;

        public long Number { get; } = number;

        public long DueMs { get; set; }

        /// <summary>
        /// The timer's position in the queue, never later than <see cref="DueMs"/>. The largest number before it is queued.
        /// </summary>
        public long QueuedAtMs { get; set; } = long.MaxValue;
    }
}
