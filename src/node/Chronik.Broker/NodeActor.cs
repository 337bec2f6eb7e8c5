using Akka.Actor;
using Akka.Event;
using Chronik.Broker.Backup;
using Chronik.Broker.Bootstrap;
using Chronik.Broker.Controller;
using Chronik.Broker.Coordinators;
using Chronik.Broker.Leadership;
using Chronik.Broker.Operations;
using Chronik.Broker.Partitions;
using Chronik.Broker.Restarts;
using Chronik.Broker.Schedules;
using Chronik.Broker.Schemas;
using Chronik.Broker.Transport;
using Chronik.Metadata;
using Chronik.Model;

namespace Chronik.Broker;

/// <summary>/user/chronik: the parent of all actors of a node.</summary>
/// <remarks>
/// <code>
///   node ------- StartChild ----------> chronik -- creates the child
///   replicas --- LeadershipChanged ---> chronik -- counts them towards readiness
///   partitions - ReplicaEnded --------> chronik -- likewise
///   mailboxes of stopped replicas - SuppressedDeadLetter(IRefusable) --> chronik -- refuses the message
/// </code>
/// The children can rebuild their state from disk. So a child that fails is restarted, unless it failed to start. Without /partitions the
/// node reports a failure.
/// </remarks>
internal sealed class NodeActor : ReceiveActor
{
    private readonly ObjectStoreWorker _objectStore;

    public NodeActor(NodeSetup setup)
    {
        // First, because a replica may become leader before this constructor ends.
        Context.System.EventStream.Subscribe(Self, typeof(LeadershipChanged));
        Context.System.EventStream.Subscribe(Self, typeof(ReplicaEnded));
        Context.System.EventStream.Subscribe(Self, typeof(SuppressedDeadLetter));
        Context.ActorOf(Props.Create(() => new PeersActor(setup.Node.Peers)), PeersActor.Name);
        // The worker must see that a take-over is under way. So it is created before /partitions, which ends the take-over.
        _objectStore = new ObjectStoreWorker(setup.Backup.Backups, setup.Backup.Replicas, Context.System);
        Dictionary<TopicId, TopicConfig> stored = MetadataLog.StoredConfigs(setup.Node.Storage, setup.Controller.Settings);
        IActorRef partitions = Context.ActorOf(Props.Create(() => new PartitionsActor(setup.Node, setup.Partitions, stored)), "partitions");
        IActorRef groups = Context.ActorOf(
            Props.Create(() => new CoordinatorsActor(
                TopicNames.ConsumerOffsets, setup.Groups.Coordinators, setup.Partitions, setup.Groups.Coordinator)),
            "groups");
        Context.ActorOf(
            Props.Create(() => new CoordinatorsActor(
                TopicNames.TransactionState, setup.Transactions.Coordinators, setup.Partitions, setup.Transactions.Coordinator)),
            "transactions");
        IActorRef controller = Context.ActorOf(
            Props.Create(() => new ControllerActor(setup.Controller, setup.Router, partitions, groups)), "controller");
        IActorRef leaderships = Context.ActorOf(Props.Create(() => new LeadershipsActor(setup.Leaderships)), LeadershipsActor.Name);
        Context.ActorOf(Props.Create(() => new IsrReporter(setup.Node, setup.Partitions, Submitter(setup.Router))), IsrReporter.Name);
        RpcReceivers receivers = new(controller, leaderships, setup.Node.Peers, setup);
        Context.ActorOf(Props.Create(() => new RpcActor(receivers)), RpcActor.Name);
        Context.ActorOf(Props.Create(() => new StandbyActor(setup.Node, setup.Partitions, setup.Router)), StandbyActor.Name);
        IActorRef membership = ActorRefs.Nobody;
        if (setup.Bootstrap is { } bootstrapSetup)
        {
            IActorRef bootstrap = Context.ActorOf(Props.Create(() => new BootstrapActor(bootstrapSetup, partitions)), BootstrapActor.Name);
            if (bootstrapSetup.HasMembership)
                membership = Context.ActorOf(Props.Create(() => new MembershipActor(bootstrap, bootstrapSetup)), MembershipActor.Name);
        }

        Context.Watch(partitions);
        setup.Started(new NodeActors(partitions, controller, leaderships, membership));
        Receive<StartChild>(start => Sender.Tell(Start(start)));
        Receive<LeadershipChanged>(changed =>
        {
            if (changed.Leads) setup.ReplicaSettled(changed.Partition.Id);
        });
        Receive<ReplicaEnded>(ended => setup.ReplicaSettled(ended.Group));
        Receive<Terminated>(_ =>
        {
            _objectStore.Dispose();
            setup.Controller.Failed(new InvalidOperationException(
                "the list of this node's replicas cannot be read or written; the log says why"));
        });
        Receive<SuppressedDeadLetter>(letter => (letter.Message as IRefusable)?.Refuse());
    }

    protected override void PostStop()
    {
        _objectStore.Dispose();
        base.PostStop();
    }

    private static Func<MetadataCommand, TimeSpan, Task<IReadOnlyList<ItemResult>>> Submitter(CommandRouter router) =>
        async (command, timeout) => (await router.SubmitAsync(command, timeout).ConfigureAwait(false)).Results;

    /// <summary>A bad name must not make this actor fail, because that would stop every replica.</summary>
    private static object Start(StartChild start)
    {
        try
        {
            return Context.ActorOf(start.Props, start.Name);
        }
        catch (Exception failure)
        {
            return new Status.Failure(failure);
        }
    }
}

/// <summary>To /user/chronik: creates a child, and answers with its reference.</summary>
internal sealed record StartChild(Props Props, string Name);

internal sealed record NodeActors(IActorRef Partitions, IActorRef Controller, IActorRef Leaderships, IActorRef Membership);

/// <param name="Coordinators">This node's coordinators.</param>
/// <param name="Coordinator">Creates the actor of a coordinator.</param>
internal sealed record CoordinatorsSetup(LocalCoordinators Coordinators, Func<Partition, Props> Coordinator);

/// <param name="Node">Shared by the node's actors.</param>
/// <param name="Partitions">This node's replicas.</param>
/// <param name="Groups">This node's group coordinators.</param>
/// <param name="Transactions">This node's transaction coordinators.</param>
/// <param name="TransactionRouter">Finds transaction coordinators on other nodes.</param>
/// <param name="Markers">Ends transactions in partitions that this node leads.</param>
/// <param name="Controller">The controller's setup.</param>
/// <param name="Router">Sends commands to the controller.</param>
/// <param name="Leaderships">The setup for leadership transfers.</param>
/// <param name="Requests">Answers other nodes' requests.</param>
/// <param name="Bootstrap">Null for a node that runs alone.</param>
/// <param name="Started">Called with the actors as soon as they exist.</param>
/// <param name="ReplicaSettled">Called on the actor's thread for each replica that becomes leader or ends.</param>
internal sealed record NodeSetup(
    NodeContext Node,
    LocalPartitions Partitions,
    CoordinatorsSetup Groups,
    CoordinatorsSetup Transactions,
    TransactionRouter TransactionRouter,
    MarkerWriter Markers,
    ShareRouter Shares,
    SchemaLog SchemaLog,
    ScheduleIds Schedules,
    NodeBackup Backup,
    SyncCheck Sync,
    ControllerSetup Controller,
    CommandRouter Router,
    LeadershipsSetup Leaderships,
    NodeRequests Requests,
    ClusterBootstrapSetup? Bootstrap,
    Action<NodeActors> Started,
    Action<PartitionId> ReplicaSettled);
