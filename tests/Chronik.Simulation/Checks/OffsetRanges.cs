using Chronik.Replication;

namespace Chronik.Simulation.Checks;

internal static class OffsetRanges
{
    public static IEnumerable<long> Offsets(this IOffsetRange range) => Enumerable.Sequence(range.First.Value, range.Next.Value - 1, 1);

    public static IEnumerable<long> Offsets(this IEnumerable<ShareRange> ranges) => ranges.SelectMany(range => range.Offsets());
}
