using Chronik.Model;

namespace Chronik.Replication;

internal static class StartingNodes
{
    /// <summary>True if this node has loaded the metadata and the other has not. Leaders there may lack their topics' settings.</summary>
    public static bool IsStillStarting(this INodes nodes, NodeId other) =>
        nodes.FollowedBy(nodes.Self) != KafkaOffset.Unknown && nodes.FollowedBy(other) == KafkaOffset.Unknown;
}
