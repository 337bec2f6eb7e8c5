using Chronik.Broker.Controller;
using Chronik.Broker.Partitions;
using Chronik.Model;

namespace Chronik.Broker.Operations;

/// <summary>
/// To /user/chronik/rpc, from a standby: asks where the committed records end in the partitions that a node leads. Answered with
/// <see cref="LeaderEndOffsets"/>.
/// </summary>
internal sealed class DescribeEndOffsets : IAdminMessage
{
    public static readonly DescribeEndOffsets Instance = new();
}

/// <summary>The ends of the committed records in the partitions that a node leads.</summary>
internal sealed record LeaderEndOffsets(IReadOnlyList<TopicEndOffsets> Topics) : IRpcMessage
{
    public static LeaderEndOffsets Of(LocalPartitions partitions) => new(
    [
        .. partitions.All.Select(partition => (partition.Id, partition.View)).Where(led => led.View is { IsLeader: true, Failure: null })
            .GroupBy(led => led.Id.Topic)
            .Select(topic => new TopicEndOffsets(
                topic.Key, [.. topic.Select(led => led.Id.Partition)], [.. topic.Select(led => led.View.HighWatermark.Value)])),
    ]);
}

internal sealed record TopicEndOffsets(TopicId Topic, IReadOnlyList<int> Partitions, IReadOnlyList<long> Ends);
