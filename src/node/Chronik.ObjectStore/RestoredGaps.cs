using Chronik.Model;

namespace Chronik.ObjectStore;

/// <summary>The gaps with which a partition was restored. Compares two choices of ranges without the offsets in those gaps.</summary>
/// <remarks>
/// A restored log has no records in a gap, but a later rewrite of its copy spans the gap. By their names alone, the rewritten objects would
/// seem to have records that the older objects lack.
/// </remarks>
/// <param name="restored">The ranges from which the partition was restored.</param>
internal sealed class RestoredGaps(IReadOnlyList<RemoteRange> restored)
{
    private readonly List<(long First, long Next)> _gaps =
    [
        .. restored.Zip(restored.Skip(1), (before, after) => (First: before.Next.Value, Next: after.First.Value))
            .Where(gap => gap.First < gap.Next),
    ];

    /// <summary>How many of the offsets between two others the ranges have, outside the gaps.</summary>
    public long CountOffsets(IReadOnlyList<RemoteRange> ranges, long from, long to) => RemoteRanges.CountOffsets(ranges, from, to)
        - _gaps.Sum(gap => RemoteRanges.CountOffsets(ranges, Math.Max(from, gap.First), Math.Min(to, gap.Next)));

    /// <summary>True if <c>older</c> begins before <c>newer</c>, and has at least as many offsets in the span of <c>newer</c>.</summary>
    public bool ExtendsBack(IReadOnlyList<RemoteRange> older, IReadOnlyList<RemoteRange> newer)
    {
        if (older.Count == 0 || older[0].First >= newer[0].First) return false;
        long from = newer[0].First.Value;
        long to = newer[^1].Next.Value;
        return CountOffsets(older, from, to) >= CountOffsets(newer, from, to);
    }

    /// <summary>True if <c>older</c> begins no later than <c>newer</c>, and lacks no more offsets between its ranges.</summary>
    public bool IsAsWhole(IReadOnlyList<RemoteRange> older, IReadOnlyList<RemoteRange> newer) =>
        older.Count > 0 && CountOffsets(newer, 0, older[0].First.Value) == 0 && CountMissing(older) <= CountMissing(newer);

    private long CountMissing(IReadOnlyList<RemoteRange> ranges)
    {
        if (ranges.Count == 0) return 0;
        RemoteRange span = ranges[0] with { Next = ranges[^1].Next };
        return CountOffsets([span], 0, long.MaxValue) - CountOffsets(ranges, 0, long.MaxValue);
    }
}
