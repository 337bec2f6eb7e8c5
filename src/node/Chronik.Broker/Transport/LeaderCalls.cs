using Chronik.Broker.Controller;
using Chronik.Model;

namespace Chronik.Broker.Transport;

/// <summary>Asks the leader of a partition, on this node or on another one. Thread-safe.</summary>
/// <remarks>
/// The simulator runs this class and its callers in virtual time, through a <see cref="SynchronizationContext"/>. So they await without
/// ConfigureAwait(false). The threads of a broker have no such context.
/// </remarks>
/// <param name="ask">Asks another node; returns null if no answer comes.</param>
internal sealed class LeaderCalls(NodeId self, Func<PartitionId, NodeId> leaderOf, Func<NodeId, IRpcMessage, Task<object?>> ask)
{
    public NodeId LeaderOf(PartitionId id) => leaderOf(id);

    /// <summary>Null if no leader answers.</summary>
    public async Task<TAnswer?> AskAsync<TRequest, TAnswer>(PartitionId id, TRequest request, Func<TRequest, Task<TAnswer>> answerHere)
        where TRequest : IRpcMessage
        where TAnswer : class
    {
        NodeId leader = leaderOf(id);
        return leader == self ? await answerHere(request) : await ask(leader, request) as TAnswer;
    }
}
