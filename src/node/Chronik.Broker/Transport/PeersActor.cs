using Akka.Actor;
using Akka.Event;
using Chronik.Model;

namespace Chronik.Broker.Transport;

/// <summary>
/// /user/chronik/peers: receives the frames of other nodes, with an actor for each lane, so that the lanes do not wait for each other.
/// </summary>
/// <remarks>
/// <code>
///   another node's hub -- PeerFrame --> peers/control --|
///   another node's hub -- LentFrame --> peers/bulk -----|-- Receive --> hub
///   hub -- PeerStatus ----------------> peers, which logs it
/// </code>
/// </remarks>
internal sealed class PeersActor : ReceiveActor, IWithTimers
{
    public const string Name = "peers";
    public const string ControlName = "control";
    public const string BulkName = "bulk";

    private static readonly TimeSpan LostAfter = TimeSpan.FromSeconds(1);

    private readonly PeerHub _hub;
    private readonly ILoggingAdapter _logger = Context.GetLogger();
    private readonly BareFrames _bare = BareFrames.Of(Context.System);
    private readonly IActorRef _self;
    private readonly HashSet<NodeId> _lost = []; // Lost nodes that were logged.

    public PeersActor(PeerHub hub)
    {
        _hub = hub;
        _self = Self;
        Receive<PeerStatus>(OnPeerStatus);
        Receive<NodeId>(LogLost);
        Context.ActorOf(Props.Create(() => new Inbox(hub)).WithDispatcher("chronik.control-dispatcher"), ControlName);
        Context.ActorOf(Props.Create(() => new Inbox(hub)), BulkName);
    }

    public ITimerScheduler Timers { get; set; } = null!;

    protected override void PreStart()
    {
        _hub.LivenessChanged += OnLivenessChanged;
        _bare.Receiver = _hub.Receive;
        FrameBuffers.Of(Context.System).Pool = _hub.Buffers;
    }

    protected override void PostStop()
    {
        _hub.LivenessChanged -= OnLivenessChanged;
        _bare.Receiver = null;
    }

    private void OnLivenessChanged(NodeId node, bool isAlive) => _self.Tell(new PeerStatus(node, !isAlive), ActorRefs.NoSender);

    /// <summary>Logs a lost node only after 1 s, because a connection may be replaced.</summary>
    private void OnPeerStatus(PeerStatus peer)
    {
        if (peer.IsLost) Timers.StartSingleTimer(peer.Node, peer.Node, LostAfter);
        else if (_lost.Remove(peer.Node)) _logger.Info("node {0} is back", peer.Node);
    }

    private void LogLost(NodeId node)
    {
        if (!_hub.IsAlive(node) && _lost.Add(node)) _logger.Warning("node {0} is out of reach", node);
    }

    private sealed class Inbox : ReceiveActor
    {
        private readonly ILoggingAdapter _logger = Context.GetLogger();
        private byte _loggedVersion; // The newest version that was logged, so that each is logged once.

        public Inbox(PeerHub hub)
        {
            Receive<PeerFrame>(frame =>
            {
                if (frame.Bytes.Length == 0) return; // The sender has revoked the frame.
                LogNewerVersion(frame.Bytes);
                hub.Receive(frame);
            });
            Receive<FrameTicket>(ticket =>
            {
                if (SideFrames.Collect(ticket) is not { } frame) return;
                LogNewerVersion(frame.Span);
                hub.Receive(frame);
            });
        }

        private void LogNewerVersion(ReadOnlySpan<byte> frame)
        {
            if (FrameFormat.NewerVersion(frame) is not { } version || version <= _loggedVersion) return;
            _loggedVersion = version;
            _logger.Warning(
                "another node sent a frame of version {0}; this node supports versions up to {1}, and drops it",
                version, FrameFormat.Version);
        }
    }
}
