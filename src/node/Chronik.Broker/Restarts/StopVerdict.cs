using Chronik.Metadata;
using Chronik.Model;
using Chronik.Replication;

namespace Chronik.Broker.Restarts;

/// <summary>Finds the partitions that would stop with a node. In doubt, a partition counts as one of them. Pure.</summary>
/// <param name="answers">What each other node has said about its replicas.</param>
internal sealed class StopVerdict(NodeId stopping, IReadOnlyDictionary<NodeId, SyncDescribed> answers, TopicRisks risks)
{
    private readonly HashSet<(NodeId, PartitionId)> _notCaughtUp =
    [
        .. from answer in answers
           from id in answer.Value.Behind.Concat(answer.Value.Leaderless)
           select (answer.Key, id),
    ];

    /// <param name="quorum">This node's replica of the metadata.</param>
    public IEnumerable<StopObstacle> FindMetadataObstacles(PartitionView quorum)
    {
        string? reason = quorum.AreReplicasSettled
            ? WhyTooFewVotersRemain(PartitionId.Metadata, quorum.Replicas, minInSync: 1)
            : "its voters are changing";
        if (reason is not null) yield return new StopObstacle(TopicNames.ClusterMetadata, Partitions: 1, reason);
    }

    /// <param name="asked">The metadata when the nodes were asked. Their answers do not cover replicas that were placed later.</param>
    public IEnumerable<StopObstacle> FindTopicObstacles(MetadataImage asked, MetadataImage now)
    {
        foreach (TopicImage topic in now.Topics.Values.OrderBy(topic => topic.Name, StringComparer.Ordinal))
        {
            int minInSync = risks.MinInSync(topic);
            List<string> reasons = [];
            for (int i = 0; i < topic.Partitions.Length; i++)
            {
                PartitionId id = new(topic.Id, i);
                if (WhyPartitionNeedsNode(id, asked.Find(id), topic.Partitions[i], minInSync) is { } reason)
                    reasons.Add($"partition {i}: {reason}");
            }

            if (reasons.Count == 0) continue;
            TopicRisk? risk = risks.FindNodeLossRisk(topic);
            yield return new StopObstacle(topic.Name, reasons.Count, risk?.Reason ?? reasons[0], risk?.Cure);
        }
    }

    private string? WhyPartitionNeedsNode(PartitionId id, PartitionImage? whenAsked, PartitionImage now, int minInSync)
    {
        if (!now.Replicas.Contains(stopping)) return null;
        if (now.IsMoving) return "it is being moved"; // Only its leader knows which replicas vote at the moment.
        // Origin leaves out the replicas that a move was still adding. The nodes' answers may not cover those.
        if (whenAsked is null || now.Replicas.Except(whenAsked.Origin).Any()) return "it has just got new replicas";
        return WhyTooFewVotersRemain(id, now.Replicas, minInSync);
    }

    private string? WhyTooFewVotersRemain(PartitionId id, IReadOnlyList<NodeId> voters, int minInSync)
    {
        if (!voters.Contains(stopping)) return null;
        List<NodeId> usableVoters = [];
        List<string> problems = [];
        foreach (NodeId node in voters.Where(node => node != stopping))
        {
            if (ProblemOf(node, id, usableVoters) is { } problem) problems.Add($"node {node} {problem}");
            else usableVoters.Add(node);
        }

        int needed = TopicRisks.RequiredReplicas(voters.Count, minInSync);
        if (usableVoters.Count >= needed) return null;
        return problems.Count > 0 ? string.Join(", ", problems) : $"it has only {voters.Count} replica(s) with a vote";
    }

    /// <param name="usableVoters">Those found so far. They must reach each other, because any of them may become leader.</param>
    private string? ProblemOf(NodeId node, PartitionId id, List<NodeId> usableVoters)
    {
        if (!answers.TryGetValue(node, out SyncDescribed? answer)) return "has not registered";
        if (answer.Problem is { } problem) return problem;
        bool knowsItsReplicas = !_notCaughtUp.Contains((node, PartitionId.Metadata));
        if (!knowsItsReplicas || _notCaughtUp.Contains((node, id))) return "is behind";
        foreach (NodeId other in usableVoters)
            if (answer.Unreachable.Contains(other) || answers[other].Unreachable.Contains(node)) return $"does not reach node {other}";
        return null;
    }
}
