using System.Collections.Immutable;
using Chronik.Model;

namespace Chronik.Metadata;

/// <summary>
/// How much the move of a partition counts towards the limit of moves that run at once. The limit protects disks and network, but the move
/// of a small partition only waits for a few commits. So many of them count as one.
/// </summary>
/// <param name="Bytes">The sizes that the partitions' leaders have reported.</param>
internal sealed record MoveWeights(IReadOnlyDictionary<PartitionId, long> Bytes)
{
    private const long FullBytes = 64L << 20;
    private const long LeastBytes = 1L << 20; // Even an empty partition needs a replica, and records in the metadata.

    public static readonly MoveWeights Unknown = new(ImmutableDictionary<PartitionId, long>.Empty);

    /// <summary>From 1/64 to 1. A partition of unknown size counts in full.</summary>
    public double Of(PartitionId partition) =>
        (double)Math.Clamp(Bytes.GetValueOrDefault(partition, FullBytes), LeastBytes, FullBytes) / FullBytes;
}
