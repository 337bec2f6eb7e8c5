using Chronik.Broker;
using Chronik.Broker.Partitions;
using Chronik.Metadata;

namespace Chronik.WebConsole;

/// <summary>The worst problem of a topic's partitions, how many have it, and whether all of these are starting.</summary>
internal readonly record struct TopicProblem(PartitionProblem Problem, int Partitions, bool IsStarting);

/// <summary>Judges partitions by what this node knows, and tells a partition that is starting from one with a problem.</summary>
internal sealed class PartitionStates(ChronikNode node)
{
    // The metadata at the last three calls of SampleMetadata, oldest first. The metadata has no creation times, so a partition counts as
    // new while the oldest image lacks it: for 10 to 15 s.
    private volatile MetadataImage[] _recentImages = [node.Metadata, node.Metadata, node.Metadata];

    /// <summary>One thread calls this every <see cref="Samples.StepSeconds"/>.</summary>
    public void SampleMetadata() => _recentImages = [.. _recentImages[1..], node.Metadata];

    /// <summary>The partition's problem. A partition that is fully in sync skips the slower <see cref="HealthOf"/>.</summary>
    public PartitionProblem ProblemOf(MetadataImage image, TopicImage topic, int partition)
    {
        bool isFullyInSync =
            node.Locate(topic.Id, partition) is { Leader.IsSome: true } location && location.Isr.Count == location.Replicas.Count;
        if (isFullyInSync && !topic.Partitions[partition].IsMoving) return PartitionProblem.None;
        return HealthOf(image, topic, partition).Problem;
    }

    public PartitionHealth HealthOf(MetadataImage image, TopicImage topic, int partition) =>
        node.Locate(topic.Id, partition) is not { } location
            ? new PartitionHealth(PartitionProblem.Leaderless, [], "it is being created or deleted")
            : PartitionHealth.Of(
                location, topic.Partitions[partition], () => TopicConfigs.Parse(image, topic, node.Id, node.Settings).MinInsyncReplicas,
                node.IsSelfOrReachable, node.Find(topic.Id, partition)?.View.Failure);

    /// <summary>True if a partition has this problem only because it is new: its replicas still elect a leader, or join it.</summary>
    public bool IsStarting(TopicImage topic, int partition, PartitionProblem problem) =>
        problem > PartitionProblem.Moving && IsNew(topic, partition) && topic.Partitions[partition].Replicas.All(node.IsSelfOrReachable);

    public TopicProblem TroubleOf(MetadataImage image, TopicImage topic)
    {
        IGrouping<PartitionProblem, int> worst = Enumerable.Range(0, topic.Partitions.Length)
            .GroupBy(partition => ProblemOf(image, topic, partition)).MaxBy(alike => alike.Key)!;
        return new TopicProblem(worst.Key, worst.Count(), worst.All(partition => IsStarting(topic, partition, worst.Key)));
    }

    /// <summary>The problem that an operator should know of: none while a partition is starting.</summary>
    public PartitionProblem AlarmOf(MetadataImage image, TopicImage topic, int partition)
    {
        PartitionProblem problem = ProblemOf(image, topic, partition);
        return IsStarting(topic, partition, problem) ? PartitionProblem.None : problem;
    }

    /// <summary>
    /// While there are new partitions, removes a node's complaint about partitions without a leader. Every node reports that problem until
    /// the new partitions have elected their leaders.
    /// </summary>
    public NodeReport WithoutFalseAlarm(NodeReport report)
    {
        if (report.Symptom != NodeProblem.Leaderless) return report;
        bool hasNew = node.Metadata.Topics.Values.Any(topic => IsNew(topic, topic.Partitions.Length - 1));
        return hasNew ? report with { Problem = null, Symptom = null } : report;
    }

    private bool IsNew(TopicImage topic, int partition) =>
        !_recentImages[0].Topics.TryGetValue(topic.Name, out TopicImage? old) || old.Id != topic.Id || partition >= old.Partitions.Length;
}
