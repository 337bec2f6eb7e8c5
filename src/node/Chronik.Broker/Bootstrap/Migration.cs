using Chronik.Metadata;
using Chronik.Model;
using Chronik.Storage;

namespace Chronik.Broker.Bootstrap;

/// <summary>Decides when a data directory from before the last release may get the level that this program needs.</summary>
/// <remarks>
/// No older program can open a migrated directory, and each that meets its node exits. So the node first makes sure that the old cluster
/// has stopped. Silence does not show that: the network may be cut, and the first releases cannot answer this one. So most brokers must
/// run this version.
/// </remarks>
internal sealed class Migration(ClusterBootstrapSetup setup, KnownNodes knownNodes)
{
    private const string Guide = "docs/operate/upgrades.md";

    private NodeIdentity Identity => setup.Node.Storage.Identity;

    /// <summary>A node with an empty directory counts, too: it may replace a broker whose disk is lost.</summary>
    private IEnumerable<NodeId> Present => knownNodes.Introductions
        .Where(facts => facts.ClusterId == Identity.ClusterId || (!facts.IsFormed && facts.Protocol.Max > FeatureLevel.Oldest))
        .Select(facts => facts.Id).Append(Identity.NodeId);

    private List<NodeId> Absent => [.. setup.LastLive.Except(Present)];

    /// <summary>The brokers that were live, without standbys. If the metadata are unreadable, the founders stand in.</summary>
    public static NodeId[] LastLiveIn(MetadataImage stored, NodeIdentity identity)
    {
        NodeId[] live = [.. stored.Brokers.Values.Where(one => one is { IsLive: true, IsStandby: false }).Select(one => one.Id)];
        return live.Length > 0 ? live : [.. identity.MetadataVoters.Select(voter => voter.Id)];
    }

    public string Progress => Absent is [_, ..] absent
        ? $"the data directory has level {Identity.Level}, and is migrated when most nodes run this version: it waits for "
            + $"{string.Join(", ", absent.OrderBy(id => id.Value))}. Stop all nodes of the old version, and start the new one ({Guide})"
        : "listening for nodes of an older version, before the data directory is migrated";

    /// <summary>Why a node without seed nodes must not migrate; null if its cluster has no other broker.</summary>
    public static string? RefuseAlone(MetadataImage stored, NodeIdentity identity) =>
        LastLiveIn(stored, identity).Any(id => id != identity.NodeId)
            ? $"the data directory has level {identity.Level}, and belongs to a cluster with other nodes. To migrate it, start this node "
                + $"with the options of that cluster. Nothing was changed. See {Guide}"
            : null;

    /// <summary>Why this node exits, if it has met an older program in a cluster that it would join or migrate; otherwise null.</summary>
    public string? RefusalReason(NodeInfo facts)
    {
        bool isInOldCluster = facts is { NeedsMigration: true, Protocol.Max: <= FeatureLevel.Oldest };
        bool wouldJoin = !Identity.IsFormed || (Identity.NeedsMigration && Identity.ClusterId == facts.ClusterId);
        if (!isInOldCluster || !wouldJoin) return null;
        string instead = facts.Protocol.Max == FeatureLevel.Oldest
            ? $" To upgrade one node at a time instead, start the old version here, and run: chronik cluster level {FeatureLevel.Oldest}."
            : "";
        return $"node {facts.Id} at {facts.HostPort()} runs an older version at {FeatureLevel.Name} {facts.Protocol.Min}, and this version "
            + $"needs {FeatureLevel.Oldest}. Stop all nodes, then start the new version on each: it migrates the data.{instead} "
            + $"Nothing was changed. See {Guide}";
    }

    /// <param name="hasListened">True when a node that runs has had the time to answer.</param>
    public bool MayBegin(bool hasListened)
    {
        // There is no way back once a node has migrated.
        if (knownNodes.Introductions.Any(facts => facts.ClusterId == Identity.ClusterId && !facts.NeedsMigration)) return true;

        // Without metadata, nobody knows how many nodes the cluster has.
        List<NodeId> brokers = [.. setup.Stored.Brokers.Select(broker => broker.Id)];
        bool haveAllAnswered = brokers.Count > 0 && !brokers.Concat(setup.LastLive).Except(Present).Any();
        return haveAllAnswered || (hasListened && 2 * Absent.Count < setup.LastLive.Count);
    }
}
