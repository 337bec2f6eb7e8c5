namespace Chronik.Broker.Liveness;

/// <summary>
/// To a replica, from the ticker. Each replica has one instance, which is sent again only after the replica has taken it.
/// </summary>
internal sealed class Tick
{
    private int _isUnderWay;

    /// <summary>Returns true when the replica has taken the last tick, and marks the next one as sent.</summary>
    public bool TrySend() => Interlocked.Exchange(ref _isUnderWay, 1) == 0;

    public void Taken() => Volatile.Write(ref _isUnderWay, 0);
}
