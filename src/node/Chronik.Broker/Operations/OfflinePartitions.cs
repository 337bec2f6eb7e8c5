using Chronik.Broker.Partitions;
using Chronik.Broker.Transport;
using Chronik.Metadata;
using Chronik.Model;

namespace Chronik.Broker.Operations;

/// <summary>Counts the partitions of the whole cluster for which this node knows no leader. Thread-safe.</summary>
internal sealed class OfflinePartitions(PublishedMetadata published, LeaderTable leaders, PartitionLocator locator)
{
    private volatile AllAnnounced? _allAnnounced;

    /// <summary>Null while this node may lack topics, because it is starting.</summary>
    public int? Count()
    {
        if (!published.IsLoaded) return null;

        // Only new metadata or a removed leader can leave a partition without one, so an idle node looks at no partition.
        MetadataImage image = published.Image;
        long removals = leaders.Removals;
        if (_allAnnounced is { } last && ReferenceEquals(last.Image, image) && last.Removals == removals) return 0;
        int unannounced = 0;
        int offline = 0;
        foreach (TopicImage topic in image.Topics.Values)
        {
            for (int i = 0; i < topic.Partitions.Length; i++)
            {
                PartitionId partition = new(topic.Id, i);
                if (leaders.Locate(partition) is not null) continue;
                unannounced++;
                if (!locator.LeaderOf(partition).IsSome) offline++;
            }
        }

        _allAnnounced = unannounced == 0 ? new AllAnnounced(image, removals) : null;
        return offline;
    }

    private sealed record AllAnnounced(MetadataImage Image, long Removals);
}
