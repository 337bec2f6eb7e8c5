using System.Numerics;

namespace Chronik.Model;

/// <summary>
/// Counts durations in buckets. Two snapshots of the counts give the percentiles of the time between them. An addition costs one
/// interlocked operation. Thread-safe.
/// </summary>
/// <remarks>Each bucket is at most 25 % wider than the one before, so a percentile is at most 25 % too large.</remarks>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed class DurationCounts
{
    private const int PerDoubling = 4;
    private const int Doublings = 32; // Microseconds, up to about 1 hour.

    private readonly long[] _counts = new long[PerDoubling * Doublings];

    public void Add(TimeSpan duration) => Interlocked.Increment(ref _counts[BucketOf((long)duration.TotalMicroseconds)]);

    /// <summary>Returns a snapshot of the counts.</summary>
    public long[] Picture()
    {
        long[] snapshot = new long[_counts.Length];
        for (int i = 0; i < snapshot.Length; i++) snapshot[i] = Volatile.Read(ref _counts[i]);
        return snapshot;
    }

    /// <summary>
    /// Returns a percentile of the durations between two snapshots, as the upper bound of its bucket; null if there were none.
    /// </summary>
    /// <param name="share">The percentile, above 0 and up to 1.</param>
    public static TimeSpan? Percentile(ReadOnlySpan<long> before, ReadOnlySpan<long> after, double share)
    {
        long total = 0;
        for (int i = 0; i < after.Length; i++) total += after[i] - before[i];
        if (total <= 0) return null;
        long wanted = Math.Max(1, (long)Math.Ceiling(total * share));
        long seen = 0;
        int bucket = -1;
        while (seen < wanted)
        {
            bucket++;
            seen += after[bucket] - before[bucket];
        }

        return TimeSpan.FromMicroseconds(UpperBound(bucket));
    }

    private static int BucketOf(long microseconds)
    {
        if (microseconds < PerDoubling) return (int)Math.Max(0, microseconds);
        int log = BitOperations.Log2((ulong)microseconds);
        int within = (int)(microseconds >> (log - 2)) & (PerDoubling - 1);
        return Math.Min(((log - 1) * PerDoubling) + within, (PerDoubling * Doublings) - 1);
    }

    private static long UpperBound(int bucket) => bucket < PerDoubling
        ? bucket + 1
        : (long)(PerDoubling + (bucket % PerDoubling) + 1) << ((bucket / PerDoubling) - 1);
}
