using Akka.Actor;

namespace Chronik.Broker;

/// <summary>/user/chronik/rpc: receives the requests of other nodes, and passes each to its handler in <see cref="RpcTable"/>.</summary>
/// <remarks>
/// <code>
///   another node's NodeRpcClient -- request --> rpc --> an actor or a service of this node, which answers the sender
/// </code>
/// </remarks>
internal sealed class RpcActor(RpcReceivers receivers) : UntypedActor
{
    public const string Name = "rpc";

    protected override void OnReceive(object message)
    {
        if (RpcTable.FindHandler(message.GetType()) is { } handler) handler(receivers, message, Sender);
        else Unhandled(message);
    }
}
