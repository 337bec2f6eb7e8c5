using Chronik.Model;
using Chronik.Raft;

namespace Chronik.Broker.Transport;

/// <summary>To a replica: a message of another member. The replica must release the payloads of its entries.</summary>
internal sealed record PeerMessage(RaftMessage Message) : IRefusable
{
    public void Release() => new Outgoing(default, Message, null).Release();

    void IRefusable.Refuse() => Release();
}

/// <summary>To a replica: the node of another member is lost or stalled, or is back.</summary>
internal sealed record PeerStatus(NodeId Node, bool IsLost)
{
    /// <summary>True when the node's process has certainly ended.</summary>
    public bool HasEnded { get; init; }
}

/// <summary>To a replica: the node no longer leads the group, or is stalled.</summary>
internal sealed record LeaderGone(NodeId Node);
