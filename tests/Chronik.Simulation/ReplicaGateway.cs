using Akka.Actor;
using Chronik.Broker.Partitions;
using Chronik.Model;

namespace Chronik.Simulation;

/// <summary>Stands for a replica's actor behind the production <see cref="Partition"/>, which checks the lease before requests.</summary>
internal sealed class ReplicaGateway : MinimalActorRef
{
    private readonly ReplicaHost _host;

    private ReplicaGateway(ReplicaHost host) => _host = host;

    public override ActorPath Path => ActorRefs.Nobody.Path;

    public override IActorRefProvider Provider => throw new NotSupportedException("The simulation has no actor system.");

    public static Partition PartitionOf(ReplicaHost host) => new(
        new TopicPartition(host.Check.Name, 0), host.Id, new ReplicaGateway(host), host.View, host.Replica.Lease, host.Replica.Statistics);

    protected override void TellInternal(object message, IActorRef sender)
    {
        if (message is TaskDue due) _host.Node.Plan(0, () => _host.Take(() => _host.Input(() => _host.Replica.TaskDue(due.Task))));
    }
}
