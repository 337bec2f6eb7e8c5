using Chronik.Model;

namespace Chronik.Storage;

/// <summary>The limits and settings of a compaction pass.</summary>
internal sealed record CleaningTerms
{
    /// <summary>Compaction may change only records below this offset.</summary>
    public required KafkaOffset Limit { get; init; }

    public required long NowMs { get; init; }

    /// <summary>Minimum age of all records of a segment (min.compaction.lag.ms).</summary>
    public long MinLagMs { get; init; }

    /// <summary>How long tombstones stay after the first pass that reached them (delete.retention.ms).</summary>
    public long DeleteRetentionMs { get; init; }

    /// <summary>
    /// All replicas have removed the records that tombstones and markers below this offset delete. Only these tombstones may go.
    /// </summary>
    public KafkaOffset TombstonesTo { get; init; } = KafkaOffset.Zero;

    /// <summary>
    /// True if the producer's transaction at this offset was aborted. All transactions below <see cref="Limit"/> have ended.
    /// </summary>
    public Func<long, KafkaOffset, bool> IsAborted { get; init; } = (_, _) => false;

    /// <summary>
    /// The last offset of each producer's latest batch. Compaction keeps its header, which holds the producer's sequence number.
    /// </summary>
    public IReadOnlySet<KafkaOffset> LastOfProducers { get; init; } = new HashSet<KafkaOffset>();

    /// <summary>Memory for keys, in bytes (chronik.compaction.memory). The next pass handles keys that do not fit.</summary>
    public long MemoryBytes { get; init; } = 128 << 20;

    /// <summary>Called with the number of bytes read. It waits to limit the speed, and throws to cancel the pass.</summary>
    public Action<int>? Pace { get; init; }

    /// <summary>True for a log that is not compacted. The pass then removes only what deletion marks erase.</summary>
    internal bool FollowsMarks { get; init; }
}

/// <param name="CleanBytes">Size of the segments that were cleaned before.</param>
/// <param name="OldestDirtyMs">When the oldest of the new segments was created, in milliseconds since 1970.</param>
internal readonly record struct CleaningNeed(long CleanBytes, long DirtyBytes, long OldestDirtyMs)
{
    /// <summary>True if the log has tombstones and all of them have expired.</summary>
    public bool HasTombstones { get; init; }

    /// <summary>Kafka's dirty ratio, compared with min.cleanable.dirty.ratio.</summary>
    public double Ratio => DirtyBytes == 0 ? 0 : (double)DirtyBytes / (CleanBytes + DirtyBytes);
}
