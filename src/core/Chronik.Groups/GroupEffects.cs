using Chronik.Model;
using Chronik.Protocol;

namespace Chronik.Groups;

/// <summary>
/// Asks the caller to send a request to the leaders of partitions that a share group reads. The caller reports all answers together with
/// <see cref="GroupCoordinator.SharesOrdered"/>.
/// </summary>
/// <param name="Id">Comes back with the answers.</param>
/// <param name="Partitions">At least one.</param>
internal sealed record ShareOrder(long Id, string GroupId, ShareOrderKind Kind, IReadOnlyList<SharePlace> Partitions)
{
    /// <summary>True if the group reads no partition yet.</summary>
    internal bool IsNewGroup { get; init; }
}

/// <summary>A partition, and where a share group is to begin there.</summary>
/// <param name="Offset">The offset of the first record to read; -1 to use <c>SinceMs</c> instead.</param>
/// <param name="SinceMs">Reading begins at this timestamp; -1 for the end of the log, -2 for its start.</param>
internal readonly record struct SharePlace(PartitionId Partition, long Offset = -1, long SinceMs = SharePlace.Latest)
{
    public const long Latest = -1;
    public const long Earliest = -2;
}

/// <summary>The answer of a partition's leader.</summary>
/// <param name="Start">The group has finished all records before this offset; -1 if the group does not read the partition.</param>
/// <param name="Epoch">The leader's epoch.</param>
/// <param name="Open">How many records are not finished yet; -1 if that is not known.</param>
internal readonly record struct ShareAnswer(KafkaError Error, long Start = -1, int Epoch = 0, long Open = -1)
{
    /// <summary>Null unless the request was to describe, and the leader has counted.</summary>
    internal ShareTally? Tally { get; init; }
}

internal sealed class GroupEffects : CoordinatorEffects
{
    public List<ShareOrder> Orders { get; } = [];

    public List<TopicSearch> Searches { get; } = [];

    public List<ExpressionCheck> Checks { get; } = [];

    /// <summary>For the log.</summary>
    internal List<(string GroupId, RebalanceEvent Change)> Rebalances { get; } = [];

    public override void Clear()
    {
        base.Clear();
        Rebalances.Clear();
        Orders.Clear();
        Searches.Clear();
        Checks.Clear();
    }
}
