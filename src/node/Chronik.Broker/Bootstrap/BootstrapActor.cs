using Akka.Actor;
using Akka.Event;
using Chronik.Broker.Partitions;
using Chronik.Broker.Transport;
using Chronik.Metadata;
using Chronik.Model;
using Chronik.Storage;

namespace Chronik.Broker.Bootstrap;

/// <summary>
/// /user/chronik/forming: finds the other nodes, then creates a cluster with them once, or joins the existing one. As long as the node
/// runs, it tells the hub which nodes are connected, and which have ended.
/// </summary>
/// <remarks>
/// <code>
///   membership ------------------- MemberSeen, MemberGone,            |           |
///                                  AssociationLost, NodeEnded ------->|           |-- Connect, Disconnect, End --> hub
///   bootstrap of another node ---- Hello ---------------------------->| bootstrap |-- Welcome, JoinRejected --> the sender
///   the one with the lowest id --- Propose, Formed ------------------>|           |-- Accepted, Withdrawn --> the proposer
///                                                                     |           |-- PeerEntry --> PeerRegistry
///                                                                     |           |-- AssignReplicas(metadata) --> /partitions
/// </code>
/// <see cref="NodeBootstrap"/> decides. Kept on disk: the cluster of the data directory, and until there is one, the accepted proposals.
/// </remarks>
internal sealed class BootstrapActor : ReceiveActor, IWithTimers, IBootstrapEffects
{
    /// <summary>Released versions find each other by this name: never change it.</summary>
    public const string Name = "forming";

    // A round is one tick of the timer on which this node greets other nodes with Hello. After this many rounds without a message, a node
    // that belongs to a cluster greets less often. That delays no node, because a node that starts greets the others itself.
    private const int RoundsUntilSlow = 20;
    private const int SlowFactor = 4;

    private readonly ClusterBootstrapSetup _setup;
    private readonly BareFrames _bareFrames = BareFrames.Of(Context.System);
    private readonly IActorRef _partitions;
    private readonly ILoggingAdapter _logger = Context.GetLogger();
    private readonly NodeBootstrap _bootstrap;
    private readonly BootstrapProgress _progress;
    private int _quietRounds;

    public BootstrapActor(ClusterBootstrapSetup setup, IActorRef partitions)
    {
        _setup = setup;
        _partitions = partitions;
        _bootstrap = new NodeBootstrap(setup, this);
        _progress = new BootstrapProgress(setup, _bootstrap.KnownNodes, _bootstrap.Founding, _bootstrap.Migration);
        Receive<GreetAgain>(_ => GreetAll());
        Receive<SeedResolved>(_progress.OnSeedResolved);
        Receive<NodeDialed>(_progress.OnDialed);
        Receive<NodeEnded>(ended =>
        {
            if (_bootstrap.KnownNodes.Find(ended.Node)?.Introduction is { } facts) _setup.Node.Peers.OnProcessEnded(facts.Id);
        });
        ReceiveAny(message =>
        {
            if (_quietRounds >= RoundsUntilSlow) GreetEvery(_setup.GreetInterval);
            _quietRounds = 0;
            if (_bootstrap.Receive(message) is { } answer) Sender.Tell(answer);
        });
    }

    public ITimerScheduler Timers { get; set; } = null!;

    private NodeIdentity Identity => _setup.Node.Storage.Identity;

    private bool IsWaiting => !Identity.IsFormed || Identity.NeedsMigration;

    void IBootstrapEffects.Tell(Address address, object message) => _setup.Reach(address, "chronik/" + Name).Tell(message, Self);

    void IBootstrapEffects.Begin()
    {
        NodeIdentity identity = Identity;
        _setup.Node.Peers.SetClusterId(identity.ClusterId);
        TopicPartition name = new(TopicNames.ClusterMetadata, 0);

        // A founder learns the members from its identity. All others learn them from the leader, also a founder that has lost its data
        // directory. Later changes of the group are in its own log and checkpoint.
        bool isFounder = identity.MetadataVoters.Any(voter => voter.Id == identity.NodeId && voter.Directory == identity.DirectoryId);
        _partitions.Tell(new AssignReplicas(
        [
            isFounder
                ? new ReplicaAssigned(PartitionId.Metadata, name, [.. identity.MetadataVoters.Select(voter => voter.Id)])
                {
                    Directories = [.. identity.MetadataVoters.Select(voter => voter.Directory)],
                }
                : ReplicaAssigned.Newcomer(PartitionId.Metadata, name),
        ]));
    }

    void IBootstrapEffects.Connect(Address address, NodeInfo facts)
    {
        _setup.Others.Set(new PeerEntry(facts.Id, facts.Directory, address, _setup.Reach(address, "chronik/rpc")));
        _setup.Node.Peers.Connect(
            facts.Id, facts.Directory,
            _setup.Reach(address, $"chronik/{PeersActor.Name}/{PeersActor.ControlName}"),
            _setup.Reach(address, $"chronik/{PeersActor.Name}/{PeersActor.BulkName}"),
            _bareFrames.SenderTo(address));
    }

    void IBootstrapEffects.Disconnect(Address address, NodeId node)
    {
        if (_setup.Others.Find(node)?.Address.Equals(address) == true) _setup.Node.Peers.Disconnect(node);
    }

    void IBootstrapEffects.Info(string line) => _logger.Info("{0}", line);

    void IBootstrapEffects.Warn(string line) => _logger.Warning("{0}", line);

    protected override void PreStart()
    {
        GreetEvery(_setup.GreetInterval);
        _bootstrap.Start();
    }

    /// <summary>After a failure the actor knows no nodes, so it asks for the members again.</summary>
    protected override void PostRestart(Exception reason)
    {
        base.PostRestart(reason);
        Context.ActorSelection($"../{MembershipActor.Name}").Tell(ResendMembers.Instance);
    }

    private void GreetEvery(TimeSpan interval) => Timers.StartPeriodicTimer(nameof(GreetAgain), GreetAgain.Instance, interval);

    private void GreetAll()
    {
        if (_bootstrap.IsRefused) return;
        if (!IsWaiting && _quietRounds < RoundsUntilSlow)
        {
            _quietRounds++;
            if (_quietRounds == RoundsUntilSlow) GreetEvery(SlowFactor * _setup.GreetInterval);
        }

        _bootstrap.GreetAll();
        if (!IsWaiting || _bootstrap.IsRefused) return;
        _progress.Report(_bootstrap.Facts(), _bootstrap.KnowsEarlierMembers);
        _progress.ResolveSilentSeeds(Self);
    }

    private sealed class GreetAgain
    {
        public static readonly GreetAgain Instance = new();
    }
}
