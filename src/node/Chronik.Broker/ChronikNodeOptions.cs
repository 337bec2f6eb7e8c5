using System.Collections.Immutable;
using Akka.Actor;
using Chronik.Broker.Partitions;
using Chronik.Groups;
using Chronik.Metadata;
using Chronik.Model;
using Chronik.Replication;
using Chronik.Security;

namespace Chronik.Broker;

internal sealed record ChronikNodeOptions
{
    /// <summary>The addresses for clients.</summary>
    public required ImmutableArray<BrokerEndpoint> Endpoints { get; init; }

    public string? Rack { get; init; }

    public string? DataCenter { get; init; }

    public BrokerSettings Settings { get; init; } = new();

    /// <summary>Decides which records dead letters may copy; null unless ACLs are enforced.</summary>
    internal Authorizer? Authorizer { get; init; }

    public PartitionLimits Limits { get; init; } = new();

    public GroupLimits GroupLimits { get; init; } = new();

    /// <summary>
    /// The newest feature level that the node supports. Only tests lower it, to imitate an older version; then its storage needs the same
    /// value.
    /// </summary>
    public int NewestLevel { get; init; } = FeatureLevel.Newest;

    /// <summary>True when the node balances partitions over the brokers while it is the controller.</summary>
    public bool Balances { get; init; }

    /// <summary>
    /// True when a restarted node serves clients before it reaches a controller. False where users or ACLs admit them: the saved metadata
    /// may still have a user that was locked out.
    /// </summary>
    public bool ServesSavedMetadata { get; init; } = true;

    /// <summary>
    /// The object store that committed records are copied to, or null. <see cref="BrokerSettings.HasObjectStore"/> must match.
    /// </summary>
    public ObjectStoreOptions? ObjectStore { get; init; }

    /// <summary>Null for a node that runs alone.</summary>
    public ClusterOptions? Cluster { get; init; }

    /// <summary>After this silence of the leader, followers start an election, at the latest after twice this time.</summary>
    public TimeSpan ElectionTimeout { get; init; } = TimeSpan.FromMilliseconds(500);

    /// <summary>
    /// Makes the credentials that a new cluster begins with. Called once, on the first controller. A failure stops the node.
    /// </summary>
    public Func<IReadOnlyList<ScramChanged>> FirstUsers { get; init; } = () => [];

    /// <summary>
    /// If the metadata log has more records than this, and most are outdated, the controller writes the current state again so that the
    /// older records can be deleted. A low value causes frequent writes. A high value slows down each start, which reads about 1,000,000
    /// records a second.
    /// </summary>
    internal long MetadataLogRecords { get; init; } = 10_000;
}

internal sealed record ClusterOptions
{
    /// <summary>Number of nodes that must be present to create a cluster.</summary>
    public int BootstrapExpect { get; init; } = 1;

    /// <summary>
    /// The seed nodes' addresses, such as akka.tcp://chronik@host:9192. They must be the same as the actor system's seed nodes. A node
    /// without seed nodes creates its own cluster, and other nodes name it as theirs.
    /// </summary>
    public IReadOnlyList<string> Seeds { get; init; } = [];

    /// <summary>
    /// True when <see cref="ChronikNode.Meet"/> will supply addresses. Then a node without seed nodes does not create its own cluster.
    /// </summary>
    public bool Discovers { get; init; }

    /// <summary>Called once a second until this node belongs to a cluster, with one line that says what the node waits for.</summary>
    public Action<string> Progress { get; init; } = _ => { };

    /// <summary>False if the system chooses the port for other nodes. Then no earlier cluster knows this node's address.</summary>
    internal bool HasFixedPort { get; init; } = true;

    /// <summary>The address of this node's actor system; null for the system's own.</summary>
    internal Address? Self { get; init; }

    /// <summary>Finds an actor of another node by its path below /user; null for the actor system's own method.</summary>
    internal Func<Address, string, ICanTell>? Reach { get; init; }

    /// <summary>An unreachable broker is recorded as down after this time.</summary>
    internal TimeSpan FenceAfter { get; init; } = TimeSpan.FromSeconds(10);
}
