using Chronik.Model;
using Chronik.Storage;

namespace Chronik.Broker.Bootstrap;

/// <summary>Decides when a data directory from before the last release may get the level that this program needs.</summary>
/// <remarks>
/// No older program can open a migrated directory, and each that meets its node exits. So the node first makes sure that the old cluster
/// has stopped. Silence does not show that: the network may be cut, and the first releases cannot answer this one. But when most brokers
/// run this version, the others have no majority left.
/// </remarks>
internal sealed class Migration(ClusterBootstrapSetup setup, KnownNodes knownNodes)
{
    private const string Guide = "docs/operate/upgrades.md";

    private NodeIdentity Identity => setup.Node.Storage.Identity;

    private IEnumerable<NodeInfo> Peers => knownNodes.Introductions.Where(facts => facts.ClusterId == Identity.ClusterId);

    private List<NodeId> Absent =>
        [.. setup.Stored.Brokers.Select(broker => broker.Id).Except(Peers.Select(facts => facts.Id).Append(Identity.NodeId))];

    public string Progress =>
        $"the data directory has level {Identity.Level}, and is migrated when most nodes run this version; nothing is heard of node "
        + $"{string.Join(", ", Absent.OrderBy(id => id.Value))}. Stop all nodes of the old version, and start the new one ({Guide})";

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
        if (Peers.Any(facts => !facts.NeedsMigration)) return true; // There is no way back.
        int brokers = setup.Stored.Brokers.Count;
        int absent = Absent.Count;
        return absent == 0 ? brokers > 0 || hasListened : hasListened && 2 * absent < brokers;
    }
}
