using Chronik.Replication;

namespace Chronik.Broker.Partitions;

/// <param name="Group">The group whose dead letters wait; null for a schedule.</param>
internal sealed record BlockedSender(string Topic, string? Group, long Waiting, string Cause);

/// <summary>Finds the schedules and dead letters that stand still in the partitions that a node leads.</summary>
internal static class BlockedSenders
{
    private const int PartitionsAtOnce = 100;

    /// <summary>One entry for each partition and source. No replica is asked while the node's count of them is 0.</summary>
    public static async Task<List<BlockedSender>> FindAsync(LocalPartitions partitions, PartitionMeters meters)
    {
        List<BlockedSender> found = [];
        if (!meters.HasBlockedSenders) return found;
        foreach (Partition[] chunk in partitions.All.Where(partition => DeliversRecords(partition.View)).Chunk(PartitionsAtOnce))
        {
            IEnumerable<BlockedSender>[] answers = await Task.WhenAll(chunk.Select(FindInAsync)).ConfigureAwait(false);
            foreach (IEnumerable<BlockedSender> blocked in answers) found.AddRange(blocked);
        }

        return found;
    }

    private static bool DeliversRecords(PartitionView view) =>
        view.IsLeader && (view.Config.Schedule is not null || !view.Shares.GroupsWithDeadRecords.IsEmpty || !view.Deliveries.Open.IsEmpty);

    private static async Task<IEnumerable<BlockedSender>> FindInAsync(Partition partition)
    {
        IReadOnlyList<SenderStatus> senders = await partition.DescribeSendersAsync(maxRecords: 0).ConfigureAwait(false) ?? [];
        List<BlockedSender> blocked = [];
        foreach (SenderStatus sender in senders)
        {
            if (sender.Problem is null) continue;
            string? group = sender.GroupId is "" ? null : sender.GroupId;
            blocked.Add(new BlockedSender(partition.Name.Topic, group, sender.Waiting, sender.Problem));
        }

        return blocked;
    }
}
