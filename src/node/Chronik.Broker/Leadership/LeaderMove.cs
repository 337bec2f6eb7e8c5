using Chronik.Model;

namespace Chronik.Broker.Leadership;

/// <summary>Asks for another leader of a partition.</summary>
/// <param name="Topic">The topic's id.</param>
/// <param name="Partition">The partition's number.</param>
/// <param name="To">The new leader. With <see cref="NodeId.None"/>, the in-sync replica with the most records becomes leader.</param>
internal sealed record LeaderMove(TopicId Topic, int Partition, NodeId To);

/// <summary>The result of transferring leaderships away from a node that stops.</summary>
/// <param name="Moved">Number of partitions that have a new leader.</param>
/// <param name="Kept">
/// Partitions that this node led until the end although they have other replicas, each with the reason. Partitions without another replica
/// are not listed.
/// </param>
/// <param name="Took">The duration.</param>
internal sealed record TransferReport(int Moved, IReadOnlyList<string> Kept, TimeSpan Took);
