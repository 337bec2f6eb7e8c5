using System.Numerics;

namespace Chronik.Model;

/// <summary>
/// Counts durations in buckets. Two snapshots of the counts give the percentiles of the time between them. An addition costs one
/// interlocked operation. Thread-safe.
/// </summary>
/// <remarks>Each bucket is at most 25 % wider than the one before, so a percentile is at most 25 % too large.</remarks>
internal sealed class DurationCounts
{
    private const int BucketsPerDoubling = 4;
    private const int Doublings = 32; // Microseconds, up to about 1 hour.

    private readonly long[] _counts = new long[BucketsPerDoubling * Doublings];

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

    /// <summary>
    /// Buckets 0 to 3 hold 0 to 3 microseconds. From there on, the span between two powers of two is split into quarters: buckets 4 to 7
    /// hold 4 to 7 microseconds, buckets 8 to 11 hold 8 to 15, and so on. The last bucket also holds all longer durations.
    /// </summary>
    private static int BucketOf(long microseconds)
    {
        if (microseconds < BucketsPerDoubling) return (int)Math.Max(0, microseconds);
        int highestBit = BitOperations.Log2((ulong)microseconds);
        int quarter = (int)(microseconds >> (highestBit - 2)) & (BucketsPerDoubling - 1); // The 2 bits after the highest bit.
        return Math.Min(((highestBit - 1) * BucketsPerDoubling) + quarter, (BucketsPerDoubling * Doublings) - 1);
    }

    /// <summary>
    /// Where the next bucket begins, in microseconds. For example, bucket 9 holds 10 and 11, and ends at (4 + 1 + 1) * 2 = 12.
    /// </summary>
    private static long UpperBound(int bucket) => bucket < BucketsPerDoubling
        ? bucket + 1
        : (long)(BucketsPerDoubling + (bucket % BucketsPerDoubling) + 1) << ((bucket / BucketsPerDoubling) - 1);
}
