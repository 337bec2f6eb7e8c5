using System.Collections.Concurrent;
using Akka.Actor;
using Chronik.Model;

namespace Chronik.Broker.Transport;

/// <summary>The other nodes of the cluster, with their data directories and addresses. Thread-safe.</summary>
internal sealed class PeerRegistry
{
    private readonly ConcurrentDictionary<NodeId, PeerEntry> _peers = new();

    public ICollection<PeerEntry> All => _peers.Values;

    public PeerEntry? Find(NodeId node) => _peers.GetValueOrDefault(node);

    public void Set(PeerEntry peer) => _peers[peer.Id] = peer;
}

/// <param name="Rpc">The node's actor /user/chronik/rpc.</param>
internal sealed record PeerEntry(NodeId Id, Guid Directory, Address Address, ICanTell Rpc);
