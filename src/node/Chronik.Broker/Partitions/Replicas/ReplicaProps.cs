using Akka.Actor;
using Chronik.Metadata;

namespace Chronik.Broker.Partitions;

/// <summary>
/// Creates a <see cref="ReplicaActor"/>. A node creates thousands at once. For each of them, Props.Create would build an expression and
/// find the constructor by reflection, and WithDispatcher would parse HOCON.
/// </summary>
internal sealed class ReplicaProps(NodeContext node, ReplicaSpec spec)
    : Props(TopicNames.IsInternal(spec.Name.Topic) ? OnDefaultDispatcher : OnReplicaDispatcher, typeof(ReplicaActor), [node, spec])
{
    private static readonly Deploy OnDefaultDispatcher = new();
    private static readonly Deploy OnReplicaDispatcher = OnDefaultDispatcher.WithDispatcher(ReplicaExecutor.Dispatcher);

#pragma warning disable AK1000 // ActorOf calls this method.
    public override ActorBase NewActor() => new ReplicaActor(node, spec);
#pragma warning restore AK1000
}
