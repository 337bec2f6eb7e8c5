using Akka.Event;
using Chronik.Metadata;
using Chronik.Model;

namespace Chronik.Broker.Partitions;

/// <summary>
/// Finds the partitions whose files in the folder set-aside may have erased records. The broker does not change these files, because they
/// may hold records that exist nowhere else. So the erasure is overdue until an operator deletes them. For the compactor's thread.
/// </summary>
internal sealed class SetAsideErasures(NodeContext node, LocalPartitions partitions, ILoggingAdapter logger)
{
    private HashSet<string> _loggedFolders = [];

    /// <summary>Also logs each folder, once.</summary>
    public PartitionId[] FindOverdue()
    {
        MetadataImage image = node.Metadata.Image;
        List<(PartitionId Id, string Folder)> found = [.. node.Storage.SetAside.FoldersWithRecords(id => MayHaveErased(image, id))];
        foreach ((PartitionId id, string folder) in found.Where(entry => !_loggedFolders.Contains(entry.Folder)))
        {
            logger.Warning(
                "{0} may have erased records in {1}. Delete that folder to finish the erasure.",
                new TopicPartition(image.TopicsById[id.Topic].Name, id.Partition), folder);
        }

        _loggedFolders = [.. found.Select(entry => entry.Folder)];
        return [.. found.Select(entry => entry.Id).Distinct()];
    }

    /// <summary>A node that no longer has the partition cannot know its erasures, so it assumes one.</summary>
    private bool MayHaveErased(MetadataImage image, PartitionId id)
    {
        if (!image.TopicsById.TryGetValue(id.Topic, out TopicImage? topic)) return false;
        if (KeyIndexConfigs.EraseMsOf(topic.Configs) is null) return false;
        if (partitions.Find(id) is not { } replica) return !IsAssigned(topic, id);
        return replica.Erasure.CleanedTo > KafkaOffset.Zero || replica.PublishedView.Log.Cleaning.CleanedTo > KafkaOffset.Zero;
    }

    private bool IsAssigned(TopicImage topic, PartitionId id) =>
        id.Partition < topic.Partitions.Length && topic.Partitions[id.Partition].Replicas.Contains(node.Self);
}
