using System.Buffers;
using Chronik.Broker.Operations;
using Chronik.Metadata;
using Chronik.Model;

namespace Chronik.Server;

/// <summary>
/// Writes the metrics that have a series for each partition. Covers at most <see cref="PartitionsMax"/> partitions that this node leads:
/// first those with replicas out of sync, then those with the largest lag.
/// </summary>
/// <remarks>
/// These metrics do not come from a meter, because the SDK never forgets a series. It would keep showing the last value of partitions that
/// have another leader by now, and in time it would show all partitions.
/// </remarks>
internal sealed class PartitionSeries
{
    /// <summary>
    /// How many partitions have series of their own. The others appear only in sums, such as chronik_raft_leader_count and
    /// chronik_raft_follower_lag_max.
    /// </summary>
    public const int PartitionsMax = 100;

    public static readonly IReadOnlyList<GaugeFamily> All =
    [
        new(
            "chronik_raft_isr_size", "replicas", ["partition"],
            $"In-sync replicas, the leader included, of partitions that this node leads: the {PartitionsMax} that lack most."),
        new(
            "chronik_raft_follower_lag", "records", ["partition", "follower_id"],
            "Records that each follower lacks, of the same partitions."),
    ];

    private HashSet<PartitionId> _shown = [];

    /// <param name="find">
    /// Finds the partitions with the worst trouble that this node leads. Takes their number, and the partitions shown last time.
    /// </param>
    /// <param name="sees">Whether the caller may see a topic.</param>
    public void Write(
        IBufferWriter<byte> target, Func<int, IReadOnlySet<PartitionId>, IReadOnlyList<LedPartition>> find,
        Func<AclResourceType, string, bool> sees)
    {
        IReadOnlyList<LedPartition> worst = find(PartitionsMax, _shown);
        _shown = [.. worst.Select(partition => partition.Group)];
        LedPartition[] partitions = [.. worst.Where(partition => sees(AclResourceType.Topic, partition.Name.Topic))];
        All[0].Write(target, partitions.Select(partition => (LabelOf(partition), (long?)partition.Isr.Count)));
        All[1].Write(target, partitions.SelectMany(
            partition => partition.Followers,
            (partition, follower) => ($"{LabelOf(partition)},follower_id=\"{follower.Node}\"", (long?)follower.Records)));
    }

    // Needs no escaping: names of topics consist of letters, digits, dots, dashes and underscores.
    private static string LabelOf(LedPartition partition) => $"partition=\"{partition.Name}\"";
}
