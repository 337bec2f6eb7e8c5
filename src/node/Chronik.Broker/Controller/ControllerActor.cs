using Akka.Actor;
using Akka.Event;
using Chronik.Broker.Partitions;
using Chronik.Metadata;
using Chronik.Model;
using Chronik.Replication;

namespace Chronik.Broker.Controller;

/// <summary>The services of <see cref="ControllerActor"/> that its parts use.</summary>
internal sealed record ControllerContext(IActorRef Self, ILoggingAdapter Logger, IScheduler Scheduler, EventStream Events);

/// <summary>
/// /user/chronik/controller: applies the committed metadata log on every node, and decides commands on the node that leads it.
/// </summary>
/// <remarks>
/// <code>
///   nodes, rpc - Submit ----------->|            |-- AppendRequest --------------> replica of __cluster_metadata
///   replica -- MetadataAppended --->| controller |-- publishes MetadataImage
///   its log -- MetadataLogChanged ->|            |-- AssignReplicas, UnassignReplicas, ConfigureTopic --> /partitions
///   replicas, hub - LeaderElected ->|            |-- CommandDone --> the sender, once new partitions have leaders
///   rpc, operators - IAdminMessage >|        |-- the same --> /balancer, which answers
///   own timer - Check ------------->|            |-- Submit(RegisterBroker) --> the controller, on any node
///   replicas -- MembersReached ---->|            |-- Submit(CompleteReassignment) --> likewise
///                                                |-- TargetMembers --> replica of __cluster_metadata
/// </code>
/// One command is decided at a time: the next one waits until the previous one is committed or refused. A node leads only after it has
/// committed an entry in its own term. So every decision is made on an image that contains all earlier changes. Nothing is kept on disk
/// but the log.
/// </remarks>
internal sealed class ControllerActor : ReceiveActor, IWithTimers
{
    private readonly ControllerSetup _setup;
    private readonly CommandRouter _router;
    private readonly ILoggingAdapter _logger = Context.GetLogger();
    private readonly IActorRef _self = Context.Self;
    private readonly ClockLog _clockLog;
    private readonly MetadataFollower _metadata;
    private readonly BrokerRegistration _registration;
    private readonly BrokerMonitor _brokers;
    private readonly CommandQueue _commands;
    private readonly PendingAnswers _answers;

    public ControllerActor(ControllerSetup setup, CommandRouter router, IActorRef partitions, IActorRef groups)
    {
        _setup = setup;
        _router = router;
        _clockLog = new ClockLog(setup.Node.Time, _logger);
        _registration = new BrokerRegistration(setup, router, _logger);
        ControllerContext actor = new(_self, _logger, Context.System.Scheduler, Context.System.EventStream);
        _metadata = new MetadataFollower(setup, new LocalReplicas(setup, partitions, groups, _logger), _registration, partitions, actor);
        _brokers = new BrokerMonitor(setup, _logger);
        _answers = new PendingAnswers(setup);
        _commands = new CommandQueue(setup, _metadata, _registration, _brokers, _answers, actor);
        CompletedMoves moves = new(router, _logger);
        Receive<LogFound>(found =>
        {
            _metadata.Follow(found.Log);
            Advance();
        });
        Receive<MetadataLogChanged>(_ => Advance());
        Receive<Submit>(submit => _commands.Add(submit, Sender));
        Receive<MetadataAppended>(appended =>
        {
            if (!_commands.IsExpected(appended)) return;
            Advance();
            _commands.OnAppended(appended);
        });
        Receive<LeaderElected>(led => _answers.OnLeaderElected(led.Group));
        Receive<LeadershipChanged>(changed => _answers.OnLeaderElected(changed.Partition.Id));
        Receive<AnswerTimeout>(timeout => _answers.Expire(timeout.Answer));
        Receive<Check>(_ => RunChecks());
        Receive<MembersReached>(reached => moves.Submit(reached, _self));
        Receive<MoveRecorded>(moves.OnMoveRecorded);
        IActorRef balancer = Context.ActorOf(Props.Create(() => new BalancerActor(setup, router)), "balancer");
        Receive<IAdminMessage>(balancer.Forward);
        Receive<RegistrationEnded>(_registration.OnRegistrationEnded);
        Context.System.EventStream.Subscribe(_self, typeof(LeadershipChanged));
        Context.System.EventStream.Subscribe(_self, typeof(MembersReached));
    }

    public ITimerScheduler Timers { get; set; } = null!;

    protected override void PreStart()
    {
        _setup.Partitions.Added += OnPartitionAdded;
        _setup.Node.Peers.Leaders.Changed += OnLeaderChanged;
        Timers.StartPeriodicTimer(nameof(Check), Check.Instance, _setup.CheckInterval);
        if (_setup.Partitions.Find(PartitionId.Metadata) is { } log) _self.Tell(new LogFound(log));
    }

    protected override void PostStop()
    {
        _setup.Partitions.Added -= OnPartitionAdded;
        _setup.Node.Peers.Leaders.Changed -= OnLeaderChanged;
        _metadata.Stop();
    }

    private void OnPartitionAdded(Partition partition)
    {
        if (partition.Id == PartitionId.Metadata) _self.Tell(new LogFound(partition), ActorRefs.NoSender);
    }

    private void OnLeaderChanged(PartitionId partitionId)
    {
        if (partitionId == PartitionId.Metadata) _self.Tell(Check.Instance, ActorRefs.NoSender);
        else if (_answers.Any) _self.Tell(new LeaderElected(partitionId), ActorRefs.NoSender);
    }

    /// <summary>Applies new records of the log, and notices a new leader.</summary>
    private void Advance()
    {
        if (!_metadata.Advance()) return;
        _commands.Decide();
        if (!_commands.IsAppending) RegisterOrLeave();
    }

    /// <summary>
    /// Registers this broker, or stops it if it was removed from the cluster. After a restart the broker registers again, even if the image
    /// has an equal registration. Reading the new registration in the log proves that its metadata are current, as leading the log does.
    /// Until then the broker removes no replicas.
    /// </summary>
    private void RegisterOrLeave()
    {
        if (_metadata.Log is null || _metadata.Refusal is not null) return;
        // A starting node empties its image when its metadata replica is replaced. That must not count as a removal.
        if (_metadata.IsLoaded && _registration.IsRemovedFrom(_metadata.Image))
        {
            _setup.Left(); // A callback: reports that this node is no longer in the cluster.
            return;
        }

        bool areMetadataCurrent = _metadata.IsLoaded || _registration.HasThisProcessIn(_metadata.Image);
        if (_registration.IsUpToDateIn(_metadata.Image) && areMetadataCurrent) return;
        _registration.Submit(_self);
    }

    private void RunChecks()
    {
        _clockLog.Check();
        if (_metadata.Log is not { } log) return;
        LogControllerLossOrReturn(log);
        _metadata.CheckDamage();
        if (log.View.IsLeader != _metadata.Leads) Advance(); // Leases end and are renewed without a message.
        RegisterOrLeave();
        if (_metadata.Leads)
        {
            foreach (NodeId lost in _brokers.FindLost(_metadata.Image))
                _self.Tell(new Submit(new ChangeLiveness(lost, IsLive: false), TimeSpan.Zero), ActorRefs.Nobody);
            log.Replica.Tell(_brokers.ChooseMembers(_metadata.Image, log), ActorRefs.NoSender);
            // The log may have refused what a new controller writes first, such as the cluster's id and its own registration.
            _commands.RetryFirstRecords();
        }

        if (_metadata.IsLoaded) _metadata.CheckpointChanges();
        else if (_setup.ServesSavedMetadata) _metadata.PublishWithoutLeader();
    }

    private void LogControllerLossOrReturn(Partition log)
    {
        if (!_setup.Watch.UpdateProblem(_router.Controller.IsSome, log.View.Replicas, _setup.Node.Peers.IsAlive)) return;
        if (_setup.Watch.Problem is { } problem) _logger.Warning("{0}", problem);
        else _logger.Warning("There is a controller again, node {0}.", _router.Controller);
    }

    private sealed record LogFound(Partition Log);

    private sealed record LeaderElected(PartitionId Group);

    private sealed class Check
    {
        public static readonly Check Instance = new();
    }
}
