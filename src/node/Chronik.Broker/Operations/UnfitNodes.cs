using Chronik.Broker.Controller;
using Chronik.Broker.Fitness;
using Chronik.Broker.Leadership;
using Chronik.Broker.Partitions;
using Chronik.Metadata;
using Chronik.Model;

namespace Chronik.Broker.Operations;

/// <summary>Describes the nodes that should not lead. Uses only this node's memory, so it answers while any node hangs.</summary>
internal sealed class UnfitNodes(ControllerSetup setup, PartitionLocator locator)
{
    private static readonly FitnessReport Demoted = new(UnfitReason.Demoted, "an operator has demoted it");

    /// <summary>The name of a reason in the status and in metrics. It must never change.</summary>
    public static string NameOf(UnfitReason reason) => reason switch
    {
        UnfitReason.Demoted => "demoted",
        UnfitReason.SlowDisk => "slow-disk",
        UnfitReason.FullDisk => "full-disk",
        UnfitReason.CutOff => "cut-off",
        UnfitReason.Stalled => "stalled",
        UnfitReason.FailedStorage => "failed-storage",
        _ => "unknown", // From a newer version.
    };

    /// <summary>Null for a fit node.</summary>
    public UnfitStatus? Describe(MetadataImage image, BrokerImage broker)
    {
        if (ReportOf(broker) is not { IsFit: false } report) return null;
        Dictionary<NodeId, FitnessReport> running = image.Brokers.Values
            .Where(other => IsReachable(other.Id) && !setup.Node.Peers.IsStopping(other.Id))
            .ToDictionary(other => other.Id, ReportOf);
        int moved = 0;
        int leaving = 0;
        int staying = 0;
        List<string> names = [];
        IEnumerable<TopicImage> topics =
            image.Topics.Values.OrderBy(topic => TopicNames.IsInternal(topic.Name)).ThenBy(topic => topic.Name, StringComparer.Ordinal);
        foreach (TopicImage topic in topics)
        {
            for (int i = 0; i < topic.Partitions.Length; i++)
            {
                if (locator.Locate(image, topic.Id, i) is not { Leader.IsSome: true } location) continue;
                if (location.Leader != broker.Id)
                {
                    if (location.Replicas[0] == broker.Id) moved++;
                }
                else if (IsBetterLedElsewhere(location.Isr, location.Replicas.Count))
                {
                    leaving++;
                }
                else if (++staying <= UnfitStatus.NamesMax)
                {
                    names.Add($"{topic.Name}-{i}");
                }
            }
        }

        IReadOnlyList<NodeId> voters = setup.Partitions.Find(PartitionId.Metadata)?.View.Replicas ?? [];
        return new UnfitStatus(NameOf(report.Reason), report.Problem ?? NameOf(report.Reason), report.IsStalled)
        {
            Moved = moved,
            Leaving = leaving,
            Staying = staying,
            StayingNames = names,
            IsControllerLeaving = locator.LeaderOf(PartitionId.Metadata) == broker.Id && IsBetterLedElsewhere(voters, voters.Count),
        };

        bool IsBetterLedElsewhere(IReadOnlyList<NodeId> inSync, int replicas) =>
            UnfitTransfer.IsBetterLedElsewhere(broker.Id, inSync, replicas, node => running.GetValueOrDefault(node));
    }

    private bool IsReachable(NodeId node) => node == setup.Node.Self || setup.Node.Peers.IsAlive(node);

    /// <summary>A demotion counts before the node itself has heard of it, and while the node is down.</summary>
    private FitnessReport ReportOf(BrokerImage broker)
    {
        FitnessReport report = IsReachable(broker.Id) ? setup.Node.Fitness.Of(broker.Id) : FitnessReport.Fit;
        return report.IsFit && broker.IsDemoted ? Demoted : report;
    }
}
