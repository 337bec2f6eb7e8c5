using Akka.Actor;
using Chronik.Broker.Partitions;
using Chronik.Model;

namespace Chronik.Simulation;

/// <summary>Stands for a replica's actor behind the production <see cref="Partition"/>: the mailbox for the node's services.</summary>
internal sealed class ReplicaGateway(ReplicaHost host) : MinimalActorRef
{
    private readonly Queue<object> _waiting = new();

    public override ActorPath Path => ActorRefs.Nobody.Path;

    public override IActorRefProvider Provider => throw new NotSupportedException("The simulation has no actor system.");

    /// <summary>Refuses the waiting requests, because the replica has ended.</summary>
    public void End()
    {
        while (_waiting.TryDequeue(out object? message))
        {
            (message as AppendRequest)?.Refuse(KafkaError.NotLeaderOrFollower, "the replica has ended");
            (message as FindIds)?.Refuse();
            (message as ConfirmRead)?.Reader.Confirmed(isCurrent: false);

            // The sender may be within a call of its dispatcher, where no actor's answer can reach it.
            if (message is ShareRequest request) host.Node.Plan(0, () => request.Input.Refuse(KafkaError.NotLeaderOrFollower));
        }
    }

    protected override void TellInternal(object message, IActorRef sender)
    {
        _waiting.Enqueue(message);
        if (host.HasEnded) End();
        else host.Node.Plan(0, () => host.Take(() => host.Input(TakeNext)));
    }

    private void TakeNext()
    {
        switch (_waiting.Dequeue())
        {
            case TaskDue due:
                host.Replica.TaskDue(due.Task);
                break;
            case AppendRequest append:
                host.Replica.Append(append);
                break;
            case ConfirmRead read when host.Sim.Plant.Shell == ShellFault.SkipReadIndex:
                read.Reader.Confirmed(isCurrent: true);
                break;
            case ConfirmRead read:
                host.Reads.Add(read.Reader);
                break;
            case FindIds question:
                question.AnswerFrom(host.Replica);
                break;
            case ShareRequest request:
                host.Sim.Shares!.Carry(host, request.Input);
                break;
            case ReportDamage damage:
                host.Replica.ReportDamage(damage.Reason);
                break;
            case var unknown:
                throw new SimulationFailure($"the simulator does not carry {unknown}");
        }
    }
}
