using System.Collections.Immutable;
using Chronik.Model;

namespace Chronik.Broker.Transport;

/// <summary>
/// Decides for each round which pings go through a relay. An idle node then sends fewer than two frames per round, in a cluster of any
/// size. <see cref="Plan"/> belongs to the timer; everything else is thread-safe. Times are timestamps of this node's clock.
/// </summary>
/// <remarks>
/// A node's neighbours are the peers that answer its pings quickly. Idle nodes with the same neighbours take turns as the relay, ten rounds
/// each. A late ping changes the neighbours, so the next round is direct. Only a quick round trip makes the peer a neighbour again.
/// </remarks>
/// <param name="interval">The time between two rounds.</param>
internal sealed class PingRouter(NodeId self, TimeSpan interval, long timestampsPerSecond)
{
    private const int RoundsUntilIdle = 10;
    private const int RoundsPerTurn = 10;
    private const int FewestNodes = 4; // With three nodes, a relay saves less than its timer costs.

    private readonly List<int> _idle = [];
    private ImmutableArray<PingRoute> _routes = [];
    private volatile bool _hasWorked = true;
    private int _busyRounds;
    private long _neighbours;

    /// <summary>A hash of this node and its neighbours, which its pings carry; 0 while this node is busy.</summary>
    public long Neighbours => Volatile.Read(ref _neighbours);

    public PingRoute Add(NodeId peer)
    {
        PingRoute route = new(peer, (long)(interval.TotalSeconds * timestampsPerSecond), timestampsPerSecond);
        ImmutableInterlocked.Update(ref _routes, routes => routes.Add(route));
        return route;
    }

    public void Remove(PingRoute route) => ImmutableInterlocked.Update(ref _routes, routes => routes.Remove(route));

    /// <summary>Call for each Raft message that leaves. A busy node pings directly, so it soon notices a broken link.</summary>
    public void NoteWork()
    {
        if (!_hasWorked) _hasWorked = true; // Many threads call this, and a read keeps the cache line shared.
    }

    /// <summary>Begins a round, and sets <see cref="PingRoute.IsRelayed"/> of every route. Returns the relay, if there is one.</summary>
    /// <param name="wall">The wall clock. If the nodes' clocks differ, they use several relays, which only costs more frames.</param>
    public NodeId Plan(long now, DateTimeOffset wall)
    {
        _busyRounds = _hasWorked ? RoundsUntilIdle : Math.Max(0, _busyRounds - 1);
        _hasWorked = false;
        ImmutableArray<PingRoute> routes = _routes;
        long neighbours = _busyRounds > 0 ? 0 : NeighboursAmong(routes, now);
        Volatile.Write(ref _neighbours, neighbours);

        _idle.Clear();
        foreach (PingRoute route in routes)
        {
            route.IsRelayed = neighbours != 0 && route.Neighbours == neighbours;
            if (route.IsRelayed) _idle.Add(route.Peer.Value);
        }

        _idle.Add(self.Value);
        if (_idle.Count < FewestNodes)
        {
            foreach (PingRoute route in routes) route.IsRelayed = false;
            return NodeId.None;
        }

        _idle.Sort();
        long round = (wall + (interval / 2)).UtcTicks / interval.Ticks; // A round may begin a little early or late.
        return new NodeId(_idle[(int)(round / RoundsPerTurn % _idle.Count)]);
    }

    private static long HashOf(NodeId node)
    {
        const ulong Odd = 0x9E3779B97F4A7C15;
        ulong bits = ((ulong)node.Value + 1) * Odd;
        return (long)((bits ^ (bits >> 32)) * Odd);
    }

    private long NeighboursAmong(ImmutableArray<PingRoute> routes, long now)
    {
        long hash = HashOf(self);
        foreach (PingRoute route in routes)
        {
            if (route.IsNeighbour(now)) hash += HashOf(route.Peer);
        }

        return hash;
    }
}
