using System.Collections.Concurrent;
using System.Collections.Immutable;
using Akka.Actor;
using Chronik.Broker.Fitness;
using Chronik.Broker.Liveness;
using Chronik.Model;
using Chronik.Raft;
using Chronik.Replication;

namespace Chronik.Broker.Transport;

/// <summary>
/// Connects the Raft groups of this node with other nodes: one link per peer, with pings and leader announcements. Thread-safe.
/// </summary>
/// <remarks>
/// <code>
///   replicas - Send, Announce ----->|     |-- PeerFrame --------> /user/chronik/peers/control and .../bulk of each peer
///   bootstrap - Connect, Disconnect,| hub |
///               OnProcessEnded ---->|     |
///   /peers --- Receive ------------>|     |-- PeerMessage ------> the replica of the message's group
///   own timer ---------------------->     |-- PeerStatus -------> every replica that has a member on the peer
///                                         |-- LeaderGone -------> the replica whose group a peer leads no longer
/// </code>
/// A link has two lanes, each an ordered stream of frames: bulk for entries and chunks of snapshots, control for the rest. An association
/// is Akka.Remote's connection to a peer. A node is crowded while many groups are awake; messages then wait briefly to share frames.
/// The hub keeps nothing on disk. Messages may be lost at any time. A peer that is not heard is sent only pings.
/// </remarks>
internal sealed class PeerHub : INodes, IFailureDetectorEffects, IDisposable
{
    private readonly ConcurrentDictionary<NodeId, PeerLink> _links = new();
    private readonly HostedGroups _hosted = new();
    private readonly FrameReceiver _receiver;
    private readonly ConcurrentDictionary<NodeId, bool> _stopping = new();
    private readonly ConcurrentDictionary<NodeId, bool> _ended = new();
    private readonly TimeProvider _time;
    private readonly ITimer _timer;
    private readonly Lock _timerLock = new();
    private bool _timerRuns; // Only while there are peers, so that a single node is not woken ten times a second.
    private ulong _cluster;
    private long _followed = KafkaOffset.Unknown.Value;

    /// <param name="directory">The id of this node's data directory.</param>
    /// <param name="buffers">For the frames of the bulk lane, in both directions.</param>
    public PeerHub(NodeId self, Guid directory, TimeProvider time, BufferPool buffers, PeerOptions options)
    {
        Self = self;
        Directory = directory;
        Options = options;
        _time = time;
        _receiver = new FrameReceiver(this, _hosted);
        Buffers = buffers;
        Detector = new FailureDetector(options.Liveness, time.TimestampFrequency, this);
        Meters = new PeerMeters(options.Meters, () => _links.Values.Count(link => link.IsAlive));
        _timer = options.HasPingThread
            ? new PingTimer(OnTimer)
            : time.CreateTimer(_ => OnTimer(), null, Timeout.InfiniteTimeSpan, Timeout.InfiniteTimeSpan);
    }

    /// <summary>Raised on any thread when a peer is heard (true) or lost (false). Handlers must not block.</summary>
    public event Action<NodeId, bool>? LivenessChanged;

    /// <summary>Raised on the pings' thread before each round of pings. Handlers must not block.</summary>
    public event Action? RoundBegins;

    public NodeId Self { get; }

    /// <summary>Pings send this node's report, and bring those of the peers.</summary>
    public FitnessTable Fitness { get; } = new();

    /// <summary>True while the hub has a link to another node, alive or not. Only then are there rounds of pings.</summary>
    public bool HasPeers => !_links.IsEmpty;

    public Guid Directory { get; }

    /// <summary>The first metadata record that this node has not applied yet. Every ping tells the other nodes.</summary>
    public KafkaOffset Followed
    {
        get => new(Volatile.Read(ref _followed));
        set => Volatile.Write(ref _followed, value.Value);
    }

    public LeaderTable Leaders { get; } = new();

    /// <summary>The partitions that this node leads.</summary>
    public Announcements Announcements { get; } = new();

    public TimeProvider Time => _time;

    /// <summary>Null if the node does not compare its clock with those of its peers.</summary>
    public ClusterClock? Clock => _time as ClusterClock;

    public PeerOptions Options { get; }

    public BufferPool Buffers { get; }

    public PeerMeters Meters { get; }

    public FailureDetector Detector { get; }

    /// <summary>A timestamp of this node's clock; it means nothing to other nodes.</summary>
    public long Now => _time.GetTimestamp();

    /// <summary>The hash of the cluster's id.</summary>
    public ulong Cluster => Volatile.Read(ref _cluster);

    /// <summary>Sets this node's cluster. Frames of other clusters are dropped.</summary>
    public void SetClusterId(string clusterId) => Volatile.Write(ref _cluster, FrameFormat.HashOf(clusterId));

    /// <summary>
    /// Sends frames for a node to these actors, and accepts frames from its data directory. A second call for the same directory means a
    /// new association: frames that were on their way are lost.
    /// </summary>
    /// <param name="node">The node.</param>
    /// <param name="directory">The id of its data directory.</param>
    /// <param name="control">Receives the control lane.</param>
    /// <param name="bulk">Receives the bulk lane.</param>
    /// <param name="sendBare">Sends a ping's frame past Akka.Remote, or returns false (<see cref="BareFrames"/>).</param>
    public void Connect(NodeId node, Guid directory, ICanTell control, ICanTell bulk, Func<byte[], bool>? sendBare = null)
    {
        Invariant.Require(node != Self);
        _stopping.TryRemove(node, out _); // This may be a new process; a process that stops says so again.
        if (_links.TryGetValue(node, out PeerLink? known) && known.Directory == directory)
        {
            known.SendBare = sendBare;
            known.Redirect(control, bulk);
            known.Ping();
            return;
        }

        Disconnect(node);
        // A random number differs from those of earlier contacts and processes. The upper half is left free for counting up.
        long firstContactNumber = Random.Shared.NextInt64(1, long.MaxValue / 2);
        PeerContact contact = Detector.Add(node, firstContactNumber, Now);
        PeerLink link = new(this, contact, directory, control, bulk) { SendBare = sendBare };
        _links[node] = link;
        StartOrStopTimer();
        link.Ping();
    }

    /// <summary>Removes a node that left or lost its association. The replicas that share groups with it are told at once.</summary>
    public void Disconnect(NodeId node)
    {
        if (!_links.TryRemove(node, out PeerLink? link)) return;
        link.Close();
        StartOrStopTimer();
        Detector.Remove(link.Contact, Now);
    }

    /// <summary>Call when the process of a lost node has certainly ended. The replicas that share groups with it are told.</summary>
    public void OnProcessEnded(NodeId node)
    {
        if (IsAlive(node)) return;
        _ended[node] = true;
        _hosted.Tell(new PeerStatus(node, IsLost: true) { HasEnded = true });
    }

    /// <summary>True if a lost node's process has ended. A node that is only silent may still serve clients.</summary>
    public bool HasEnded(NodeId node) => _ended.ContainsKey(node);

    /// <inheritdoc/>
    public bool IsFit(NodeId node) => IsAlive(node) && Fitness.Of(node).IsFit;

    public bool HasFitPeer => _links.Keys.Any(IsFit);

    /// <summary>True if a node that is alive has applied more of the metadata than this one.</summary>
    public bool HasPeerAhead => _links.Values.Any(link => link.IsAlive && link.Followed > Followed);

    /// <summary>Replaces the list's content with the reports of the other nodes that are alive.</summary>
    public void ListReportsOfPeers(List<FitnessReport> reports)
    {
        reports.Clear();
        foreach ((NodeId node, PeerLink link) in _links)
            if (link.IsAlive) reports.Add(Fitness.Of(node));
    }

    /// <summary>True when both nodes hear each other, and for this node itself.</summary>
    public bool IsAlive(NodeId node) => node == Self || Detector.IsAlive(node);

    /// <summary>True if the node is alive, not stalled, and has not been silent for longer than in its recent pauses.</summary>
    public bool Answers(NodeId node) => Detector.IsResponsive(node, Now);

    /// <summary>When the contact with a node was lost, as a timestamp of <see cref="Now"/>; null while the nodes hear each other.</summary>
    public long? LostSince(NodeId node) => node == Self ? null : Detector.LostSince(node, Now);

    /// <inheritdoc/>
    public long? StalledSince(NodeId node)
    {
        if (node != Self) return Detector.StalledSince(node);
        return Fitness.Of(Self).IsStalled ? Now : null;
    }

    /// <summary>How far a node has applied the metadata, by its latest ping.</summary>
    public KafkaOffset FollowedBy(NodeId node) => node == Self ? Followed : LinkTo(node)?.Followed ?? KafkaOffset.Unknown;

    /// <summary>True when a node has announced that it stops, and the contact was not lost since.</summary>
    public bool IsStopping(NodeId node) => _stopping.ContainsKey(node);

    /// <summary>Records that a node has announced that it stops.</summary>
    public void OnNodeStopping(NodeId node)
    {
        if (IsAlive(node)) _stopping[node] = true;
    }

    /// <inheritdoc/>
    public long ConfirmedAt(NodeId node, long since) => Detector.ConfirmedAt(node, since);

    /// <summary>A node's election timeout as a multiple of this node's, rounded up.</summary>
    public int TimeoutRatio(NodeId node) => Options.Timeouts?.RatioOf(node) ?? 1;

    public TimeSpan Since(long timestamp) => _time.GetElapsedTime(timestamp);

    /// <summary>
    /// Adds a replica of this node. It receives its group's messages, and learns which of the members are lost and found.
    /// </summary>
    public void Register(PartitionId partitionId, IActorRef replica, ImmutableArray<NodeId> members) =>
        _hosted.Set(partitionId, replica, members);

    public void Unregister(PartitionId partitionId)
    {
        _hosted.Remove(partitionId);
        Renounce(partitionId);
    }

    /// <summary>
    /// Sends a message to a member on another node; its entries must be loaded. Payloads are retained until the message is sent. False when
    /// it was dropped; true does not promise that it arrives.
    /// </summary>
    public bool Send(NodeId to, PartitionId partitionId, in RaftMessage message)
    {
        Invariant.Require(message.LoadCount == 0);
        if (!_links.TryGetValue(to, out PeerLink? link)) return false;
        bool isBulk = message.Entries is { Count: > 0 };
        Urgency urgency = UrgencyOf(message, Options.IsCrowded() && partitionId != PartitionId.Metadata);
        return link.Send(isBulk ? PeerLane.Bulk : PeerLane.Control, new Outgoing(partitionId, message, null), urgency);
    }

    /// <summary>Sends a step of a snapshot transfer. False when it was dropped.</summary>
    public bool Send(NodeId to, PeerLane lane, IPeerRecord record) =>
        _links.TryGetValue(to, out PeerLink? link) && link.Send(lane, new Outgoing(default, default, record));

    /// <summary>Tells every peer that this node leads a partition. Each node's <see cref="LeaderTable"/> leads clients here.</summary>
    public void Announce(PartitionId partitionId, LeaderEpoch epoch, ImmutableArray<NodeId> isr)
    {
        LeaderLocation location = new(Self, epoch, isr);
        Leaders.Set(partitionId, location);
        Announcements.Set(partitionId, location);
        bool mayWait = Options.IsCrowded() && partitionId != PartitionId.Metadata;
        foreach ((_, PeerLink link) in _links)
        {
            if (mayWait) _ = link.AnnounceLaterAsync();
            else link.Announce();
        }
    }

    /// <summary>Tells every peer that this node leads a partition no longer.</summary>
    public void Renounce(PartitionId partitionId)
    {
        Leaders.Remove(partitionId, Self);
        if (!Announcements.Set(partitionId, null)) return;
        if (_links.IsEmpty) Announcements.OnHeardByAll(byAll: long.MaxValue); // No peer is left that must hear a change.
        foreach (PeerLink link in _links.Values) link.Announce();
    }

    /// <summary>Takes a frame from any sender. Never throws because of its content.</summary>
    public void Receive(PeerFrame frame)
    {
        using ReceivedFrame received = new(frame.Bytes, Buffers);
        _receiver.Receive(received);
    }

    /// <summary>The same for a frame in a pooled buffer, which this releases.</summary>
    public void Receive(PooledBuffer frame)
    {
        using ReceivedFrame received = new(frame);
        _receiver.Receive(received);
    }

    public PeerLink? LinkTo(NodeId node) => _links.GetValueOrDefault(node);

    public void Dispose()
    {
        _timer.Dispose();
        foreach ((_, PeerLink link) in _links) link.Close();
        Meters.Dispose();
    }

    void IFailureDetectorEffects.Ping(NodeId peer) => LinkTo(peer)?.Ping();

    void IFailureDetectorEffects.PeerBack(NodeId peer)
    {
        _ended.TryRemove(peer, out _);
        ReportLiveness(peer, isLost: false);
    }

    void IFailureDetectorEffects.PeerStalled(NodeId peer, bool isStalled) => _hosted.Tell(new PeerStatus(peer, IsLost: isStalled));

    void IFailureDetectorEffects.DoubtLeaders(NodeId peer)
    {
        foreach (PartitionId led in Leaders.LedBy(peer)) _hosted.Find(led)?.Tell(new LeaderGone(peer), ActorRefs.NoSender);
    }

    void IFailureDetectorEffects.PeerLost(NodeId peer)
    {
        Meters.Lost();
        Clock?.OnPeerLost(peer);
        _stopping.TryRemove(peer, out _);
        Fitness.Forget(peer);
        Leaders.RemoveAll(peer);
        LinkTo(peer)?.ForgetLeaders(); // Last: announcements that arrive after this are valid.
        ReportLiveness(peer, isLost: true);
    }

    private static Urgency UrgencyOf(in RaftMessage message, bool isCrowded)
    {
        bool carriesData = message.Entries is { Count: > 1 } or [{ Kind: not EntryKind.NoOp }];
        if (carriesData) return Urgency.Now;
        if (!isCrowded) return message.Kind is MessageKind.Heartbeat or MessageKind.HeartbeatReply ? Urgency.Soon : Urgency.Now;
        bool isAwaitedByClients = message.Kind is MessageKind.AppendReply or MessageKind.ReadIndex or MessageKind.ReadIndexReply;
        return isAwaitedByClients ? Urgency.Soon : Urgency.Later;
    }

    private void StartOrStopTimer()
    {
        lock (_timerLock)
        {
            bool run = !_links.IsEmpty;
            if (run == _timerRuns) return;
            _timerRuns = run;
            TimeSpan interval = run ? Options.Liveness.PingInterval : Timeout.InfiniteTimeSpan;
            _timer.Change(interval, interval);
        }

        if (_links.IsEmpty) Announcements.OnHeardByAll(byAll: long.MaxValue); // No peer is left that must hear a change.
    }

    /// <summary>Pings all peers on one thread; otherwise each ping would wake its own thread.</summary>
    private void OnTimer() => SameThreadExecutor.Run(this, static hub => hub.Round());

    private void Round()
    {
        RoundBegins?.Invoke();
        Detector.RunPingRound(Now);
        long heardByAll = long.MaxValue;
        foreach ((_, PeerLink link) in _links)
        {
            link.RevokeLostFrames();
            heardByAll = Math.Min(heardByAll, link.HeardByPeer);
        }

        Announcements.OnHeardByAll(heardByAll);
    }

    private void ReportLiveness(NodeId node, bool isLost)
    {
        _hosted.Tell(new PeerStatus(node, isLost));
        LivenessChanged?.Invoke(node, !isLost);
    }
}
