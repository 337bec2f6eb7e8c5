using Chronik.Broker.Controller;
using Chronik.Broker.Partitions;
using Chronik.Metadata;
using Chronik.Model;

namespace Chronik.Broker.Operations;

/// <summary>Describes the nodes that should not lead. Uses only this node's memory, so it answers while any node hangs.</summary>
internal sealed class UnfitNodes(ControllerSetup setup, PartitionLocator locator)
{
    /// <summary>Null for a fit node.</summary>
    public UnfitStatus? Describe(MetadataImage image, BrokerImage broker)
    {
        if (VerdictOn(broker) is not { } verdict) return null;
        HashSet<NodeId> successors = [.. image.Brokers.Values.Where(CanLead).Select(other => other.Id)];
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
                else if (location.Isr.Any(successors.Contains))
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
        return verdict with
        {
            Moved = moved,
            Leaving = leaving,
            Staying = staying,
            StayingNames = names,
            IsControllerLeaving = locator.LeaderOf(PartitionId.Metadata) == broker.Id && voters.Any(successors.Contains),
        };
    }

    private bool CanLead(BrokerImage broker) => broker.IsOpen && setup.Node.Peers.IsAlive(broker.Id) && VerdictOn(broker) is null;

    private static UnfitStatus? VerdictOn(BrokerImage broker) =>
        broker.IsDemoted ? new UnfitStatus("demoted", "an operator has demoted it", IsStalled: false) : null;
}
