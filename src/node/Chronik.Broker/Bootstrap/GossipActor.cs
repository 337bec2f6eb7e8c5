using Akka.Actor;
using Akka.Cluster;

namespace Chronik.Broker.Bootstrap;

/// <summary>
/// /system/chronik-gossip: makes Akka.Cluster gossip quickly while its members change. It outlives the node's other actors, because the
/// node leaves the Akka cluster after their end.
/// </summary>
/// <remarks>
/// <code>
///   Akka.Cluster - member and reachability events -->| gossip |-- its own ticks --> Akka.Cluster
///   own timer ---- FastGossipTick ------------------>|        |
/// </code>
/// Joining and leaving take several rounds of gossip, and a node that stops waits for them. Akka.Cluster has only fixed intervals, and
/// short ones would be a third of an idle node's work. Its ticks are not public. If a version of Akka renames them, gossip stays slow.
/// </remarks>
internal sealed class GossipActor : ReceiveActor, IWithTimers
{
    private const string Name = "chronik-gossip";

    private const int RoundsAfterChange = 25;

    private static readonly TimeSpan Interval = TimeSpan.FromMilliseconds(200);

    private readonly Cluster _cluster = Cluster.Get(Context.System);
    private readonly ActorSelection _daemon = Context.ActorSelection("/system/cluster/core/daemon");
    private int _roundsLeft;

    public GossipActor()
    {
        Receive<ClusterEvent.IClusterDomainEvent>(_ =>
        {
            if (_roundsLeft == 0) Timers.StartPeriodicTimer(nameof(FastGossipTick), FastGossipTick.Instance, Interval);
            _roundsLeft = RoundsAfterChange;
        });
        Receive<FastGossipTick>(_ =>
        {
            foreach (object tick in Ticks) _daemon.Tell(tick);
            _roundsLeft--;
            if (_roundsLeft == 0) Timers.Cancel(nameof(FastGossipTick));
        });
    }

    public static IReadOnlyList<object> Ticks { get; } = [.. TickOf("GossipTick"), .. TickOf("LeaderActionsTick")];

    public ITimerScheduler Timers { get; set; } = null!;

    public static void Start(ActorSystem system) => ((ExtendedActorSystem)system).SystemActorOf(Props.Create<GossipActor>(), Name);

    protected override void PreStart() => _cluster.Subscribe(
        Self, ClusterEvent.InitialStateAsEvents, typeof(ClusterEvent.IMemberEvent), typeof(ClusterEvent.IReachabilityEvent));

    protected override void PostStop() => _cluster.Unsubscribe(Self);

    private static object[] TickOf(string name) =>
        typeof(Cluster).Assembly.GetType($"Akka.Cluster.InternalClusterAction+{name}") is { } type
            ? [Activator.CreateInstance(type, nonPublic: true)!]
            : [];

    private sealed class FastGossipTick
    {
        public static readonly FastGossipTick Instance = new();
    }
}
