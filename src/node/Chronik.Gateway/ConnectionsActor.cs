using Akka.Actor;
using Chronik.Gateway.Diagnostics;
using Chronik.Gateway.Handlers;
using Chronik.Gateway.Network;

namespace Chronik.Gateway;

/// <summary>
/// Parent of all connection actors, <c>/user/chronik/connections</c>. Creates one for each connection. Closes connections that are idle for
/// too long, those that hold memory that other connections need, and those that wait for a stalled node.
/// </summary>
internal sealed class ConnectionsActor : UntypedActor, IWithTimers
{
    private const double LongestSweepSeconds = 15;

    private static readonly TimeSpan ShortageCheckInterval = TimeSpan.FromMilliseconds(500);

    // Thousands of leaders change within a second or two. Their clients should not lose a connection for each.
    private static readonly TimeSpan StrandedDelay = TimeSpan.FromMilliseconds(200);

    private readonly IActorRef _self = Context.Self;
    private readonly GatewayServices _services;
    private readonly Dictionary<IActorRef, KafkaConnection> _open = [];

    /// <summary>Use <see cref="Props"/> instead.</summary>
    public ConnectionsActor(GatewayServices services) => _services = services;

    public ITimerScheduler Timers { get; set; } = null!;

    public static Props Props(GatewayServices services) => Akka.Actor.Props.Create(typeof(ConnectionsActor), services);

    protected override void PreStart()
    {
        double timeout = Math.Min(_services.Limits.MaxIdle.TotalSeconds, _services.Limits.RequestMemoryPatience.TotalSeconds);

        // Checks at least twice within the shorter of the two timeouts.
        Timers.StartPeriodicTimer(Sweep.Instance, Sweep.Instance, TimeSpan.FromSeconds(Math.Min(LongestSweepSeconds, timeout / 2)));
        Timers.StartPeriodicTimer(CheckShortage.Instance, CheckShortage.Instance, ShortageCheckInterval);
        _services.Node.StrandedRequests?.Found += OnStrandedRequests;
    }

    protected override void PostStop() => _services.Node.StrandedRequests?.Found -= OnStrandedRequests;

    protected override SupervisorStrategy SupervisorStrategy() => new OneForOneStrategy(_ => Directive.Stop);

    protected override void OnReceive(object message)
    {
        switch (message)
        {
            case Accepted(KafkaConnection connection, ApiTable apis):
                Props props = Akka.Actor.Props.Create(typeof(ConnectionActor), connection, apis);
                IActorRef actor = Context.ActorOf(props, connection.Id.ToString());
                _open.Add(Context.Watch(actor), connection);
                break;
            case Terminated ended:
                _open.Remove(ended.ActorRef);
                break;
            case Sweep:
                CloseIdleAndSlow();
                break;
            case CheckShortage:
                if (!_services.AnswerMemory.HasWaiters) break;
                foreach (KafkaConnection open in _open.Values.Where(open => !open.Gate.IsEmpty)) open.Post(AnswerMemoryIsShort.Instance);
                break;
            case RequestsStranded:
                if (!Timers.IsTimerActive(CloseWaiting.Instance))
                    Timers.StartSingleTimer(CloseWaiting.Instance, CloseWaiting.Instance, StrandedDelay);
                break;
            case CloseWaiting:
                foreach (KafkaConnection open in _open.Values) open.CloseIfWaiting();
                break;
            default:
                Unhandled(message);
                break;
        }
    }

    private void OnStrandedRequests() => _self.Tell(RequestsStranded.Instance, ActorRefs.NoSender);

    private void CloseIdleAndSlow()
    {
        GatewayLimits limits = _services.Limits;
        bool isMemoryShort = _services.RequestMemory.HasWaiters;
        foreach (KafkaConnection open in _open.Values)
        {
            if (open.IdleTime > limits.MaxIdle) open.CloseIdle();

            // RequestReadTime is how long the current request has been coming in while it holds memory.
            if (!isMemoryShort || open.RequestReadTime <= limits.RequestMemoryPatience) continue;
            Log.TooSlow(
                _services.Log, open.Remote, limits.RequestMemoryPatience, GatewayLimits.MaxRequestMemoryKey, _services.RequestMemory.Limit);
            open.Abort("the request arrived too slowly while memory was short");
        }
    }

    /// <summary>A new connection needs its actor.</summary>
    internal sealed record Accepted(KafkaConnection Connection, ApiTable Apis);

    private sealed class RequestsStranded
    {
        public static readonly RequestsStranded Instance = new();
    }

    private sealed class CloseWaiting
    {
        public static readonly CloseWaiting Instance = new();
    }

    private sealed class CheckShortage
    {
        public static readonly CheckShortage Instance = new();
    }

    private sealed class Sweep
    {
        public static readonly Sweep Instance = new();
    }
}
