using Akka.Actor;
using Chronik.Metadata;
using Chronik.Model;

namespace Chronik.Broker.Bootstrap;

/// <summary>
/// The brokers of a cluster, from its metadata up to an offset. Each node has a list from its own disk, and sends the newest list that it
/// knows to every node that it meets.
/// </summary>
/// <param name="End">The first metadata record that the list does not include.</param>
/// <param name="Brokers">The brokers.</param>
internal sealed record ClusterMembers(KafkaOffset End, IReadOnlyList<ClusterMember> Brokers)
{
    public static readonly ClusterMembers None = new(KafkaOffset.Unknown, []);

    /// <summary>False when a message of another node lacks a part.</summary>
    public bool IsWhole => Brokers is not null && Brokers.All(broker => broker is not null);

    /// <param name="read">The metadata, and the first record after it.</param>
    /// <param name="self">This actor system's address. The others differ in host and port.</param>
    public static ClusterMembers Of((MetadataImage Image, KafkaOffset End) read, Address self) => new(
        read.End,
        [
            .. read.Image.Brokers.Values.Select(broker => new ClusterMember(
                broker.Id, broker.Directory, broker.ForBrokers is { } akka ? $"{self.WithHost(akka.Host).WithPort(akka.Port)}" : null)),
        ]);

    /// <summary>The addresses of all other brokers that have registered one.</summary>
    public IEnumerable<Address> AddressesBeside(NodeId self)
    {
        foreach (ClusterMember broker in Brokers)
            if (broker.Id != self && broker.Address is { } text && Address.TryParse(text, out Address address)) yield return address;
    }

    public ClusterMember? Find(NodeId id) => Brokers.FirstOrDefault(broker => broker.Id == id);

    /// <summary>True when the node is a broker and still has the data directory that it registered.</summary>
    public bool Has(NodeInfo? node) =>
        node is not null && Find(node.Id) is { } broker && (broker.Directory == node.Directory || broker.Directory == Guid.Empty);
}

/// <param name="Id">The broker's id.</param>
/// <param name="Directory">Its data directory; empty when it registered before directories had ids.</param>
/// <param name="Address">The address of its actor system; null when its version does not register one.</param>
internal sealed record ClusterMember(NodeId Id, Guid Directory, string? Address);
