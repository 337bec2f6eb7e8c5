using Chronik.Model;

namespace Chronik.Replication;

/// <summary>This node's knowledge of itself and of the other nodes. Thread-safe.</summary>
internal interface INodes
{
    NodeId Self { get; }

    /// <summary>The present time, by a clock that means nothing to other nodes.</summary>
    long Now { get; }

    /// <summary>
    /// When the latest ping was sent that the node has confirmed, as a timestamp of <see cref="Now"/>; 0 if contact with the node was
    /// interrupted after <paramref name="since"/>.
    /// </summary>
    long ConfirmedAt(NodeId node, long since);

    /// <summary>
    /// A node's election timeout as a multiple of this node's, rounded up. For no node: the longest that may still count.
    /// </summary>
    int TimeoutRatio(NodeId node);

    /// <summary>True if a node and this one hear each other; always true for this one.</summary>
    bool IsAlive(NodeId node);

    /// <summary>True if a node is alive, and has not reported that it should not lead.</summary>
    bool IsFit(NodeId node);

    /// <summary>True if the node has sent something within the last half election timeout, and is not stalled.</summary>
    bool Answers(NodeId node);

    /// <summary>When contact with a node was lost, as a timestamp of <see cref="Now"/>; null if there is contact.</summary>
    long? LostSince(NodeId node);

    /// <summary>When a node that is alive said that its replicas may not answer, or now for this node; null if it works.</summary>
    long? StalledSince(NodeId node);

    /// <summary>True if the node has announced that it is about to stop, and was not lost since.</summary>
    bool IsStopping(NodeId node);

    /// <summary>How far a node has followed the metadata: the first record that it has not read, as it last reported.</summary>
    KafkaOffset FollowedBy(NodeId node);
}
