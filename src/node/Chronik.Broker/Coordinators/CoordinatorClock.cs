using Chronik.Broker.Liveness;

namespace Chronik.Broker.Coordinators;

/// <summary>
/// A coordinator's time for sessions and timeouts: the wall clock at the start, plus the elapsed time. So changes of the wall clock neither
/// end sessions nor keep dead ones.
/// </summary>
internal sealed class CoordinatorClock
{
    private readonly TimeProvider _time;
    private long _readMs;
    private long _readAt;

    public CoordinatorClock(TimeProvider time)
    {
        _time = time;
        SyncWithWallClock();
    }

    public long NowMs => _readMs + (long)_time.GetElapsedTime(_readAt).TotalMilliseconds;

    /// <inheritdoc cref="ClusterClock.ExpiryMs"/>
    public long ExpiryMs => ClusterClock.ExpiryMsOf(_time);

    /// <summary>True if most nodes agree on a distant time. The coordinator must start again, because its time cannot go back.</summary>
    public bool IsWrong => _time is ClusterClock { IsAgreed: true } && !ClusterClock.AreClose(NowMs, ExpiryMs);

    /// <summary>Takes the time from the wall clock again.</summary>
    public void SyncWithWallClock()
    {
        _readMs = _time.GetUtcNow().ToUnixTimeMilliseconds();
        _readAt = _time.GetTimestamp();
    }
}
