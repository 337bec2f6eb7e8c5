using Chronik.Broker.Controller;
using Chronik.Broker.Partitions;
using Chronik.Model;
using Chronik.Replication;

namespace Chronik.Broker.Operations;

/// <summary>
/// To /user/chronik/rpc: asks where the committed records end in the partitions that a node leads. Answered with
/// <see cref="LeaderEndOffsets"/>.
/// </summary>
internal sealed class DescribeEndOffsets : IAdminMessage
{
    public static readonly DescribeEndOffsets Instance = new();

    /// <summary>Null for all partitions, without their shown ends.</summary>
    public IReadOnlyList<PartitionId>? Partitions { get; init; }
}

/// <summary>The ends of the committed records in the partitions that a node leads.</summary>
internal sealed record LeaderEndOffsets(IReadOnlyList<TopicEndOffsets> Topics) : IRpcMessage
{
    /// <summary>Answers a request from this node's replicas. Finding the ends that consumers see may read the disk.</summary>
    public static LeaderEndOffsets Of(LocalPartitions partitions, DescribeEndOffsets request)
    {
        IEnumerable<Partition> wanted = request.Partitions?.Select(partitions.Find).OfType<Partition>() ?? partitions.All;
        IEnumerable<(PartitionId Id, PartitionView View)> led =
            wanted.Select(partition => (partition.Id, partition.View)).Where(log => log.View is { IsLeader: true, Failure: null });
        return new([.. led.GroupBy(log => log.Id.Topic, Describe)]);

        TopicEndOffsets Describe(TopicId topic, IEnumerable<(PartitionId Id, PartitionView View)> logs) =>
            new(topic, [.. logs.Select(log => log.Id.Partition)], [.. logs.Select(log => log.View.HighWatermark.Value)])
            {
                ShownEnds = request.Partitions is null ? null : [.. logs.Select(log => log.View.ShownEnd().Value)],
            };
    }
}

internal sealed record TopicEndOffsets(TopicId Topic, IReadOnlyList<int> Partitions, IReadOnlyList<long> Ends)
{
    /// <summary>The ends that consumers see; null unless the request names partitions.</summary>
    public IReadOnlyList<long>? ShownEnds { get; init; }
}
