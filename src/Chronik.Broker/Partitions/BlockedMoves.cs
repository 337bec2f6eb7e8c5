using Chronik.Replication;

namespace Chronik.Broker.Partitions;

/// <param name="Group">The group whose dead letters wait; null for a schedule.</param>
internal sealed record BlockedMove(string Topic, string? Group, long Waiting, string Cause);

/// <summary>Finds the schedules and dead letters that stand still in the partitions that a node leads.</summary>
internal static class BlockedMoves
{
    private const int PartitionsAtOnce = 100;

    /// <summary>One entry for each partition and source. No replica is asked while the node's count of them is 0.</summary>
    public static async Task<List<BlockedMove>> FindAsync(LocalPartitions partitions, PartitionMeters meters)
    {
        List<BlockedMove> found = [];
        if (!meters.HasBlockedMoves) return found;
        foreach (Partition[] some in partitions.All.Where(partition => MovesRecords(partition.View)).Chunk(PartitionsAtOnce))
            found.AddRange((await Task.WhenAll(some.Select(OfAsync)).ConfigureAwait(false)).SelectMany(moves => moves));
        return found;
    }

    private static bool MovesRecords(PartitionView view) =>
        view.IsLeader && (view.Config.Schedule is not null || !view.Shares.WithDead.IsEmpty || !view.Moves.Open.IsEmpty);

    private static async Task<IEnumerable<BlockedMove>> OfAsync(Partition partition) =>
        (await partition.DescribeMovesAsync(maxRecords: 0).ConfigureAwait(false) ?? []).Where(one => one.Problem is not null)
        .Select(one => new BlockedMove(partition.Name.Topic, one.GroupId is "" ? null : one.GroupId, one.Waiting, one.Problem!));
}
