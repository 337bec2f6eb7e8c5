using Akka.Actor;

namespace Chronik.Broker.Transport;

/// <summary>
/// For tests: cuts the links from this actor system to other nodes. Open connections end, and new ones fail as if the network were cut.
/// Thread-safe.
/// </summary>
internal sealed class BrokenLinks : IExtension
{
    private readonly HashSet<string> _nodes = new(StringComparer.Ordinal); // As HOST:PORT. Also the lock.

    /// <summary>Raised for each node whose link is cut.</summary>
    internal event Action<string>? Broken;

    public static BrokenLinks Of(ActorSystem system) => system.WithExtension<BrokenLinks, Provider>();

    /// <summary>Cuts this side of the link; the other node must cut its side, too.</summary>
    /// <param name="node">The node's public address, as HOST:PORT.</param>
    public void Break(string node)
    {
        lock (_nodes) _nodes.Add(node);
        Broken?.Invoke(node);
    }

    public void Mend(string node)
    {
        lock (_nodes) _nodes.Remove(node);
    }

    internal bool Has(string node)
    {
        lock (_nodes) return _nodes.Contains(node);
    }

    public sealed class Provider : ExtensionIdProvider<BrokenLinks>
    {
        public override BrokenLinks CreateExtension(ExtendedActorSystem system) => new();
    }
}
