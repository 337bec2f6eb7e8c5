using Akka.Actor;
using Chronik.Broker.Controller;
using Chronik.Broker.Threads;
using Chronik.Model;

namespace Chronik.Broker.Transport;

/// <summary>Sends all requests to /user/chronik/rpc of other nodes. <c>RpcTable</c> lists the requests. Thread-safe.</summary>
/// <remarks>
/// Most callers use <see cref="AskAsync"/>. A caller that must report why there is no answer first checks the node itself, and then uses
/// <see cref="AskUntilLostAsync"/> or <see cref="AskUntilTimeoutAsync"/>.
/// </remarks>
internal sealed class NodeRpcClient(PeerHub peers, PeerRegistry registry)
{
    public static readonly TimeSpan RequestTimeout = TimeSpan.FromSeconds(10);

    private static readonly TimeSpan LossCheckInterval = TimeSpan.FromMilliseconds(50);

    // A stalled node answers at once what needs no blocked replica, and the rest perhaps never.
    private static readonly TimeSpan StalledTimeout = TimeSpan.FromMilliseconds(300);

    /// <summary>True once this node knows the other one's address. It never forgets an address.</summary>
    public bool IsKnown(NodeId node) => registry.Find(node) is not null;

    public bool IsReachable(NodeId node) => node.IsSome && peers.IsAlive(node) && IsKnown(node);

    /// <summary>Sends a message that has no answer, unless the node is unknown.</summary>
    public void Tell(NodeId node, IRpcMessage message, IActorRef? sender) => registry.Find(node)?.Rpc.Tell(message, sender);

    /// <summary>Returns null if the node is unreachable, is lost meanwhile, or does not answer in <see cref="RequestTimeout"/>.</summary>
    public async Task<object?> AskAsync(NodeId node, IRpcMessage request)
    {
        if (!IsReachable(node)) return null;
        try
        {
            return await AskUntilLostAsync(node, request, RequestTimeout).ConfigureAwait(false);
        }
        catch (Exception e) when (e is AskTimeoutException or TimeoutException)
        {
            return null;
        }
    }

    /// <summary>Asks a known node. Returns null once the node is lost, or stalled and late; it may still carry out the request.</summary>
    /// <exception cref="AskTimeoutException">The node has not answered in time.</exception>
    public async Task<object?> AskUntilLostAsync(NodeId node, IRpcMessage request, TimeSpan timeout)
    {
        long askedAt = TimeProvider.System.GetTimestamp();
        Task<object> answer = AskUntilTimeoutAsync<object>(node, request, timeout);
        while (await Task.WhenAny(answer, Task.Delay(LossCheckInterval)).ConfigureAwait(false) != answer)
        {
            bool isStuck = peers.Fitness.Of(node).IsStalled && TimeProvider.System.GetElapsedTime(askedAt) > StalledTimeout;
            if (peers.IsAlive(node) && !isStuck) continue;
            answer.Abandon();
            return null;
        }

        return await answer.ConfigureAwait(false);
    }

    /// <summary>Asks a known node, and keeps waiting even if the node is lost meanwhile.</summary>
    /// <exception cref="AskTimeoutException">The node has not answered in time.</exception>
    public Task<TAnswer> AskUntilTimeoutAsync<TAnswer>(NodeId node, IRpcMessage request, TimeSpan timeout) =>
        registry.Find(node)!.Rpc.Ask<TAnswer>(request, timeout);
}
