using System.Text.Json;
using Chronik.Broker;
using Chronik.Broker.Controller;
using Chronik.Broker.Operations;
using Chronik.Broker.Partitions;
using Chronik.Broker.Restarts;
using Chronik.Broker.Schedules;
using Chronik.Broker.Schemas;
using Chronik.Model;

namespace Chronik.Simulation.Services;

/// <summary>Carries calls between nodes in their production format, in place of Akka.Remote. Some arrive after their timeout.</summary>
internal sealed class NodeCalls(Simulation sim, SimRandom random)
{
    private const long TimeoutMicros = 700_000;

    public NodeId LeaderOf(Node asking, PartitionId id)
    {
        int group = sim.IndexOf(id);
        return asking.Replicas[group] is { IsLeading: true } ? asking.Self : sim.Leader(group)?.Node.Self ?? NodeId.None;
    }

    /// <summary>Null if no answer comes in time.</summary>
    public Task<object?> AskAsync(Node from, NodeId to, IRpcMessage request)
    {
        if (!to.IsSome) return Task.FromResult<object?>(null);
        Node other = sim.Nodes[to.Value];
        TaskCompletionSource<object?> answer = new();
        if (request is not DescribeSync) from.Plan(TimeoutMicros, () => answer.TrySetResult(null)); // That one has its own, longer limit.
        Send(from, other, request, arrived => other.Services!.Tasks.Run(async () =>
            Send(other, from, await AnswerAsync(other.Services, arrived), reply => answer.TrySetResult(reply))));
        return answer.Task;
    }

    private async Task<object> AnswerAsync(NodeServices services, object request) => request switch
    {
        AppendDelivery move => await services.Moves.AppendHereAsync(move),
        FindWaiting question => await services.Schedules.Search.FindHereAsync(question),
        DescribeEndOffsets ends => LeaderEndOffsets.Of(services.Partitions, ends),
        DescribeSync => WithPlant(await services.Sync.AnswerAsync()),
        AppendSchemas append => await services.SchemaLog.AppendHereAsync(append),
        _ => WithPlant(await services.SchemaLog.ReadHereAsync((ReadSchemas)request)),
    };

    private SchemaPage WithPlant(SchemaPage page) => sim.Plant.Shell == ShellFault.MissTombstones ? page with { TombstonesTo = 0 } : page;

    private SyncDescribed WithPlant(SyncDescribed answer) => sim.Plant.Shell switch
    {
        ShellFault.ClaimInSync => answer with { Behind = [] },
        ShellFault.HideUnreachable => answer with { Unreachable = [] },
        _ => answer,
    };

    private void Send(Node from, Node to, object message, Action<object> arrived)
    {
        byte[] bytes = JsonSerializer.SerializeToUtf8Bytes(message, message.GetType(), RpcJson.Wire);
        if (bytes.Length > DeliveryRouter.CallBytes(Parameters.DeliveryBytes)) return;
        if (message is AppendDelivery or DeliveryAppended) sim.Moves.MayKill(random.Chance(0.5) ? from : to);
        bool hasArrived = false;
        from.Contacts.Send(new Envelope { From = from.Id, To = to.Id, Call = Arrive });

        void Arrive()
        {
            if (hasArrived) return; // A connection repeats nothing.
            hasArrived = true;
            long delay = random.Chance(0.02) ? random.Between(0, 3_000_000) : 0;
            to.Plan(delay, () => arrived(JsonSerializer.Deserialize(bytes, message.GetType(), RpcJson.Wire)!));
        }
    }
}
