using System.Collections.Concurrent;
using System.Collections.Immutable;
using Akka.Actor;
using Chronik.Model;

namespace Chronik.Broker.Transport;

/// <summary>The receivers of other nodes' messages: each Raft group's replica on this node, and its other members. Thread-safe.</summary>
internal sealed class HostedGroups
{
    private readonly ConcurrentDictionary<PartitionId, Hosted> _hosted = new();

    public void Set(PartitionId partitionId, IActorRef replica, ImmutableArray<NodeId> members) =>
        _hosted[partitionId] = new Hosted(replica, members);

    public void Remove(PartitionId partitionId) => _hosted.TryRemove(partitionId, out _);

    public IActorRef? Find(PartitionId partitionId) => _hosted.TryGetValue(partitionId, out Hosted? hosted) ? hosted.Replica : null;

    /// <summary>Tells every replica that has a member on the node.</summary>
    public void Tell(PeerStatus status)
    {
        foreach (Hosted hosted in _hosted.Values)
            if (hosted.Members.Contains(status.Node))
                hosted.Replica.Tell(status, ActorRefs.NoSender);
    }

    private sealed record Hosted(IActorRef Replica, ImmutableArray<NodeId> Members);
}
