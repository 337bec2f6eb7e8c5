using Akka.Actor;
using Chronik.Broker.Controller;
using Chronik.Broker.Partitions;
using Chronik.Broker.Transport;
using Chronik.Metadata;
using Chronik.Model;
using Chronik.Storage;

namespace Chronik.Broker.Bootstrap;

/// <summary>A node's introduction to other nodes.</summary>
/// <param name="Id">The node's id.</param>
/// <param name="Directory">The id of its data directory.</param>
/// <param name="Incarnation">Identifies the process.</param>
/// <param name="Address">The address of its actor system.</param>
/// <param name="Protocol">
/// The feature levels that it supports. In a cluster the lowest one is the cluster's level, because the node writes nothing older there.
/// </param>
/// <param name="Expect">The number of nodes that create the cluster, as configured on this node.</param>
/// <param name="AgeMs">Age of the process in milliseconds. Of two nodes that cannot share a cluster, the older one stays.</param>
/// <param name="ClusterId">The cluster that its data directory belongs to, or empty.</param>
/// <param name="MetadataVoters">The nodes that created that cluster.</param>
internal sealed record NodeInfo(
    NodeId Id,
    Guid Directory,
    Guid Incarnation,
    string Address,
    ProtocolVersions Protocol,
    int Expect,
    long AgeMs,
    string ClusterId,
    IReadOnlyList<MetadataVoter> MetadataVoters)
{
    /// <summary>The addresses of its seed nodes.</summary>
    public IReadOnlyList<string> Seeds { get; init; } = [];

    /// <summary>The cluster that its own cluster was made from, when a standby took over; otherwise null.</summary>
    public string? Predecessor { get; init; }

    /// <summary>The brokers of its cluster, as far as it knows them. Null without a cluster.</summary>
    public ClusterMembers? Members { get; init; }

    /// <summary>False when a field is missing that every version sends.</summary>
    public bool IsWhole => Address is not null && ClusterId is not null && MetadataVoters is not null && Seeds is not null;

    public bool IsFormed => ClusterId.Length > 0;

    /// <summary>True if its data directory has a level at which this version cannot work.</summary>
    public bool NeedsMigration => IsFormed && Protocol.Min < FeatureLevel.Oldest;

    /// <summary>The address as HOST:PORT, for log messages.</summary>
    public string HostPort() => Address[(Address.IndexOf('@') + 1)..];
}

/// <summary>
/// To /user/chronik/forming of another node: introduces the sender. Answered with <see cref="Welcome"/> or <see cref="JoinRejected"/>.
/// </summary>
internal sealed record Hello(NodeInfo From) : IRpcMessage;

/// <summary>Introduces the sender, and accepts the receiver into its cluster.</summary>
internal sealed record Welcome(NodeInfo From) : IRpcMessage;

/// <summary>Introduces the sender, and says why the two nodes cannot share a cluster.</summary>
/// <param name="From">The sender.</param>
/// <param name="Reason">Names both nodes.</param>
/// <param name="IsOtherCluster">True when the nodes belong to different clusters.</param>
internal sealed record JoinRejected(NodeInfo From, string Reason, bool IsOtherCluster) : IRpcMessage;

/// <summary>To every known node: proposes to create a cluster. Answered with <see cref="Accepted"/> or <see cref="Withdrawn"/>.</summary>
/// <param name="From">The proposer.</param>
/// <param name="ClusterId">The id of the new cluster.</param>
/// <param name="MetadataVoters">The first voters of the metadata.</param>
internal sealed record Propose(NodeInfo From, string ClusterId, IReadOnlyList<MetadataVoter> MetadataVoters) : IRpcMessage
{
    /// <summary>Higher than the round of every proposal that the proposer has heard of.</summary>
    public long Round { get; init; }

    /// <summary>All nodes that must accept before the cluster is created, voters or not.</summary>
    public IReadOnlyList<MetadataVoter> Participants { get; init; } = MetadataVoters;
}

/// <summary>
/// To the proposer: the sender has written its promise to disk. It will accept no earlier proposal. It will accept a later one only if that
/// leaves this one without a majority, or after this one is withdrawn.
/// </summary>
internal sealed record Accepted(string Address, string ClusterId) : IRpcMessage;

/// <summary>
/// To the proposer: the sender does not take part. From the proposer: the proposal is withdrawn, and no cluster was created.
/// </summary>
internal sealed record Withdrawn(string Address, string ClusterId) : IRpcMessage
{
    /// <summary>The sender's data directory.</summary>
    public Guid Directory { get; init; }

    /// <summary>The highest round that the sender has heard of.</summary>
    public long Round { get; init; }
}

/// <summary>To every known node: all have accepted, and the cluster exists.</summary>
internal sealed record Formed(string ClusterId, IReadOnlyList<MetadataVoter> MetadataVoters) : IRpcMessage
{
    /// <summary>The feature level of the new cluster.</summary>
    public int Level { get; init; } = FeatureLevel.Oldest;
}

/// <summary>
/// To bootstrap: a member of the Akka cluster has this address. This node's own address comes last: then all members that joined before
/// this node are known.
/// </summary>
internal sealed record MemberSeen(Address Address);

/// <summary>To /user/chronik/membership: asks it to send all members again.</summary>
internal sealed class ResendMembers
{
    public static readonly ResendMembers Instance = new();
}

/// <summary>To bootstrap: a member is unreachable.</summary>
internal sealed record MemberUnreachable(Address Address);

/// <summary>To bootstrap: a member has left the Akka cluster.</summary>
internal sealed record MemberGone(Address Address);

/// <summary>To bootstrap: the connection to an address has ended.</summary>
internal sealed record AssociationLost(Address Address);

/// <summary>
/// To /user/chronik/membership, which forwards it to bootstrap: addresses from discovery, where other nodes may run. Replaces the previous
/// ones. Seed nodes stay.
/// </summary>
internal sealed record ContactPoints(IReadOnlyList<Address> Nodes);

/// <param name="Node">Shared by the node's actors.</param>
/// <param name="Self">The address of this actor system.</param>
/// <param name="Incarnation">Identifies this process.</param>
/// <param name="Expect">The number of nodes that create a cluster.</param>
/// <param name="Reach">Finds an actor of another system by its path below /user.</param>
/// <param name="Others">Receives the other nodes.</param>
/// <param name="Progress">Called once a second with one line that says what bootstrap waits for.</param>
/// <param name="HasMembership">True when Akka.Cluster reports the members.</param>
/// <param name="Refused">Called once with the reason why this node cannot be in this cluster. Bootstrap then ends.</param>
internal sealed record ClusterBootstrapSetup(
    NodeContext Node,
    Address Self,
    Guid Incarnation,
    int Expect,
    Func<Address, string, ICanTell> Reach,
    PeerRegistry Others,
    Action<string> Progress,
    bool HasMembership,
    Action<string> Refused)
{
    /// <summary>The seed nodes. A node without seed nodes creates its own cluster, unless <see cref="Discovers"/>.</summary>
    public IReadOnlyList<Address> Seeds { get; init; } = [];

    /// <summary>
    /// The brokers in the metadata on this node's disk, committed or not. This node greets them, too, until the metadata has a leader.
    /// </summary>
    public ClusterMembers Stored { get; init; } = ClusterMembers.None;

    /// <summary>Most of these brokers must run this version before a <see cref="Migration"/>.</summary>
    public IReadOnlyList<NodeId> LastLive { get; init; } = [];

    /// <summary>True when discovery sends <see cref="ContactPoints"/> to this node.</summary>
    public bool Discovers { get; init; }

    /// <inheritdoc cref="ClusterOptions.HasFixedPort"/>
    public bool HasFixedPort { get; init; } = true;

    /// <summary>True while the metadata has a known leader.</summary>
    public Func<bool> IsLed { get; init; } = () => false;

    /// <summary>Called when this node learns that it was removed from its cluster while it was away. Bootstrap then ends.</summary>
    public Action Left { get; init; } = () => { };

    public Func<string> NewClusterId { get; init; } = NodeIdentity.NewClusterId;

    public ProtocolVersions Protocol { get; init; } = ProtocolVersions.Current;

    /// <summary>How often this node greets nodes that it has not met.</summary>
    public TimeSpan GreetInterval { get; init; } = TimeSpan.FromMilliseconds(250);

    /// <summary>
    /// How long a node of another cluster waits for its own cluster before it exits. Also, how long a silent node that is known delays the
    /// creation of a cluster, and how long a node that knows no other listens for greetings before it creates one.
    /// </summary>
    public TimeSpan SilenceTimeout { get; init; } = TimeSpan.FromSeconds(3);
}
