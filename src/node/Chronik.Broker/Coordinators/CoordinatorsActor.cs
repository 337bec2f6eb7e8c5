using Akka.Actor;
using Akka.Event;
using Chronik.Broker.Controller;
using Chronik.Broker.Partitions;
using Chronik.Model;

namespace Chronik.Broker.Coordinators;

/// <summary>Runs a coordinator for every partition of a topic that this node leads.</summary>
/// <remarks>
/// <code>
///   replica ---- LeadershipChanged --> coordinators -- creates, stops --> coordinator
///   controller - TopicsChanged ------> coordinators -- TopicsChanged ---> each
///   mailboxes of stopped coordinators - SuppressedDeadLetter --> coordinators -- refuses the request
/// </code>
/// There are two of these actors: /groups for __consumer_offsets, and /transactions for __transaction_state. They keep nothing on disk: a
/// new coordinator reads its partition.
/// </remarks>
internal sealed class CoordinatorsActor : ReceiveActor, IWithTimers
{
    /// <summary>Prevents a loop when a log cannot be read.</summary>
    private static readonly TimeSpan PauseAfterFailure = TimeSpan.FromSeconds(1);

    private readonly string _topic;
    private readonly LocalCoordinators _coordinators;
    private readonly Func<Partition, Props> _propsOf;
    private readonly ILoggingAdapter _logger = Context.GetLogger();
    private readonly Dictionary<int, RunningCoordinator> _running = [];
    private long _incarnation;

    public CoordinatorsActor(
        string topic, LocalCoordinators coordinators, LocalPartitions partitions, Func<Partition, Props> coordinator)
    {
        _topic = topic;
        _coordinators = coordinators;
        _propsOf = coordinator;
        Context.System.EventStream.Subscribe(Self, typeof(LeadershipChanged));
        Context.System.EventStream.Subscribe(Self, typeof(SuppressedDeadLetter));
        Receive<LeadershipChanged>(changed => changed.Partition.Name.Topic == _topic, changed =>
        {
            // A deleted topic may report its lost leadership after a new topic of the same name has got a coordinator.
            int number = changed.Partition.Name.Partition;
            bool isRunning = _running.TryGetValue(number, out RunningCoordinator? running) && running.Partition == changed.Partition;
            if (changed.Leads || isRunning) Stop(number);
            if (changed.Leads) Start(changed.Partition);
        });
        Receive<LeadershipChanged>(_ => { });
        Receive<TopicsChanged>(changed =>
        {
            foreach (RunningCoordinator running in _running.Values) running.Coordinator.Tell(changed);
        });
        Receive<Terminated>(OnCoordinatorFailed);
        Receive<SuppressedDeadLetter>(RefuseUndelivered);
        Receive<RestartCoordinator>(again => StartAgain(again.RunningCoordinator));
        foreach (Partition partition in partitions.All)
            if (Leads(partition))
                Self.Tell(new LeadershipChanged(partition, true, partition.PublishedView.Epoch));
    }

    public ITimerScheduler Timers { get; set; } = null!;

    /// <summary>A failed coordinator's state may be wrong. So it stops, and a new one reads the log.</summary>
    protected override SupervisorStrategy SupervisorStrategy() => new OneForOneStrategy(_ => Directive.Stop);

    /// <summary>The lease does not count here: no message tells of its renewal. The router checks it for each request.</summary>
    private static bool Leads(Partition partition) => partition.PublishedView.IsLeader;

    private void Start(Partition partition)
    {
        IActorRef coordinator = Context.ActorOf(_propsOf(partition), $"{partition.Name.Partition}-{++_incarnation}");
        Context.Watch(coordinator);
        _running[partition.Name.Partition] = new RunningCoordinator(partition, coordinator);
        _coordinators.Set(partition.Name.Partition, coordinator);
    }

    private void Stop(int number)
    {
        if (!_running.Remove(number, out RunningCoordinator? running)) return;
        _coordinators.Remove(number);
        Context.Unwatch(running.Coordinator);
        Context.Stop(running.Coordinator);
    }

    private void OnCoordinatorFailed(Terminated terminated)
    {
        foreach ((int number, RunningCoordinator running) in _running)
        {
            if (!running.Coordinator.Equals(terminated.ActorRef)) continue;
            _logger.Warning("the coordinator of {0} failed; a new one reads its log in {1}", running.Partition.Name, PauseAfterFailure);
            Stop(number);
            Timers.StartSingleTimer(number, new RestartCoordinator(running), PauseAfterFailure);
            return;
        }
    }

    private void StartAgain(RunningCoordinator running)
    {
        if (Leads(running.Partition) && !_running.ContainsKey(running.Partition.Name.Partition)) Start(running.Partition);
    }

    /// <summary>Answers NOT_COORDINATOR when a request arrives after its coordinator has stopped.</summary>
    private void RefuseUndelivered(SuppressedDeadLetter letter)
    {
        if (letter.Message is ICoordinatorRequest request && request.Topic == _topic)
            letter.Sender.Tell(request.Refusal(KafkaError.NotCoordinator), ActorRefs.NoSender);
    }

    private sealed record RunningCoordinator(Partition Partition, IActorRef Coordinator);

    private sealed record RestartCoordinator(RunningCoordinator RunningCoordinator);
}
