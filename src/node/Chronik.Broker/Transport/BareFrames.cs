using System.Collections.Concurrent;
using Akka.Actor;

namespace Chronik.Broker.Transport;

/// <summary>
/// Carries pings on Akka.Remote's connections, but without its envelopes and actors. Those cost more than the system calls, and an idle
/// node does little else. A bare frame may overtake other messages. Thread-safe.
/// </summary>
internal sealed class BareFrames : IExtension
{
    // The connections that this node opened, by HOST:PORT, if the other end reads bare frames. They are delegates, because a node without
    // a cluster must not load Akka.Remote's types.
    private readonly ConcurrentDictionary<string, Func<byte[], bool>> _connections = new(StringComparer.Ordinal);

    /// <summary>Takes the frames that arrive, on the connection's thread. Without a receiver they are dropped.</summary>
    public Action<PeerFrame>? Receiver { get; set; }

    public static BareFrames Of(ActorSystem system) => system.WithExtension<BareFrames, Provider>();

    /// <summary>A way to send frames to a node. It returns false while there is no such connection.</summary>
    public Func<byte[], bool> SenderTo(Address address)
    {
        string node = $"{address.Host}:{address.Port}";
        return frame => _connections.TryGetValue(node, out Func<byte[], bool>? write) && write(frame);
    }

    public void Add(string node, Func<byte[], bool> write) => _connections[node] = write;

    public void Remove(string node, Func<byte[], bool> write) => _connections.TryRemove(KeyValuePair.Create(node, write));

    public void Receive(byte[] frame) => Receiver?.Invoke(new PeerFrame(frame));

    public sealed class Provider : ExtensionIdProvider<BareFrames>
    {
        public override BareFrames CreateExtension(ExtendedActorSystem system) => new();
    }
}
