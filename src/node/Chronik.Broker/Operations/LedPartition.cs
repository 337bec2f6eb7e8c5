using Chronik.Model;
using Chronik.Replication;

namespace Chronik.Broker.Operations;

/// <summary>A partition, as its leader sees it.</summary>
/// <param name="Name">Topic and number.</param>
/// <param name="Group">The partition's id.</param>
/// <param name="Replicas">The nodes with a replica.</param>
/// <param name="Isr">The in-sync replicas.</param>
/// <param name="Followers">The lag of each other member, also of new members that are still being filled.</param>
/// <param name="LogStartOffset">The first offset that can be read.</param>
/// <param name="HighWatermark">The offset after the last record that can be read.</param>
/// <param name="SizeBytes">Bytes of its segments on this node.</param>
internal sealed record LedPartition(
    TopicPartition Name,
    PartitionId Group,
    IReadOnlyList<NodeId> Replicas,
    IReadOnlyList<NodeId> Isr,
    IReadOnlyList<FollowerLag> Followers,
    KafkaOffset LogStartOffset,
    KafkaOffset HighWatermark,
    long SizeBytes)
{
    public long LagMax => Followers.Count == 0 ? 0 : Followers.Max(follower => follower.Records);
}
