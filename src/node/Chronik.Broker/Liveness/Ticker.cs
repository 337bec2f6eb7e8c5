using Akka.Actor;

namespace Chronik.Broker.Liveness;

/// <summary>
/// The clock of a node's Raft groups: it sends a <see cref="Tick"/> to the groups that are awake, and stops while there are none.
/// Thread-safe.
/// </summary>
/// <remarks>
/// Groups rely on ticks not coming too fast, because a leader's lease lasts for a number of ticks. A delayed timer catches up with a burst,
/// so the ticker drops ticks: any ten of them take at least eight and a half intervals. A replica that gets no processor time for a while
/// also gets only one tick: after a burst of ticks it would conclude that no member answers, before it has read their answers.
/// </remarks>
internal sealed class Ticker : IDisposable
{
    private readonly object _gate = new();
    private readonly Dictionary<IActorRef, Tick> _awake = [];
    private readonly ITimer _timer;
    private readonly TimeProvider _time;
    private KeyValuePair<IActorRef, Tick>[]? _receivers; // The awake groups, kept until the set changes.
    private volatile int _awakeCount;
    private bool _isSending;
    private long _notBefore; // The earliest time of the next tick.

    public Ticker(TimeProvider time, LivenessOptions options)
    {
        _time = time;
        Options = options;
        _timer = time.CreateTimer(static state => ((Ticker)state!).SendTick(), this, Timeout.InfiniteTimeSpan, Timeout.InfiniteTimeSpan);
    }

    public LivenessOptions Options { get; }

    public int AwakeCount => _awakeCount;

    public bool IsCrowded => _awakeCount > Options.CrowdedGroups;

    public void Wake(IActorRef group, Tick tick)
    {
        lock (_gate)
        {
            if (!_awake.TryAdd(group, tick)) return;
            _receivers = null;
            _awakeCount = _awake.Count;
            if (_awake.Count == 1) _timer.Change(Options.Tick, Options.Tick);
        }
    }

    public void Sleep(IActorRef group)
    {
        lock (_gate)
        {
            if (!_awake.Remove(group)) return;
            _receivers = null;
            _awakeCount = _awake.Count;
            if (_awake.Count == 0) _timer.Change(Timeout.InfiniteTimeSpan, Timeout.InfiniteTimeSpan);
        }
    }

    public void Dispose() => _timer.Dispose();

    private void SendTick()
    {
        KeyValuePair<IActorRef, Tick>[] awake;
        long interval = (long)(Options.Tick.TotalSeconds * _time.TimestampFrequency);
        lock (_gate)
        {
            if (_isSending || _time.GetTimestamp() < _notBefore) return;
            _isSending = true;
            _receivers ??= [.. _awake];
            awake = _receivers;
        }

        foreach ((IActorRef group, Tick tick) in awake)
            if (tick.TrySend()) group.Tell(tick, ActorRefs.NoSender);

        // The earliest time advances by one interval for each tick, and lies at least half an interval after this tick.
        // The clock is read again, because this process may have paused while it sent the ticks.
        lock (_gate)
        {
            _notBefore = Math.Max(_notBefore + interval, _time.GetTimestamp() + (interval / 2));
            _isSending = false;
        }
    }
}
