using Akka;
using Akka.Actor;
using Akka.Cluster;
using Chronik.Broker.Transport;

namespace Chronik.Broker.Bootstrap;

/// <summary>/user/chronik/membership: reports the events of Akka.Cluster and of the transport to bootstrap.</summary>
/// <remarks>
/// <code>
///   Akka.Cluster - member and reachability events --> membership -- MemberSeen, MemberUnreachable, MemberGone --> bootstrap
///   bootstrap -- ResendMembers ---------------------> membership
///   node -- ContactPoints --------------------------> membership -- ContactPoints -------------------------------> bootstrap
///   transport -- NodeDisconnected ------------------> membership -- AssociationLost -----------------------------> bootstrap
///   transport -- NodeEnded, NodeDialed -------------> membership -- NodeEnded, NodeDialed -----------------------> bootstrap
/// </code>
/// A node without seed nodes creates an Akka cluster of its own, unless discovery finds other nodes. When this node has joined, bootstrap
/// hears of all other members first and of this node last. From then on it knows all members that joined before this node.
/// <para>
/// When the system stops, its node leaves the Akka cluster. All other members must agree to that, and an absent member cannot. So this node
/// leaves without that agreement after 1 s, and is removed from the list of members once all of them are back.
/// </para>
/// </remarks>
internal sealed class MembershipActor : ReceiveActor
{
    public const string Name = "membership";

    private static readonly TimeSpan LeaveTimeout = TimeSpan.FromSeconds(1);

    private readonly Cluster _cluster = Cluster.Get(Context.System);
    private readonly ClusterBootstrapSetup _setup;
    private readonly Dictionary<Address, UniqueAddress> _seen = []; // The latest process at each address.
    private ContactPoints _contacts = new([]);
    private bool _isMember;

    public MembershipActor(IActorRef bootstrap, ClusterBootstrapSetup setup)
    {
        _setup = setup;
        Receive<ClusterEvent.CurrentClusterState>(state =>
        {
            foreach (Member member in state.Members.Where(IsJoiningOrUp).OrderBy(IsSelf))
                Seen(member);
        });
        Receive<ClusterEvent.MemberRemoved>(removed =>
        {
            // After a restart, the new process is seen before the old one is removed.
            UniqueAddress address = removed.Member.UniqueAddress;
            bool isReplaced = _seen.TryGetValue(address.Address, out UniqueAddress? latest) && !latest.Equals(address);
            if (IsSelf(removed.Member) || isReplaced) return;
            _seen.Remove(address.Address);
            bootstrap.Tell(new MemberGone(address.Address));
        });
        Receive<ClusterEvent.IMemberEvent>(changed =>
        {
            if (!IsJoiningOrUp(changed.Member)) return;
            _isMember |= IsSelf(changed.Member);
            if (IsSelf(changed.Member)) _cluster.SendCurrentClusterState(Self);
            else Seen(changed.Member);
        });
        Receive<ClusterEvent.UnreachableMember>(lost => bootstrap.Tell(new MemberUnreachable(lost.Member.Address)));
        Receive<ClusterEvent.ReachableMember>(found => Seen(found.Member));
        Receive<ResendMembers>(_ =>
        {
            bootstrap.Tell(_contacts);
            _cluster.SendCurrentClusterState(Self);
        });
        Receive<ContactPoints>(found =>
        {
            bootstrap.Tell(found);
            bool isNew = !found.Nodes.ToHashSet().SetEquals(_contacts.Nodes);
            _contacts = found;
            if (_isMember || !isNew || found.Nodes.All(node => node.Equals(setup.Self))) return;
            // All nodes use the same order, because the first node may create the Akka cluster alone.
            _cluster.JoinSeedNodes([.. setup.Seeds.Union(found.Nodes.OrderBy(node => $"{node}", StringComparer.Ordinal))]);
        });
        Receive<NodeDisconnected>(lost => bootstrap.Tell(new AssociationLost(lost.Node)));
        Receive<NodeEnded>(bootstrap.Tell);
        Receive<NodeDialed>(bootstrap.Tell);

        void Seen(Member member)
        {
            _seen[member.Address] = member.UniqueAddress;
            bootstrap.Tell(new MemberSeen(member.Address));
        }
    }

    protected override void PreStart()
    {
        Context.System.EventStream.Subscribe(Self, typeof(NodeDisconnected));
        Context.System.EventStream.Subscribe(Self, typeof(NodeEnded));
        Context.System.EventStream.Subscribe(Self, typeof(NodeDialed));
        _cluster.Subscribe(
            Self, ClusterEvent.InitialStateAsSnapshot, typeof(ClusterEvent.IMemberEvent), typeof(ClusterEvent.IReachabilityEvent));
        if (_setup is { Seeds.Count: 0, Discovers: false }) _cluster.Join(_cluster.SelfAddress);
        Cluster cluster = _cluster;
        CoordinatedShutdown.Get(Context.System).AddTask(CoordinatedShutdown.PhaseClusterExiting, "chronik-go-without", () =>
        {
            _ = Task.Delay(LeaveTimeout).ContinueWith(_ =>
            {
                if (!cluster.IsTerminated && cluster.SelfMember.Status == MemberStatus.Leaving) cluster.Down(cluster.SelfAddress);
            }, TaskScheduler.Default);
            return Task.FromResult(Done.Instance);
        });
    }

    protected override void PostStop() => _cluster.Unsubscribe(Self);

    private bool IsSelf(Member member) => member.Address.Equals(_cluster.SelfAddress);

    private static bool IsJoiningOrUp(Member member) => member.Status is MemberStatus.Joining or MemberStatus.WeaklyUp or MemberStatus.Up;
}
