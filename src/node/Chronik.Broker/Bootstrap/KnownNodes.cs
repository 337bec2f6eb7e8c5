using Akka.Actor;
using Chronik.Metadata;
using Chronik.Model;

namespace Chronik.Broker.Bootstrap;

/// <summary>The nodes that this one has met or heard of, by the address of their actor systems.</summary>
internal sealed class KnownNodes(ClusterBootstrapSetup setup)
{
    private readonly Dictionary<Address, KnownNode> _nodes = [];
    private MetadataImage? _ownImage;
    private ClusterMembers _own = ClusterMembers.None;
    private ClusterMembers? _received; // From another node.

    public IReadOnlyDictionary<Address, KnownNode> All => _nodes;

    /// <summary>The addresses where this node looks for others: the seed nodes, and the latest from discovery.</summary>
    public IReadOnlyList<Address> Contacts { get; private set; } = setup.Seeds;

    /// <summary>Replaces the addresses from discovery. Nodes that were met stay.</summary>
    public void Update(ContactPoints found) => Contacts = [.. setup.Seeds.Union(found.Nodes)];

    /// <summary>The introductions of the nodes that can share a cluster with this one.</summary>
    public IEnumerable<NodeInfo> Introductions => _nodes.Values.Select(node => node.Introduction).OfType<NodeInfo>();

    /// <summary>The brokers in this node's own metadata. The list is kept, because an idle node looks at it every second.</summary>
    public ClusterMembers OwnMembers
    {
        get
        {
            (MetadataImage Image, KafkaOffset End) read = setup.Node.Metadata.LastRead;
            if (ReferenceEquals(read.Image, _ownImage) && read.End == _own.End) return _own;
            _own = ClusterMembers.Of(read, setup.Self);
            _ownImage = read.Image;
            return _own;
        }
    }

    /// <summary>The newer one of <see cref="OwnMembers"/> and the latest list from another node.</summary>
    public ClusterMembers Members => NewerOf(OwnMembers);

    /// <summary>The newer one of this list and the latest list from another node.</summary>
    public ClusterMembers NewerOf(ClusterMembers own) => _received is { } received && received.End > own.End ? received : own;

    public void Update(ClusterMembers received)
    {
        if (_received is null || received.End > _received.End) _received = received;
    }

    public KnownNode? Find(Address address) => _nodes.GetValueOrDefault(address);

    /// <summary>The address of the node with this data directory, if the node is present.</summary>
    public Address? Find(Guid directory)
    {
        if (directory == setup.Node.Storage.Identity.DirectoryId) return setup.Self;
        foreach ((Address address, KnownNode node) in _nodes)
            if (node.Introduction?.Directory == directory) return address;
        return null;
    }

    public KnownNode FindOrAdd(Address address)
    {
        if (_nodes.TryGetValue(address, out KnownNode? node)) return node;
        node = new KnownNode { HeardAt = setup.Node.Time.GetTimestamp() };
        _nodes.Add(address, node);
        return node;
    }

    public void Remove(Address address) => _nodes.Remove(address);

    /// <summary>True when a node was silent for so long that it is not waited for.</summary>
    public bool HasTimedOut(KnownNode node) => setup.Node.Time.GetElapsedTime(node.HeardAt) >= setup.SilenceTimeout;
}

internal sealed class KnownNode
{
    /// <summary>The node's introduction. Null before it arrives, and when the node cannot be in this cluster.</summary>
    public NodeInfo? Introduction { get; set; }

    /// <summary>When the node introduced itself last, or when this node first heard of it.</summary>
    public long HeardAt { get; set; }

    /// <summary>The node's cluster, if it is not this node's.</summary>
    public string? OtherCluster { get; set; }

    /// <summary>True when the node's seed nodes include this node. Known only of nodes of other clusters.</summary>
    public bool HasThisAsSeed { get; set; }

    /// <summary>The process that was last told why it cannot be in this cluster.</summary>
    public Guid RefusedIncarnation { get; set; }

    public bool IsConnected { get; set; }

    /// <summary>The process (<see cref="NodeInfo.Incarnation"/>) that the hub was last told to connect to.</summary>
    public Guid ConnectedTo { get; set; }
}
