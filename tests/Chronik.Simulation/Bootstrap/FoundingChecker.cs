using Chronik.Storage;

namespace Chronik.Simulation.Bootstrap;

/// <summary>
/// At most one cluster can ever have a leader, and a folder stays with its cluster. A folder's earlier content counts, too.
/// </summary>
internal sealed class FoundingChecker
{
    private readonly Dictionary<Guid, NodeIdentity> _folders = [];

    /// <summary>The clusters that a majority of their voters has written to disk.</summary>
    public List<string> AbleToLead =>
    [
        .. _folders.Values.Where(folder => folder.Predecessor is null).GroupBy(folder => folder.ClusterId)
            .Where(cluster => Count(cluster) > cluster.First().MetadataVoters.Count / 2).Select(cluster => cluster.Key),
    ];

    /// <summary>Checks the current content of a folder.</summary>
    public void Verify(NodeIdentity identity)
    {
        if (!identity.IsFormed) return;
        bool isKnown = _folders.TryGetValue(identity.DirectoryId, out NodeIdentity? known);
        if (isKnown && known!.ClusterId == identity.ClusterId) return;
        if (isKnown && identity.Predecessor != known!.ClusterId)
            throw new SimulationFailure($"node {identity.NodeId}'s folder belongs to {known.ClusterId}, and now to {identity.ClusterId}");
        _folders[identity.DirectoryId] = identity;
        if (AbleToLead is { Count: > 1 } able) throw new SimulationFailure($"clusters {string.Join(" and ", able)} can both have a leader");
    }

    /// <summary>True when the nodes include a majority of a cluster.</summary>
    public static bool HasMajority(NodeIdentity cluster, IEnumerable<NodeIdentity> there)
    {
        HashSet<MetadataVoter> inIt = [.. there.Where(node => node.ClusterId == cluster.ClusterId).Select(VoterOf)];
        return cluster.MetadataVoters.Count(inIt.Contains) > cluster.MetadataVoters.Count / 2;
    }

    private static int Count(IGrouping<string, NodeIdentity> cluster) =>
        cluster.First().MetadataVoters.Count(voter => cluster.Any(folder => VoterOf(folder) == voter));

    private static MetadataVoter VoterOf(NodeIdentity folder) => new(folder.NodeId, folder.DirectoryId);
}
