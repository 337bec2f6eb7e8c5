using Chronik.Model;

namespace Chronik.Broker.Partitions;

internal interface IFetchWaiter
{
    /// <summary>
    /// Called when the high watermark has passed the offset, or when the partition changed in some other way. It runs on any thread and
    /// must not block.
    /// </summary>
    void Wake();
}

/// <summary>
/// The readers that wait for a partition's high watermark. Thread-safe. Each <see cref="Add"/> wakes its waiter at most once.
/// </summary>
internal sealed class FetchWaiters
{
    private readonly object _gate = new();
    private List<Waiting>? _waiting;
    private KafkaOffset _highWatermark;

    /// <summary>
    /// Wakes <paramref name="waiter"/> as soon as the high watermark is above <paramref name="above"/>, maybe immediately.
    /// </summary>
    public void Add(IFetchWaiter waiter, KafkaOffset above)
    {
        lock (_gate)
        {
            if (_highWatermark <= above)
            {
                _waiting ??= [];
                _waiting.Add(new Waiting(waiter, above));
                return;
            }
        }

        waiter.Wake();
    }

    public void Remove(IFetchWaiter waiter)
    {
        lock (_gate) _waiting?.RemoveAll(w => ReferenceEquals(w.Waiter, waiter));
    }

    internal void Advance(KafkaOffset highWatermark)
    {
        List<IFetchWaiter>? woken = null;
        lock (_gate)
        {
            _highWatermark = highWatermark;
            if (_waiting is null || _waiting.Count == 0) return;
            for (int i = _waiting.Count - 1; i >= 0; i--)
            {
                if (_waiting[i].Above >= highWatermark) continue;
                woken ??= [];
                woken.Add(_waiting[i].Waiter);
                _waiting[i] = _waiting[^1];
                _waiting.RemoveAt(_waiting.Count - 1);
            }
        }

        WakeAll(woken);
    }

    /// <summary>Wakes all waiters, because the partition was removed or has a new leader.</summary>
    internal void WakeAll(KafkaOffset highWatermark)
    {
        List<IFetchWaiter>? woken;
        lock (_gate)
        {
            _highWatermark = highWatermark;
            woken = _waiting?.ConvertAll(w => w.Waiter);
            _waiting = null;
        }

        WakeAll(woken);
    }

    private static void WakeAll(List<IFetchWaiter>? woken)
    {
        if (woken is null) return;
        foreach (IFetchWaiter waiter in woken) waiter.Wake();
    }

    private readonly record struct Waiting(IFetchWaiter Waiter, KafkaOffset Above);
}
