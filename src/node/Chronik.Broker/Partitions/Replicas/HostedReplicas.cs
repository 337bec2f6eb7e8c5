using System.Collections.Immutable;
using Akka.Actor;
using Chronik.Metadata;
using Chronik.Model;

namespace Chronik.Broker.Partitions;

/// <summary>The replicas that are assigned to this node, and the actors of those that run.</summary>
internal sealed class HostedReplicas
{
    // Actors from their creation to their end; LocalPartitions knows a replica only after its constructor has run.
    private readonly Dictionary<TopicId, Dictionary<int, IActorRef>> _actors = [];
    private readonly Dictionary<IActorRef, PartitionId> _running = [];

    public Dictionary<PartitionId, ReplicaAssigned> Assigned { get; } = [];

    /// <summary>The metadata of partitions that were moved.</summary>
    public Dictionary<PartitionId, PartitionImage> Images { get; } = [];

    public ImmutableArray<NodeId> Standbys { get; set; } = [];

    public IEnumerable<IActorRef> Running => _running.Keys;

    public IActorRef? ActorOf(PartitionId partitionId) =>
        _actors.TryGetValue(partitionId.Topic, out Dictionary<int, IActorRef>? replicas)
            ? replicas.GetValueOrDefault(partitionId.Partition)
            : null;

    public IEnumerable<IActorRef> ActorsOf(TopicId topic) =>
        _actors.TryGetValue(topic, out Dictionary<int, IActorRef>? replicas) ? replicas.Values : [];

    public void Add(PartitionId partitionId, IActorRef actor)
    {
        _running.Add(actor, partitionId);
        if (!_actors.TryGetValue(partitionId.Topic, out Dictionary<int, IActorRef>? replicas))
        {
            replicas = [];
            _actors.Add(partitionId.Topic, replicas);
        }

        replicas.Add(partitionId.Partition, actor);
    }

    /// <summary>Removes an actor that has ended. Returns false when it was not a replica's.</summary>
    public bool Remove(IActorRef actor, out PartitionId partitionId)
    {
        if (!_running.Remove(actor, out partitionId)) return false;
        Dictionary<int, IActorRef> replicas = _actors[partitionId.Topic];
        replicas.Remove(partitionId.Partition);
        if (replicas.Count == 0) _actors.Remove(partitionId.Topic);
        return true;
    }
}
