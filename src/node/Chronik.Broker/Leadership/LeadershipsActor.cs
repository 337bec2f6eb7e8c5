using Akka.Actor;
using Akka.Event;
using Chronik.Broker.Fitness;
using Chronik.Broker.Partitions;
using Chronik.Broker.Transport;
using Chronik.Metadata;
using Chronik.Model;

namespace Chronik.Broker.Leadership;

/// <summary>
/// /user/chronik/leaderships: transfers this node's leaderships when the node stops, on request, when a preferred leader is back, and
/// while the node is unfit.
/// </summary>
/// <remarks>
/// <code>
///   the host ---------- TransferAll -------->|             |-- TransferLeadership --> replicas
///   the gateway, rpc -- TransferLeaders ---->| leaderships |-- NodeStopping --------> rpc of every other node
///   replicas ---------- TransferAnswer ----->|             |-- TransferReport, LeadersTransferred --> the asker
///   hub --------------- PeerSeen ----------->|
///   fitness ----------- Check -------------->|
///   own timers -------- Check, Poll -------->|
/// </code>
/// A transfer ends when the new leader is known here, so that this node can send clients to it. Nothing is kept on disk.
/// </remarks>
internal sealed class LeadershipsActor : ReceiveActor, IWithTimers
{
    public const string Name = "leaderships";

    private readonly LeadershipsSetup _setup;
    private readonly NodeContext _node;
    private readonly IActorRef _self = Context.Self;
    private readonly LeaderTransfers _transfers;
    private readonly ShutdownTransfer _shutdown;
    private readonly PreferredLeaders _preferred;
    private readonly UnfitTransfer _unfit;
    private readonly List<PendingRequest> _pendingRequests = [];

    public LeadershipsActor(LeadershipsSetup setup)
    {
        _setup = setup;
        _node = setup.Node;
        _transfers = new LeaderTransfers(setup, _self);
        _shutdown = new ShutdownTransfer(setup, _transfers);
        _preferred = new PreferredLeaders(setup, _transfers, Context.GetLogger());
        _unfit = new UnfitTransfer(setup, _transfers, Context.GetLogger());
        Receive<TransferAll>(Begin);
        Receive<TransferLeaders>(Begin);
        Receive<TransferAnswer>(_transfers.OnTransferAnswer);
        Receive<PeerSeen>(seen => _preferred.OnLivenessChanged(seen.Node, seen.IsAlive));
        Receive<Check>(_ => RunChecks());
        Receive<Poll>(_ => Continue());
    }

    public ITimerScheduler Timers { get; set; } = null!;

    protected override void PreStart()
    {
        _node.Peers.LivenessChanged += OnLivenessChanged;
        _node.Fitness.Changed += OnFitnessChanged;
        Timers.StartPeriodicTimer(nameof(Check), Check.Instance, _setup.CheckInterval);
    }

    protected override void PostStop()
    {
        _node.Peers.LivenessChanged -= OnLivenessChanged;
        _node.Fitness.Changed -= OnFitnessChanged;
        foreach (PendingRequest pending in _pendingRequests) pending.Expire();
    }

    private void OnLivenessChanged(NodeId node, bool isAlive) => _self.Tell(new PeerSeen(node, isAlive), ActorRefs.NoSender);

    private void OnFitnessChanged(NodeId node, FitnessReport report) => _self.Tell(Check.Instance, ActorRefs.NoSender);

    private void RunChecks()
    {
        if (_shutdown.HasBegun) return;
        bool stepsAside = _unfit.TryQueueTransfers();
        bool returnsToPreferred = _preferred.TryQueueTransfers();
        if (!stepsAside && !returnsToPreferred) return;
        Timers.StartPeriodicTimer(nameof(Poll), Poll.Instance, _setup.PollInterval);
        Continue();
    }

    private void Begin(TransferAll request)
    {
        if (!_shutdown.HasBegun) Timers.StartPeriodicTimer(nameof(Poll), Poll.Instance, _setup.PollInterval);
        _preferred.Stop();
        _unfit.Stop();
        _shutdown.Begin(request, Sender);
        Continue();
    }

    private void Begin(TransferLeaders request)
    {
        PendingRequest pending = new(request, Sender, _node.Time.GetTimestamp());
        _pendingRequests.Add(pending);
        for (int i = 0; i < request.Moves.Count; i++)
        {
            int item = i;
            LeaderMove transfer = request.Moves[i];
            PartitionId partitionId = new(transfer.Topic, transfer.Partition);
            pending.Waiting.Enqueue(
                new PendingTransfer(
                    partitionId, transfer.To, (error, message) => pending.Results[item] ??= new ItemResult(error, message)));
        }

        Continue();
        if (!IsIdle) Timers.StartPeriodicTimer(nameof(Poll), Poll.Instance, _setup.PollInterval);
    }

    private bool IsIdle => _transfers.Count == 0 && _pendingRequests.Count == 0 && !_shutdown.IsInProgress;

    /// <summary>Ends finished transfers, and starts waiting ones.</summary>
    private void Continue()
    {
        _transfers.EndFinishedTransfers();
        for (int i = _pendingRequests.Count - 1; i >= 0; i--)
        {
            PendingRequest pending = _pendingRequests[i];
            // Look at each waiting transfer once. If its partition is already being transferred, it returns to the queue.
            for (int left = pending.Waiting.Count; left > 0 && _transfers.Count < _setup.AtOnce; left--)
            {
                PendingTransfer transfer = pending.Waiting.Dequeue();
                if (_transfers.Contains(transfer.Group)) pending.Waiting.Enqueue(transfer);
                else _transfers.Begin(transfer);
            }

            if (_node.Time.GetElapsedTime(pending.BeganAt) >= pending.Request.Timeout) pending.Expire();
            if (!pending.IsDone) continue;
            pending.Asker.Tell(new LeadersTransferred([.. pending.Results!]), _self);
            _pendingRequests.RemoveAt(i);
        }

        _shutdown.Continue();
        _preferred.StartNextTransfers();
        _unfit.StartNextTransfers();
        if (IsIdle) Timers.Cancel(nameof(Poll));
    }

    private sealed class PendingRequest(TransferLeaders request, IActorRef asker, long beganAt)
    {
        public TransferLeaders Request => request;

        public IActorRef Asker => asker;

        public long BeganAt => beganAt;

        public Queue<PendingTransfer> Waiting { get; } = [];

        public ItemResult?[] Results { get; } = new ItemResult?[request.Moves.Count];

        public bool IsDone => Array.TrueForAll(Results, result => result is not null);

        /// <summary>Answers the unfinished transfers with a timeout. They may still succeed later.</summary>
        public void Expire()
        {
            Waiting.Clear();
            ItemResult late = new(KafkaError.RequestTimedOut, "the transfer did not finish in time");
            for (int i = 0; i < Results.Length; i++) Results[i] ??= late;
        }
    }

    private sealed record PeerSeen(NodeId Node, bool IsAlive);

    private sealed class Check
    {
        public static readonly Check Instance = new();
    }

    private sealed class Poll
    {
        public static readonly Poll Instance = new();
    }
}

internal sealed record LeadershipsSetup(
    NodeContext Node, LocalPartitions Partitions, PartitionLocator Locator, PublishedMetadata Published, PeerRegistry Others)
{
    public NodeRpcClient Rpc { get; } = new(Node.Peers, Others);

    /// <summary>A blocked replica still shows itself as the leader after another one has replaced it.</summary>
    public bool IsLedByAnother(PartitionId id) => Locator.LeaderOf(id) is { IsSome: true } leader && leader != Node.Self;

    /// <summary>
    /// Transfers at the same time. More of them would take longer each, and a partition has no leader during its transfer.
    /// </summary>
    public int AtOnce { get; init; } = 64;

    /// <summary>Transfers back to preferred leaders at the same time. They are not urgent.</summary>
    public int ReturningAtOnce { get; init; } = 4;

    /// <summary>Time limit for a node that stops.</summary>
    public TimeSpan TransferTime { get; init; } = TimeSpan.FromSeconds(5);

    /// <summary>Extra time for transfers that have started when <see cref="TransferTime"/> is over.</summary>
    public TimeSpan TransferGrace { get; init; } = TimeSpan.FromSeconds(1);

    /// <summary>How long a preferred leader must have been in sync.</summary>
    public TimeSpan InSyncTime { get; init; } = TimeSpan.FromSeconds(5);

    /// <summary>
    /// How long the preferred leader's node must have run. Doubles after each loss of the node, up to <see cref="LongestSteadyTime"/>.
    /// </summary>
    public TimeSpan SteadyTime { get; init; } = TimeSpan.FromSeconds(10);

    /// <summary>After running for this long beyond its wait, a node's earlier losses are forgotten.</summary>
    public TimeSpan LongestSteadyTime { get; init; } = TimeSpan.FromMinutes(10);

    /// <summary>The election timeout. It decides when a transfer has failed.</summary>
    public TimeSpan ElectionTimeout { get; init; } = TimeSpan.FromMilliseconds(500);

    /// <summary>How often this node looks for partitions that another node should lead.</summary>
    public TimeSpan CheckInterval { get; init; } = TimeSpan.FromSeconds(2);

    /// <summary>How often this node checks transfers.</summary>
    public TimeSpan PollInterval { get; init; } = TimeSpan.FromMilliseconds(10);
}
