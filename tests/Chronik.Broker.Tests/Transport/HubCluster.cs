using Akka.Actor;
using Chronik.Broker.Transport;
using Chronik.Model;
using Microsoft.Extensions.Time.Testing;

namespace Chronik.Broker.Tests.Transport;

/// <summary>The hubs of many nodes on one thread, in steps of a millisecond. A test can cut and delay each link.</summary>
internal sealed class HubCluster : IDisposable
{
    private const int LeaseMs = 375;

    private readonly FakeTimeProvider _time = new();
    private readonly PriorityQueue<(int From, int To, byte[] Frame), (long DueMs, long Order)> _underWay = new();
    private long _nowMs;
    private long _order;

    /// <param name="skewMs">How far a node's wall clock and its rounds are off.</param>
    public HubCluster(int nodes, Func<int, int>? skewMs = null, Func<int, int, int>? delayMs = null)
    {
        skewMs ??= _ => 0;
        DelayMs = delayMs ?? ((_, _) => 1);
        Sent = new int[nodes];
        BufferPool buffers = new();
        Hubs = [.. Enumerable.Range(0, nodes).Select(id =>
            new PeerHub(new NodeId(id), Guid.NewGuid(), new NodeTime(this, id, skewMs(id)), buffers, new PeerOptions()))];
        foreach (PeerHub hub in Hubs)
        {
            hub.SetClusterId("test");
            hub.LivenessChanged += (peer, isAlive) => Losses.AddRange(isAlive ? [] : [(hub.Self.Value, peer.Value)]);
        }

        for (int ms = 0; ms < 100; ms++)
        {
            foreach ((int from, int to) in Pairs.Where(pair => (ms + skewMs(pair.From)) % 100 == 0))
            {
                Link link = new(this, from, to);
                Hubs[from].Connect(new NodeId(to), Hubs[to].Directory, link, link);
            }

            Run(1);
        }

        Run(2_900);
    }

    public PeerHub[] Hubs { get; }

    public Func<int, int, int> DelayMs { get; set; }

    public Func<int, int, bool> IsCut { get; set; } = (_, _) => false;

    /// <summary>Sees each frame that arrives, and may replace it.</summary>
    public Func<int, int, byte[], byte[]> OnTheWay { get; set; } = (_, _, frame) => frame;

    public List<(int Node, int Peer)> Losses { get; } = [];

    public IEnumerable<(int From, int To)> Pairs =>
        from one in Enumerable.Range(0, Hubs.Length) from other in Enumerable.Range(0, Hubs.Length) where one != other select (one, other);

    private int[] Sent { get; }

    /// <summary>Fails if a lease that relies on one of the pairs would end meanwhile.</summary>
    public void RunWithLeases(int ms, Func<int, int, bool>? among = null)
    {
        List<(int From, int To)> pairs = [.. Pairs.Where(pair => among?.Invoke(pair.From, pair.To) != false)];
        for (int i = 0; i < ms; i++)
        {
            Run(1);
            foreach ((int from, int to) in pairs)
            {
                TimeSpan age = Hubs[from].Since(Hubs[from].ConfirmedAt(new NodeId(to), long.MaxValue));
                if (age.TotalMilliseconds >= LeaseMs) throw new InvalidOperationException($"after {i} ms, {to} gives {from} no lease");
            }
        }
    }

    /// <summary>The frames that each node sends per round, over whole seconds.</summary>
    public double[] FramesPerRound(int seconds)
    {
        Array.Clear(Sent);
        Run(seconds * 1_000);
        return [.. Sent.Select(frames => frames / (seconds * 10.0))];
    }

    public void Run(int ms)
    {
        for (int i = 0; i < ms; i++)
        {
            while (_underWay.TryPeek(out (int From, int To, byte[] Frame) next, out (long DueMs, long) at) && at.DueMs <= _nowMs)
            {
                _underWay.Dequeue();
                if (!IsCut(next.From, next.To)) Hubs[next.To].Receive(new PeerFrame(OnTheWay(next.From, next.To, next.Frame)));
            }

            _nowMs++;
            _time.Advance(TimeSpan.FromMilliseconds(1));
        }
    }

    public void Dispose()
    {
        foreach (PeerHub hub in Hubs) hub.Dispose();
    }

    private sealed class Link(HubCluster cluster, int from, int to) : ICanTell
    {
        public void Tell(object message, IActorRef sender)
        {
            cluster.Sent[from]++;
            long dueMs = cluster._nowMs + cluster.DelayMs(from, to);
            cluster._underWay.Enqueue((from, to, Frames.BytesOf(message)), (dueMs, cluster._order++));
        }
    }

    /// <summary>Each node's timestamps begin elsewhere.</summary>
    private sealed class NodeTime(HubCluster cluster, int node, int skewMs) : TimeProvider
    {
        public override long TimestampFrequency => TimeSpan.TicksPerSecond;

        public override long GetTimestamp() => cluster._time.GetTimestamp() + (node * TimeSpan.TicksPerHour);

        public override DateTimeOffset GetUtcNow() => DateTimeOffset.UnixEpoch.AddMilliseconds(cluster._nowMs + skewMs);

        public override ITimer CreateTimer(TimerCallback callback, object? state, TimeSpan dueTime, TimeSpan period) =>
            cluster._time.CreateTimer(callback, state, dueTime, period);
    }
}
