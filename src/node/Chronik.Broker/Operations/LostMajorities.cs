using Chronik.Broker.Controller;
using Chronik.Broker.Partitions;
using Chronik.Metadata;
using Chronik.Model;

namespace Chronik.Broker.Operations;

/// <summary>Finds the Raft groups that cannot elect a leader although nodes answer: a node with an empty disk has no vote.</summary>
internal sealed class LostMajorities(MetadataImage image, ControllerSetup setup, IReadOnlyDictionary<NodeId, NodeDescribed?> facts)
{
    private readonly HashSet<(NodeId, PartitionId)> _unfilled =
    [
        .. from node in facts
           from replica in node.Value?.Unfilled ?? []
           select (node.Key, new PartitionId(replica.Topic, replica.Partition)),
    ];

    /// <summary>Why a group has no leader; null unless empty replicas are the cause.</summary>
    public string? Explain(PartitionId partitionId, IReadOnlyList<NodeId> voters)
    {
        NodeId[] empty = [.. voters.Where(node => _unfilled.Contains((node, partitionId)) || HasNewDirectory(node))];
        NodeId[] away = [.. voters.Except(empty).Where(node => !setup.Node.Peers.IsAlive(node))];
        int majority = (voters.Count / 2) + 1;
        if (empty.Length == 0 || voters.Count - empty.Length - away.Length >= majority) return null;
        string cause = $"it needs {majority} of its {voters.Count} replicas, but the data of {PartitionHealth.Nodes(empty)} is gone";
        return voters.Count - empty.Length < majority
            ? $"the majority is lost: {cause}"
            : $"no majority: {cause}, and {PartitionHealth.Nodes(away)} cannot be reached";
    }

    /// <summary>Adds the cause to the text that says that there is no controller.</summary>
    public string? ExplainController(string? problem)
    {
        if (problem is null || setup.Partitions.Find(PartitionId.Metadata) is not { } log) return problem;
        return Explain(log.Id, log.View.Replicas) is { } cause ? $"{problem} For the metadata, {cause}." : problem;
    }

    /// <summary>True if a node has replaced its disk. Without a controller it cannot register, and so reports no replicas.</summary>
    private bool HasNewDirectory(NodeId node) =>
        setup.Others.Find(node) is { } peer && image.Brokers.TryGetValue(node, out BrokerImage? broker)
        && broker.Directory != Guid.Empty && broker.Directory != peer.Directory;
}
