using System.Collections.Immutable;
using Akka.Actor;
using Akka.Event;
using Chronik.Broker.Liveness;
using Chronik.Broker.Transport;
using Chronik.Model;
using Chronik.Raft;
using Chronik.Replication;
using Chronik.Storage;

namespace Chronik.Broker.Partitions;

/// <summary>Carries out the effects of a replica. All methods run on its actor's thread unless they say otherwise.</summary>
internal sealed class ReplicaEffects(NodeContext node, ReplicaSpec spec, IActorContext context, IWithTimers timers)
    : IReplicaEffects, IWalCompletion
{
    private static readonly ImmutableArray<TaskDue> Tasks = [.. Enum.GetValues<ReplicaTask>().Select(task => new TaskDue(task))];

    private readonly IActorRef _self = context.Self;
    private IActorRef? _isrActor; // Runs from the first change of the in-sync replicas until the replica stops leading.
    private IsrUpdate? _latestIsrUpdate;
    private IActorRef? _readIndexActor; // Runs while there are reads to confirm.
    private int _snapshotActorCount;
    private int _readIndexCount;

    /// <summary>Set as soon as the replica has been created.</summary>
    public Partition? Partition { get; set; }

    public Tick Tick { get; } = new();

    /// <summary>Handles the end of a child. The isr actor is started again with its last message.</summary>
    public void OnChildEnded(IActorRef child)
    {
        if (child.Equals(_isrActor)) StartIsrActor();
        if (child.Equals(_readIndexActor)) ForgetReads();
    }

    /// <summary>Creates the read-index actor for the first read. Later reads go there without the replica.</summary>
    public void ConfirmRead(ConfirmRead read)
    {
        if (_readIndexActor is null)
        {
            Props props = Props.Create(() => new ReadIndexActor(node.Limits, node.Time, node.Meters, ReadIndexActor.IdleTime));
            _readIndexActor = context.Watch(
                context.ActorOf(props.WithDispatcher(context.Props.Dispatcher), $"read-index-{++_readIndexCount}"));
            Partition!.ReadIndex = _readIndexActor;
        }

        _readIndexActor.Tell(read, ActorRefs.NoSender);
    }

    /// <summary>Stops the read-index actor once it has handled the reads in its mailbox. The next read creates another one.</summary>
    public void EndReads(IActorRef idle)
    {
        if (idle.Equals(_readIndexActor)) ForgetReads();
        idle.Tell(PoisonPill.Instance, ActorRefs.NoSender);
    }

    void IReplicaEffects.Write(WalWrite write)
    {
        write.Completion = this;
        node.Storage.Wal.Append(write);
    }

    /// <summary>Called on the WAL's thread.</summary>
    void IWalCompletion.Completed(WalWrite write, Exception? failure) =>
        _self.Tell(failure is null ? WriteEnded.Succeeded : new WriteEnded(failure), ActorRefs.NoSender);

    void IReplicaEffects.Checkpoint(Checkpoint checkpoint) =>
        node.Storage.Checkpoint(spec.Group, checkpoint, failure => _self.Tell(new CheckpointEnded(failure), ActorRefs.NoSender));

    void IReplicaEffects.Publish(PartitionView view) => Partition!.Publish(view);

    void IReplicaEffects.Send(in RaftMessage message) => node.Peers.Send(message.To, spec.Group, message);

    void IReplicaEffects.Schedule(ReplicaTask task, TimeSpan delay)
    {
        TaskDue run = Tasks[(int)task];
        if (delay == TimeSpan.Zero) _self.Tell(run, ActorRefs.NoSender);
        else timers.Timers.StartSingleTimer(run, run, delay);
    }

    void IReplicaEffects.NeedTicks(bool areNeeded)
    {
        if (areNeeded) node.Ticker.Wake(_self, Tick);
        else node.Ticker.Sleep(_self);
    }

    void IReplicaEffects.Register(ImmutableArray<NodeId> others) => node.Peers.Register(spec.Group, _self, others);

    void IReplicaEffects.BreakContact(NodeId leader) => node.Peers.Detector.BreakContact(leader);

    void IReplicaEffects.LeadershipBegan(LeaderEpoch epoch, ImmutableArray<NodeId> inSync)
    {
        AnnounceAndRememberIsr(epoch, inSync);
        context.System.EventStream.Publish(_latestIsrUpdate);
        context.System.EventStream.Publish(new LeadershipChanged(Partition!, true, epoch));
    }

    void IReplicaEffects.InSyncChanged(LeaderEpoch epoch, ImmutableArray<NodeId> inSync)
    {
        AnnounceAndRememberIsr(epoch, inSync);
        if (_isrActor is null) StartIsrActor();
        else _isrActor.Tell(_latestIsrUpdate, _self);
    }

    void IReplicaEffects.LeadershipEnded(LeaderEpoch epoch)
    {
        if (_isrActor is null) context.System.EventStream.Publish(new IsrEnded(spec.Group, _latestIsrUpdate!.Epoch));
        else
        {
            context.Unwatch(_isrActor);
            context.Stop(_isrActor);
            _isrActor = null;
        }

        node.Peers.Renounce(spec.Group);
        context.System.EventStream.Publish(new LeadershipChanged(Partition!, false, epoch));
    }

    ISnapshotTransfer IReplicaEffects.Send(SnapshotRequest order)
    {
        SnapshotChild sender = StartSnapshot(() => node.Throttle.FindSendLimit(node.Metadata.Image, node.Self, spec.Name),
            effects => new SnapshotSender(order, node.Replicas, effects));
        // A sender that fails reports nothing, and the replica would wait for it until the term ends. After a report, this one is ignored.
        // A receiver needs no such watch: its sender gives up.
        context.WatchWith(sender.Actor, new SnapshotEvent(new SnapshotSent(order.To, order.Number, Ok: false)));
        return sender;
    }

    ISnapshotTransfer IReplicaEffects.Receive(SnapshotSource source) =>
        StartSnapshot(() => node.Throttle.FindReceiveLimit(node.Metadata.Image, node.Self, spec.Name),
            effects => new SnapshotReceiver(source, node.Replicas, effects));

    void IReplicaEffects.Send(NodeId to, SnapshotMessage message) => node.Peers.Send(to, PeerLane.Control, new PeerSnapshot(message));

    void IReplicaEffects.Send(Delivery delivery) =>
        node.SendDelivery!(delivery).PipeTo(
            _self, failure: failure => new DeliverySent(delivery, KafkaError.UnknownServerError, failure.Message));

    void IReplicaEffects.Report(ReplicaReport report)
    {
        if (report is MembersReached or IsrUpdate) context.System.EventStream.Publish(report);
        else context.Parent.Tell(report, _self);
    }

    void IReplicaEffects.Log(string line) => context.GetLogger().Info("{0}", line);

    private SnapshotChild StartSnapshot(Func<RateLimit?> throttle, Func<ISnapshotEffects, SnapshotEndpoint> make)
    {
        Props props = Props.Create(() => new SnapshotActor(node, spec.Group, throttle, make)).WithDispatcher(SnapshotActor.Dispatcher);
        return new SnapshotChild(context.ActorOf(props, $"snapshot-{++_snapshotActorCount}"), context);
    }

    private void AnnounceAndRememberIsr(LeaderEpoch epoch, ImmutableArray<NodeId> inSync)
    {
        node.Peers.Announce(spec.Group, epoch, inSync);
        _latestIsrUpdate = new IsrUpdate(spec.Group, epoch, inSync);
    }

    private void ForgetReads()
    {
        _readIndexActor = null;
        Partition!.ReadIndex = null;
    }

    private void StartIsrActor()
    {
        IsrUpdate first = _latestIsrUpdate!;
        _isrActor = context.Watch(context.ActorOf(Props.Create(() => new IsrActor(first)), $"isr-{first.Epoch}"));
    }

    private sealed class SnapshotChild(IActorRef actor, IActorContext context) : ISnapshotTransfer
    {
        public IActorRef Actor => actor;

        public void Tell(ISnapshotInput input) => actor.Tell(input is SnapshotMessage part ? new PeerSnapshot(part) : input, context.Self);

        public void Stop() => context.Stop(actor);
    }
}
