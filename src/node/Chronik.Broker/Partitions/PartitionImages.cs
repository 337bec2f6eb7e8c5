using System.Collections.Immutable;
using Chronik.Metadata;
using Chronik.Model;
using Chronik.Replication;

namespace Chronik.Broker.Partitions;

/// <summary>Translates a partition's metadata for its replica.</summary>
internal static class PartitionImages
{
    public static TargetMembers ToWanted(this PartitionImage image) => image.ToWanted([]);

    /// <summary>Returns the members that the partition's group should have.</summary>
    /// <param name="standbys">The nodes that have a replica of every partition.</param>
    public static TargetMembers ToWanted(this PartitionImage image, ImmutableArray<NodeId> standbys) =>
        new(image.Target, [.. standbys.Except(image.Target)]) { Move = image.Move };

    public static RecordedPartition ToRecorded(this PartitionImage image) => new(image.Isr, image.IsrEpoch, image.Target, image.Move);
}
