using Akka.Actor;
using Chronik.Broker.Controller;
using Chronik.Broker.Partitions;
using Chronik.Broker.Threads;
using Chronik.Broker.Transport;
using Chronik.Model;

namespace Chronik.Broker.Coordinators;

/// <summary>Asks other nodes on behalf of this node's coordinators. Thread-safe.</summary>
internal sealed class NodeRpcClient(NodeContext node, PeerRegistry others)
{
    public static readonly TimeSpan RequestTimeout = TimeSpan.FromSeconds(10);

    private static readonly TimeSpan LossInterval = TimeSpan.FromMilliseconds(50);

    /// <summary>Returns null when the other node is lost, or does not answer in time.</summary>
    public async Task<object?> AskAsync(NodeId other, IRpcMessage message)
    {
        if (!other.IsSome || !node.Peers.IsAlive(other) || others.Find(other) is not { } peer) return null;
        try
        {
            Task<object> answer = peer.Rpc.Ask<object>(message, RequestTimeout);
            while (await Task.WhenAny(answer, Task.Delay(LossInterval)).ConfigureAwait(false) != answer)
            {
                if (node.Peers.IsAlive(other)) continue;
                answer.Abandon();
                return null; // The node was lost.
            }

            return await answer.ConfigureAwait(false);
        }
        catch (Exception e) when (e is AskTimeoutException or TimeoutException)
        {
            return null;
        }
    }
}
