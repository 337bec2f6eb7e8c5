using Chronik.Broker.Partitions;
using Chronik.Metadata;
using Chronik.Model;
using Chronik.Replication;

namespace Chronik.Broker.Controller;

/// <summary>Describes facts about this node that other nodes cannot know.</summary>
internal sealed class NodeDescriber(ControllerSetup setup)
{
    private const int UnfilledMax = 1_000; // The answer must fit into one message.

    private static readonly string Version = typeof(NodeDescriber).Assembly.GetName().Version?.ToString(3) ?? "";

    public async Task<NodeDescribed> DescribeAsync(DescribeNode request)
    {
        List<Task<MoveProgress?>> moves = [];
        foreach (Partition partition in setup.Partitions.All)
        {
            if (partition.View.IsLeader && setup.Published.Image.Find(partition.Id) is { IsMoving: true } image)
                moves.Add(ProgressAsync(partition, image));
        }

        MoveProgress?[] known = await Task.WhenAll(moves).ConfigureAwait(false);
        StorageStatus storage = setup.StorageStatus();
        List<RestoreStatus> restores = DescribeRestores();
        DiskStatus disk = new(storage.DataDirectory, storage.TotalBytes, storage.FreeBytes, storage.Failure);
        return new NodeDescribed(Version, disk, [.. known.OfType<MoveProgress>()], [.. DescribeSentSnapshots()])
        {
            Standby = setup.Node.Standby is { } standby
                ? new StandbyStatus(setup.Node.StandbyLag?.TotalSeconds, standby.MissingRecords)
                : null,
            Backup = setup.Node.ObjectStore?.Describe(),
            Restores = restores.Count > 0 ? restores : null,
            Unfilled = [.. FindLostOnlyReplicas().Concat(FindUnfilledReplicas()).Take(UnfilledMax)],
            Sizes = request.WithSizes == true ? [.. DescribeSizes()] : null,
        };
    }

    private IEnumerable<PartitionSizes> DescribeSizes() =>
        from partition in setup.Partitions.All
        where partition.PublishedView.IsLeader
        group partition by partition.Id.Topic into topic
        select new PartitionSizes(topic.Key, topic.ToDictionary(led => led.Id.Partition, led => led.PublishedView.Log.SizeBytes));

    private List<RestoreStatus> DescribeRestores()
    {
        IEnumerable<Partition> restoring = setup.Partitions.All.Where(partition => partition.PublishedView.IsRestoring);
        return RestoreStatus.ByTopic(
            restoring.Select(partition => partition.Restore ?? new RestoreStatus(partition.Name.Topic, BytesLeft: 0, Problem: null)));
    }

    private IEnumerable<TransferStatus> DescribeSentSnapshots() => setup.Node.Snapshots.All
        .Where(transfer => transfer.IsSending)
        .Select(transfer => new TransferStatus(
            transfer.Partition.Topic, transfer.Partition.Partition, setup.Node.Self, transfer.Peer, transfer.IsWaiting,
            transfer.BytesDone, transfer.BytesTotal, transfer.Remaining?.TotalSeconds));

    /// <summary>Such a replica does not start at all, because no other node could fill it.</summary>
    private IEnumerable<UnfilledReplica> FindLostOnlyReplicas() =>
        from topic in setup.Published.Image.Topics.Values
        from partition in topic.Partitions.Index()
        where partition.Item is { Replicas: [var node], Directories: [var directory] }
            && node == setup.Node.Self && directory != Guid.Empty && directory != setup.Node.Peers.Directory
            && setup.Partitions.Find(new PartitionId(topic.Id, partition.Index)) is null
        select new UnfilledReplica(topic.Id, partition.Index);

    /// <summary>The replicas, by name, that have lost their records and know no leader to fill them.</summary>
    private IEnumerable<UnfilledReplica> FindUnfilledReplicas() => setup.Partitions.All
        .Where(partition => partition.View is { IsRecovering: true, Leader.IsSome: false })
        .OrderBy(partition => partition.Name.Topic, StringComparer.Ordinal)
        .ThenBy(partition => partition.Id.Partition)
        .Select(partition => new UnfilledReplica(partition.Id.Topic, partition.Id.Partition));

    /// <summary>The progress of the slowest new replica; null when the group does not answer.</summary>
    private static async Task<MoveProgress?> ProgressAsync(Partition partition, PartitionImage image)
    {
        QuorumState quorum;
        try
        {
            quorum = await partition.DescribeQuorumAsync().ConfigureAwait(false);
        }
        catch (Exception e) when (e is Akka.Actor.AskTimeoutException or TimeoutException)
        {
            return null;
        }

        PartitionView view = partition.View;
        long start = view.LogStartOffset.Value;
        long total = view.LogEndOffset.Value - start;
        long done = total;
        foreach (NodeId node in image.Adding)
        {
            if (image.Removing.Contains(node)) continue;
            QuorumReplica? replica = quorum.Voters.Concat(quorum.Observers).FirstOrDefault(member => member.Node == node);
            done = Math.Min(done, Math.Max(0, (replica?.LogEndOffset.Value ?? -1) - start));
        }

        return new MoveProgress(partition.Id.Topic, partition.Id.Partition, done, total);
    }
}
