using System.Collections.Frozen;
using Akka.Actor;
using Akka.Event;
using Chronik.Metadata;
using Chronik.Model;

namespace Chronik.Broker.Controller;

/// <summary>
/// /user/chronik/controller/balancer: on the controller, carries out the plan of <see cref="Balancer"/>, a part at a time, and
/// removes brokers that leave the cluster. On every node, answers requests about that node.
/// </summary>
/// <remarks>
/// <code>
///   operators, by way of controller -- BalancerRequest ->|          |-- AlterReassignments, ChangeLiveness, UnregisterBroker --> router
///   any node's operator -- DescribeNode ---------------->| balancer |-- DescribeNode --> the brokers, while partitions move
///   the controller's balancer -- LeaveCluster ---------->|          |-- LeaveCluster --> an empty broker that leaves
///   own timer -- Check --------------------------------->|
/// </code>
/// The balancer waits for each command before it plans again, so the image of this node contains the result. Nothing is kept on disk. The
/// metadata records which brokers drain and leave, and which partitions move. A new controller does not know that an operator has stopped
/// or started the balancer, nor for how long brokers have been down.
/// </remarks>
internal sealed class BalancerActor : ReceiveActor, IWithTimers
{
    /// <summary>Partitions in the whole cluster that get another replica at the same time: enough to keep a disk busy.</summary>
    /// <remarks>Small partitions count less (<see cref="MoveWeights"/>).</remarks>
    private const int MovesAtOnce = 4;

    /// <summary>Preferred leaders that change at the same time.</summary>
    private const int LeadersAtOnce = 32;

    /// <summary>The balancer waits for this long after the brokers change, since several may join. Only draining does not wait.</summary>
    private static readonly TimeSpan QuietTime = TimeSpan.FromSeconds(2);

    /// <summary>
    /// While a broker is down, a move can become due without a change of the metadata, so the balancer plans again at this interval. The
    /// interval is long, because a plan looks at every partition.
    /// </summary>
    private static readonly TimeSpan ReplanIntervalWhileDown = TimeSpan.FromSeconds(30);

    private static readonly TimeSpan CommandTimeout = TimeSpan.FromSeconds(10);
    private static readonly TimeSpan DescribeTimeout = TimeSpan.FromSeconds(2);
    private static readonly TimeSpan RefusalPause = TimeSpan.FromSeconds(10); // An immediate retry would be refused again.

    private readonly ControllerSetup _setup;
    private readonly CommandRouter _router;
    private readonly NodeDescriber _describer;
    private readonly ILoggingAdapter _logger = Context.GetLogger();
    private readonly IActorRef _self = Context.Self;
    private readonly MoveTracker _tracker;
    private readonly ReportedSizes _sizes;
    private readonly RemainingMoves _remaining;
    private readonly Dictionary<NodeId, long> _downSince = [];
    private HashSet<NodeId> _unfit = [];
    private string _usableBrokers = ""; // The brokers that may get replicas, to detect changes.
    private long _brokersChangedAt;
    private long? _settledVersion; // The version of the image in which nothing was left to do; null forces a new plan.
    private long _settledAt;
    private bool _isBusy; // A command is being processed.
    private bool _isAsking; // Leaders are being asked for their progress.
    private bool _isStopped;
    private bool _isStartedByOperator; // Ends when the cluster is balanced, or when an operator places partitions.
    private long? _placedBeforeStart; // When an operator had last placed partitions, as of that start.
    private string? _refusal;
    private long _refusedAt;

    public BalancerActor(ControllerSetup setup, CommandRouter router)
    {
        _setup = setup;
        _router = router;
        _describer = new NodeDescriber(setup);
        _tracker = new MoveTracker(setup.Node.Time);
        _sizes = new ReportedSizes(setup.Node.Time);
        _remaining = new RemainingMoves(setup.Node.Time);
        Receive<Check>(_ => RunChecks());
        Receive<DescribeNode>(request => _describer.DescribeAsync(request).PipeTo(Sender));
        Receive<LeaveCluster>(_ => Leave());
        Receive<BalancerRequest>(OnRequest);
        Receive<Done>(done => OnCommandEnded(done.Refusal));
        Receive<ProgressReceived>(received =>
        {
            _isAsking = false;
            foreach (MoveProgress move in received.Nodes.SelectMany(node => node.Moves)) _tracker.RecordProgress(move);
            if (received.HasSizes) _sizes.Record(received.Nodes);
        });
    }

    public ITimerScheduler Timers { get; set; } = null!;

    protected override void PreStart() => Timers.StartPeriodicTimer(nameof(Check), Check.Instance, _setup.CheckInterval);

    private MetadataImage Image => _setup.Published.Image;

    private bool IsController =>
        _setup.Partitions.Find(PartitionId.Metadata) is { View.IsLeader: true } && _router.Controller == _setup.Node.Self;

    private void OnRequest(BalancerRequest request)
    {
        if (!IsController)
        {
            Sender.Tell(new CommandRefused(KafkaError.NotController, "this node does not lead the metadata"));
            return;
        }

        TrackBrokers();
        _tracker.UpdateFrom(Image);
        switch (request.Order)
        {
            case BalancerCommand.Start:
                _isStopped = false;
                _isStartedByOperator = true;
                _placedBeforeStart = _setup.OperatorMoves.LastAt;
                _refusal = null;
                _settledVersion = null;
                RunChecks();
                break;
            case BalancerCommand.Stop:
                _isStopped = true;
                _isStartedByOperator = false;
                if (_tracker.Count > 0)
                {
                    CancelAsync().PipeTo(Sender);
                    return;
                }

                break;
        }

        Sender.Tell(Answer(refused: null));
    }

    private Task<BalancerAnswer> CancelAsync()
    {
        // As in Kafka, a reassignment with null for the replicas cancels the move.
        AlterReassignments cancel = new([.. _tracker.Moves(Image).Select(move => new Reassignment(move.Topic, move.Partition, null))]);
        BalancerAnswer before = Answer(refused: null);
        return SubmitAsync(cancel).ContinueWith(done => before with { Refused = done.Result.Refusal }, TaskScheduler.Default);
    }

    private BalancerAnswer Answer(string? refused) => new(Describe(), _tracker.Moves(Image), refused);

    private BalancerStatus Describe()
    {
        BalancerInput input = Input;
        (BalancerScope scope, string state, string? reason) = Scope(input);
        BalancerPlan remaining = RemainingPlan(input);
        int left = remaining.Moves.Count(move => move.MovesReplica);
        if (_isStopped) return Status("stopped", "an operator stopped it; chronik cluster balance starts it again");
        if (_refusal is not null) return Status("paused", _refusal);
        if (_tracker.Count > 0) return Status("moving", reason);
        bool isBalanced = remaining.Moves.Count == 0 && (scope == BalancerScope.All || state == "waiting");
        if (isBalanced) return Status("balanced", why: null);
        if (scope != BalancerScope.All || _unfit.Count == 0) return Status(state, reason);
        return Status("waiting", $"broker {_unfit.MinBy(node => node.Value)} gets no replicas while it is unfit");

        BalancerStatus Status(string shown, string? why) => new(_setup.Balances, shown, why, left, _tracker.SecondsLeft(left));
    }

    /// <summary>Includes the moves that wait for an unfit broker: the cluster is not balanced without them.</summary>
    private BalancerPlan RemainingPlan(BalancerInput input) => _remaining.Count(Image, input with { Unfit = FrozenSet<NodeId>.Empty });

    private void RunChecks()
    {
        _sizes.ForgetIfOld();
        if (!IsController)
        {
            _downSince.Clear();
            _usableBrokers = "";
            _isStopped = false;
            _isStartedByOperator = false;
            _settledVersion = null;
            _tracker.Clear();
            return;
        }

        TrackBrokers();
        _tracker.UpdateFrom(Image);
        AskLeaders();
        _isStartedByOperator &= _setup.OperatorMoves.LastAt == _placedBeforeStart;
        if (_isBusy) return;
        if (RemoveLeavingBrokers()) return;
        if (_refusal is not null && _setup.Node.Time.GetElapsedTime(_refusedAt) < RefusalPause) return;
        bool isDue = _downSince.Count > 0 && _setup.Node.Time.GetElapsedTime(_settledAt) >= ReplanIntervalWhileDown;
        if (_settledVersion != Image.Version || isDue) StartNextMoves();
    }

    /// <summary>Records which brokers are unreachable or unfit, and when the set of usable brokers changed.</summary>
    private void TrackBrokers()
    {
        long now = _setup.Node.Time.GetTimestamp();
        foreach (NodeId node in _downSince.Keys.Where(node => !Image.Brokers.ContainsKey(node)).ToList()) _downSince.Remove(node);
        foreach (NodeId node in Image.Brokers.Keys)
        {
            bool hasChanged = _setup.Node.Peers.IsAlive(node) ? _downSince.Remove(node) : _downSince.TryAdd(node, now);
            if (hasChanged) _settledVersion = null;
        }

        BrokerImage[] usable = [.. Image.Brokers.Values.Where(broker => broker.IsOpen && !_downSince.ContainsKey(broker.Id))];
        HashSet<NodeId> unfit = [.. usable.Select(broker => broker.Id).Where(node => !_setup.Node.Fitness.Of(node).FollowsWell)];
        if (!unfit.SetEquals(_unfit)) _settledVersion = null;
        _unfit = unfit;

        string brokers = string.Join(',', usable.OrderBy(broker => broker.Id.Value).Select(broker => $"{broker.Id}/{broker.Place}"));
        if (brokers == _usableBrokers) return;
        _usableBrokers = brokers;
        _brokersChangedAt = now;
        _settledVersion = null;
    }

    private BalancerInput Input => new()
    {
        Down = _downSince.ToDictionary(down => down.Key, down => _setup.Node.Time.GetElapsedTime(down.Value)),
        Stopping = Image.Brokers.Keys.Where(_setup.Node.Peers.IsStopping).ToHashSet(),
        Unfit = _unfit,
        MaxReplicasPerBroker = _setup.Settings.MaxPartitionsPerBroker,
        Settings = _setup.Settings,
        Weights = _unfit.Count == 0 ? _sizes.Weights : MoveWeights.Unknown, // Moves to an unfit broker may hang, however small they are.
        LeaderDataCenter = topic =>
            TopicConfigs.Value(Image, topic, _setup.Node.Self, _setup.Settings, TopicConfigs.LeaderDataCenter),
    };

    /// <summary>True when neither the brokers have changed nor an operator has placed partitions lately.</summary>
    private bool IsQuiet =>
        _setup.Node.Time.GetElapsedTime(_brokersChangedAt) >= QuietTime && !_setup.OperatorMoves.IsInGracePeriod(Image);

    /// <summary>
    /// Tells brokers that have nothing left and leave the cluster to stop, then unregisters them. True if it started a step.
    /// </summary>
    private bool RemoveLeavingBrokers()
    {
        foreach (BrokerImage broker in Image.Brokers.Values.OrderBy(broker => broker.Id.Value))
        {
            if (!MayLeave(broker)) continue;
            if (broker.Id == _setup.Node.Self)
            {
                Leave();
                return true;
            }

            if (_setup.Node.Peers.IsAlive(broker.Id))
            {
                _setup.Rpc.Tell(broker.Id, LeaveCluster.Instance, _self);
                continue;
            }

            if (broker.IsLive) Submit(new ChangeLiveness(broker.Id, IsLive: false));
            else Submit(new UnregisterBroker(broker.Id));
            return true;
        }

        return false;
    }

    /// <summary>Stops this node if its own metadata confirm that it may leave. The request to leave may be old or wrong.</summary>
    private void Leave()
    {
        if (Image.Brokers.TryGetValue(_setup.Node.Self, out BrokerImage? self) && MayLeave(self)) _setup.Left();
    }

    /// <summary>
    /// True when a leaving broker has no replica and no vote on the metadata. Its vote passes to another broker as soon as it starts to
    /// leave; without that, the cluster could lose its controller.
    /// </summary>
    private bool MayLeave(BrokerImage broker) =>
        broker.IsLeaving && Image.ReplicaCounts.GetValueOrDefault(broker.Id) == 0
        && _setup.Partitions.Find(PartitionId.Metadata) is { View: { AreReplicasSettled: true } view }
        && !view.Replicas.Contains(broker.Id);

    private void StartNextMoves()
    {
        if (_isStopped) return;
        BalancerInput input = Input;
        IReadOnlyList<(string Topic, int Partition)> stuck = Balancer.Hopeless(Image, input);
        if (stuck.Count > 0)
        {
            foreach ((string topic, int partition) in stuck)
                _logger.Warning("the move of {0}-{1} is cancelled: a target broker is lost", topic, partition);
            Submit(new AlterReassignments(
                [.. stuck.Select(move => new Reassignment(move.Topic, move.Partition, null))], AllowFactorChange: true));
            return;
        }

        // A move without a leader makes no progress, so it does not count towards the limit.
        double running = _tracker.Groups.Where(partitionId => _router.LeaderOf(partitionId).IsSome).Sum(input.Weights.Of);
        int allowedMoves = MovesAtOnce - (int)Math.Ceiling(running);
        if (allowedMoves <= 0) return;
        bool isQuiet = IsQuiet; // Read this before planning: if the quiet time ended in between, an unfinished plan would count as settled.
        IReadOnlyList<BalancerMove> next = Balancer.Next(Image, input, Scope(input).Scope, allowedMoves, LeadersAtOnce);
        if (next.Count == 0)
        {
            if (_tracker.Count > 0 || !isQuiet) return;
            bool isPaused = Balancer.WhyPaused(Image, input) is not null;
            // A paused plan may count as settled only while a broker is down, because only then is it repeated at intervals.
            if (isPaused && _downSince.Count == 0) return;
            _settledVersion = Image.Version;
            _settledAt = _setup.Node.Time.GetTimestamp();
            bool waitsForUnfit = _unfit.Count > 0 && RemainingPlan(input).Moves.Count > 0;
            _isStartedByOperator &= isPaused || waitsForUnfit; // Otherwise the operator's request is fulfilled.
            return;
        }

        foreach (BalancerMove move in next)
        {
            _logger.Info(
                "moving {0}-{1} from brokers {2} to {3}: {4}",
                move.Topic, move.Partition, string.Join(',', move.From), string.Join(',', move.To), move.Reason);
        }

        Submit(new AlterReassignments(
            [.. next.Select(move => new Reassignment(move.Topic, move.Partition, move.To))],
            AllowFactorChange: next.Any(move => move.To.Length > move.From.Length))
        { IsFromBalancer = true });
    }

    /// <summary>Which moves are allowed now, with the balancer's state and the reason for a restriction.</summary>
    private (BalancerScope Scope, string State, string? Reason) Scope(BalancerInput input)
    {
        if (Balancer.WhyPaused(Image, input) is { } reason) return (BalancerScope.Dead, "paused", reason);
        if (!_setup.Balances && !_isStartedByOperator)
        {
            string limit = "only draining brokers are emptied, and missing replicas are added";
            return (BalancerScope.Draining, "off", $"chronik.balancer.enabled is off on the controller: {limit}");
        }

        if (IsQuiet || _isStartedByOperator) return (BalancerScope.All, "moving", null);
        string why = _setup.OperatorMoves.IsInGracePeriod(Image)
            ? $"an operator placed partitions less than {OperatorMoves.GracePeriod.TotalMinutes} minutes ago; "
              + "chronik cluster balance does not wait"
            : "the brokers have just changed, and more may join";
        return (BalancerScope.Draining, "waiting", why);
    }

    /// <summary>Asks the leaders of moving partitions for their progress. Now and then, it asks all brokers, and also for sizes.</summary>
    private void AskLeaders()
    {
        if (_isAsking || _tracker.Count == 0) return;
        bool withSizes = _sizes.AreDue && !_isStopped;
        IEnumerable<NodeId> leaders = _tracker.Groups.Select(_router.LeaderOf).Where(node => node.IsSome).Distinct();
        IEnumerable<NodeId> nodes = withSizes ? Image.Brokers.Keys : leaders;
        DescribeNode request = new() { WithSizes = withSizes };
        _isAsking = true;
        Task.WhenAll(nodes.Select(node => DescribeNodeAsync(node, request))).ContinueWith(
            asked => new ProgressReceived([.. asked.Result.OfType<NodeDescribed>()], withSizes), TaskScheduler.Default).PipeTo(_self);
    }

    private async Task<NodeDescribed?> DescribeNodeAsync(NodeId node, DescribeNode request)
    {
        if (node == _setup.Node.Self) return await _describer.DescribeAsync(request).ConfigureAwait(false);
        return await _router.AskNodeAsync(node, request, DescribeTimeout).ConfigureAwait(false) as NodeDescribed;
    }

    private void Submit(MetadataCommand command)
    {
        _isBusy = true;
        SubmitAsync(command).PipeTo(_self);
    }

    /// <summary>Returns the first refusal, if there was one.</summary>
    private async Task<Done> SubmitAsync(MetadataCommand command)
    {
        try
        {
            CommandDone done = await _router.SubmitAsync(command, CommandTimeout).ConfigureAwait(false);
            return new Done(done.Results.FirstOrDefault(result => result.Error != KafkaError.None)?.Message);
        }
        catch (Exception e) when (e is MetadataAppendException or TimeoutException or AskTimeoutException)
        {
            return new Done(e.Message);
        }
    }

    private void OnCommandEnded(string? refusal)
    {
        _isBusy = false;
        if (refusal is not null && refusal != _refusal) _logger.Warning("a move of the balancer was refused: {0}", refusal);
        _refusal = refusal;
        _refusedAt = _setup.Node.Time.GetTimestamp();
        if (refusal is null) _self.Tell(Check.Instance, ActorRefs.NoSender);
    }

    private sealed class Check
    {
        public static readonly Check Instance = new();
    }

    private sealed record Done(string? Refusal);

    private sealed record ProgressReceived(IReadOnlyList<NodeDescribed> Nodes, bool HasSizes);
}
