using Chronik.Metadata;
using Chronik.Model;
using Chronik.Storage;

namespace Chronik.Broker.Bootstrap;

/// <summary>Decides which nodes can share a cluster with this one, and which of two incompatible nodes exits.</summary>
/// <remarks><c>facts</c> is another node's introduction. A node is formed once its data directory belongs to a cluster.</remarks>
internal sealed class Compatibility(ClusterBootstrapSetup setup, KnownNodes knownNodes)
{
    /// <summary>
    /// The feature levels that this node offers: from its data directory's level on. So a node that is too old sees that it cannot join, in
    /// every version.
    /// </summary>
    public ProtocolVersions SupportedLevels => Identity.IsFormed ? setup.Protocol with { Min = Identity.Level } : setup.Protocol;

    private NodeIdentity Identity => setup.Node.Storage.Identity;

    /// <summary>
    /// The reason why this node is too old for another one's cluster, or null. Then this node exits, even if it is the older process,
    /// because a cluster's level never sinks.
    /// </summary>
    public string? TooOldReason(NodeInfo facts)
    {
        bool isTooOld =
            facts.IsFormed && facts.Protocol.Min > setup.Protocol.Max && (!Identity.IsFormed || Identity.ClusterId == facts.ClusterId);
        return isTooOld ? TooOld(Identity.NodeId, setup.Protocol, facts.Protocol.Min) : null;
    }

    /// <summary>
    /// The reason why this node exits after a standby has taken over its cluster, or null. Records that this node still accepted would be
    /// lost.
    /// </summary>
    public string? TakenOverReason(NodeInfo facts) => Identity.IsFormed && facts.Predecessor == Identity.ClusterId
        ? $"node {facts.Id} has taken over cluster {Identity.ClusterId}, now {facts.ClusterId}: to join it, start this node "
            + "with an empty data directory. Keep the old one if records may be missing there"
        : null;

    /// <summary>The reason why another node cannot share a cluster with this one, or null if it can.</summary>
    public (string Text, bool IsOtherCluster)? RejectionReason(NodeInfo facts)
    {
        if (!facts.Protocol.Overlaps(SupportedLevels))
        {
            return Identity.IsFormed && facts.Protocol.Max < Identity.Level
                ? (TooOld(facts.Id, facts.Protocol, Identity.Level), IsOtherCluster: false)
                : ($"node {facts.Id} speaks {FeatureLevel.Name} {facts.Protocol}, node {Identity.NodeId} {SupportedLevels}",
                    IsOtherCluster: false);
        }

        if (facts.Id == Identity.NodeId)
            return ($"node id {facts.Id} is taken by the node at {setup.Self.Host}:{setup.Self.Port}", IsOtherCluster: false);
        ClusterMembers members = knownNodes.Members;
        foreach (NodeInfo other in knownNodes.Introductions)
        {
            if (other.Id != facts.Id || other.Address == facts.Address) continue;
            // Of the two nodes with this id, the arriving node is the registered one. The other will soon learn that it was replaced.
            if (members.Has(facts) && !members.Has(other)) continue;
            if (setup.Node.Peers.IsAlive(other.Id) || !Identity.IsFormed)
                return ($"node id {facts.Id} is taken by the node at {other.HostPort()}", IsOtherCluster: false);
        }

        return facts.IsFormed && Identity.IsFormed && facts.ClusterId != Identity.ClusterId
            ? ($"the data directory of node {facts.Id} belongs to cluster {facts.ClusterId}, this is cluster {Identity.ClusterId}",
                IsOtherCluster: true)
            : null;
    }

    /// <summary>
    /// True when this node must exit because another node cannot share a cluster with it. The other node decides by the same rules, so
    /// exactly one exits: the one without a cluster, or the younger one.
    /// </summary>
    /// <param name="self">This node's introduction.</param>
    /// <param name="other">The other node's introduction.</param>
    public bool MustExit(NodeInfo self, NodeInfo other)
    {
        if (TooOldReason(other) is not null) return true;
        // Both belong to one cluster: the node that is too old for it exits.
        if (self.IsFormed && self.ClusterId == other.ClusterId && other.Protocol.Max < Identity.Level) return false;
        // Both have the same id: the registered one stays.
        ClusterMembers members = knownNodes.Members;
        // This node's id is registered with another data directory, so this node has been replaced.
        if (members.Find(self.Id) is not null && !members.Has(self)) return true;
        int order = (self.IsFormed, self.AgeMs).CompareTo((other.IsFormed, other.AgeMs));
        return order < 0 || (order == 0 && string.CompareOrdinal(self.Address, other.Address) > 0);
    }

    /// <summary>
    /// The reason why this node exits because its seed nodes belong to another cluster, or null. It exits if one of them does not have this
    /// node as a seed node: then this node's list is wrong. Otherwise the node exits that has met fewer nodes of its own cluster.
    /// </summary>
    public string? WrongClusterReason()
    {
        IEnumerable<KnownNode> foreignSeeds =
            knownNodes.All.Where(node => setup.Seeds.Contains(node.Key) && node.Value.OtherCluster is not null)
                .Select(node => node.Value);
        if (foreignSeeds.GroupBy(node => node.OtherCluster!).MaxBy(cluster => cluster.Count()) is not { } largest) return null;
        int ownClusterSize = 1 + knownNodes.Introductions.Count(facts => facts.IsFormed);
        bool isUninvited = largest.Any(node => !node.HasThisAsSeed);
        bool isOutnumbered = largest.Count() > ownClusterSize;
        // Of two nodes that are each alone, the one with the lower cluster id stays.
        bool losesTie =
            largest.Count() == ownClusterSize && ownClusterSize == 1 && string.CompareOrdinal(largest.Key, Identity.ClusterId) < 0;
        bool exits = isUninvited || isOutnumbered || losesTie;
        return exits ? $"the data directory belongs to cluster {Identity.ClusterId}, the seed nodes to {largest.Key}" : null;
    }

    private static string TooOld(NodeId node, ProtocolVersions speaks, int level) =>
        $"the cluster is at {FeatureLevel.Name} {level}, node {node} speaks {speaks}: it needs a newer version";
}
