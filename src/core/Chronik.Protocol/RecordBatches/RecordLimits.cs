namespace Chronik.Protocol.RecordBatches;

/// <summary>How much of a compressed batch the broker expands at once. Each thread reads one batch at a time.</summary>
internal static class RecordLimits
{
    private const int PartOfHeap = 32;

    /// <summary>For one record. A larger one is stored and served, but the broker does not look into its value.</summary>
    public static readonly int RecordBytes = (int)Math.Clamp(
        GC.GetGCMemoryInfo().TotalAvailableMemoryBytes / PartOfHeap, 8 << 20, RecordBatchRules.DefaultMaxDecompressedBytes);

    /// <summary>For a block of Snappy, which cannot be expanded in pieces.</summary>
    public static readonly int BlockBytes = 4 * RecordBytes;

    public static string DescribeExcess(string subject, long bytes, int limit) =>
        $"{subject} would expand to {bytes} bytes, and this process expands at most {limit} at once. That limit grows with its memory "
        + "(DOTNET_GCHeapHardLimit, or the container's limit)";
}
