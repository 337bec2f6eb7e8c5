namespace Chronik.WebConsole;

/// <summary>How the writes to a topic, and a group's lag in it, spread over the partitions and the members.</summary>
/// <param name="writes">For each partition: the records that it has got lately.</param>
/// <param name="lags">For each partition.</param>
/// <param name="readers">For each partition: the id of the member that reads it; null for none.</param>
internal sealed class LagSpread(IReadOnlyList<long> writes, IReadOnlyList<long> lags, IReadOnlyList<string?> readers)
{
    /// <summary>Fewer writes tell nothing about their spread.</summary>
    public const int WritesMin = 100;

    private const int HotFactor = 3;
    private const double MostOfLag = 0.8;
    private const double FairLoadFactor = 1.5;

    /// <summary>True if a partition gets several times as many records as the others do on average.</summary>
    /// <remarks>
    /// A consumer's work grows with the records, however small they are. A node's load grows with the bytes, so
    /// <see cref="ClusterTraffic"/> uses bytes to mark a partition as hot in the lists of partitions.
    /// </remarks>
    public bool IsHotByRecords(int partition)
    {
        if (writes.Count < 2 || writes[partition] < WritesMin) return false;
        double othersAverage = (double)(writes.Sum() - writes[partition]) / (writes.Count - 1);
        return writes[partition] >= HotFactor * othersAverage;
    }

    /// <summary>True if the partition's member has most of the lag, although another member copes with about as many records.</summary>
    public bool IsReaderSlow(int partition)
    {
        ILookup<string?, int> byReader = Enumerable.Range(0, readers.Count).ToLookup(i => readers[i]);
        if (readers[partition] is not { } reader || byReader[reader].Sum(i => lags[i]) <= MostOfLag * lags.Sum()) return false;
        long load = byReader[reader].Sum(i => writes[i]);
        return byReader.Any(other => other.Key is not null && other.Key != reader && FairLoadFactor * other.Sum(i => writes[i]) >= load);
    }
}
