using Chronik.Broker.Controller;

namespace Chronik.Broker.Backup;

/// <summary>To /user/chronik/rpc: asks how far the partitions are copied that a node leads.</summary>
/// <param name="Topics">Topic ids. For the id of the metadata's log, the controller answers how far the description reaches.</param>
internal sealed record DescribeCopies(IReadOnlyList<Guid> Topics) : IRpcMessage
{
    /// <summary>In <see cref="Ends"/>: the partition is of no interest.</summary>
    public const long NotAsked = -1;

    /// <summary>True to copy the present records without waiting for the upload interval.</summary>
    public bool Hurries { get; init; }

    /// <summary>True to hurry positions and deletions, too.</summary>
    public bool Flushes { get; init; }

    /// <summary>By topic and partition: only the records before this offset must hurry.</summary>
    public Dictionary<Guid, long[]>? Ends { get; init; }

    /// <summary>True to get answers also from leaders that are restoring their partitions.</summary>
    public bool IncludesRestoring { get; init; }

    /// <summary>True to look for missing objects now, in all topics.</summary>
    public bool Checks { get; init; }

    /// <summary>After a verification: the keys of the objects in which it has found damage.</summary>
    public IReadOnlyList<string>? Damaged { get; init; }
}

internal sealed record CopiesDescribed(IReadOnlyList<CopyDescribed> Copies) : IRpcMessage;

/// <summary>One partition, as its leader sees it. The fields that may be null are so for the metadata, and during a restore.</summary>
/// <remarks>LogStart &lt;= LocalStart &lt;= End, and LogStart &lt;= CopiedTo &lt;= End.</remarks>
/// <param name="CopiedTo">Where the ranges of the log end, or the log's start if that is later.</param>
/// <param name="End">The high watermark.</param>
/// <param name="Gaps">The offsets between the ranges, whose records an earlier restore has lacked.</param>
internal sealed record CopyDescribed(
    Guid Topic, int Partition, long LogStart, long LocalStart, long CopiedTo, long End, long Gaps, bool IsWhole, double SecondsBehind)
{
    /// <summary>True if the partition is being restored. It has acknowledged no record then, and the other fields say nothing.</summary>
    public bool IsRestoring { get; init; }

    /// <summary>Where the first open transaction begins. Later records are copied only after it has ended.</summary>
    public long? StableEnd { get; init; }

    /// <summary>The end of the last upload that the log has recorded.</summary>
    public long? ListedTo { get; init; }

    /// <summary>Where a restore would begin.</summary>
    public long? StoredStart { get; init; }

    /// <summary>How old the stored positions may be, in seconds; 0 if they are current, and null while that is unknown.</summary>
    public double? PositionsAge { get; init; }

    /// <summary>Objects that are damaged, or missing and not to be made again.</summary>
    public int? LostObjects { get; init; }
}
