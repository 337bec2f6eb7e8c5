using System.Collections.Immutable;
using Chronik.Model;

namespace Chronik.Metadata;

internal sealed record TopicImage
{
    public required string Name { get; init; }

    public required TopicId Id { get; init; }

    /// <summary>By partition number; at least one.</summary>
    public required ImmutableArray<PartitionImage> Partitions { get; init; }

    /// <summary>The configs that were set for this topic. <see cref="TopicConfigs.Parse"/> adds the broker's values.</summary>
    public ImmutableSortedDictionary<string, string> Configs { get; init; } = MetadataImage.NoConfigs;

    /// <summary>For a topic restored from an object store: all its leaders have higher epochs. Otherwise 0.</summary>
    public int RestoredEpoch { get; init; }

    /// <summary>Number of partitions that were restored from the object store.</summary>
    public int RestoredPartitions { get; init; }

    /// <summary>Null unless the topic was restored from the objects of another cluster or of another topic.</summary>
    internal RestoreSource? RestoreSource { get; init; }

    /// <summary>The number of replicas of new partitions.</summary>
    public int ReplicationFactor => Partitions[0].Target.Length;

    /// <summary>
    /// The balancer adds replicas up to this number. An operator has asked for it, or a recovery had to lower the factor. Otherwise 0,
    /// or <see cref="ReplicationFactors.FollowsCluster"/>.
    /// </summary>
    internal int WantedFactor { get; init; }

    /// <summary>The replication factor that a recovery returns the topic to. It may grow further with the cluster.</summary>
    internal int FullFactor => Math.Max(ReplicationFactor, WantedFactor);
}
