using Chronik.Model;

namespace Chronik.Broker.Transport;

/// <summary>
/// Tracks whether a peer answers so quickly that its pings can take a detour (<see cref="PingRouter"/>). Thread-safe: a race between two
/// pings can only change the route of one round. Times are timestamps of this node's clock.
/// </summary>
/// <param name="interval">The time between two rounds.</param>
internal sealed class PingRoute(NodeId peer, long interval, long timestampsPerSecond)
{
    // Two such hops and the relay's wait take less than half a round.
    private readonly long _quickRoundTrip = interval / 5;

    // A ping is confirmed in the next round, so the newest confirmed one is at most two rounds old. A lease lasts 3.75 rounds, which leaves
    // time for a direct round after the relay has failed.
    private readonly long _oldestEcho = interval * 5 / 2;

    private volatile bool _isNear;
    private long _echo;
    private long _neighbours;

    public NodeId Peer => peer;

    /// <summary>True if this round's ping goes through the relay.</summary>
    public bool IsRelayed { get; set; }

    /// <summary>The peer's <see cref="PingRouter.Neighbours"/>, by its latest ping.</summary>
    public long Neighbours => Volatile.Read(ref _neighbours);

    public bool IsNeighbour(long now) => _isNear && now - Volatile.Read(ref _echo) <= _oldestEcho;

    /// <summary>
    /// Call when a ping arrives. True if the peer has just stopped using the relay: then ping the peer at once, directly. The relay may
    /// have failed only for one of the two nodes, and the next round would be too late for the peer's leases.
    /// </summary>
    public bool Take(Ping ping, long now)
    {
        _isNear = ping.Held is { } held && ping.Echo != 0 && ping.Echo <= now
            && (IsNeighbour(now) || now - ping.Echo - (long)(held.TotalSeconds * timestampsPerSecond) <= _quickRoundTrip);
        Volatile.Write(ref _echo, ping.Echo);
        if (Interlocked.Exchange(ref _neighbours, ping.Neighbours) == ping.Neighbours || !IsRelayed) return false;
        IsRelayed = false; // One answer per round: a node that leaves out its rounds must fall silent.
        return true;
    }
}
