using Chronik.Client;
using Chronik.Protocol.RecordBatches;

namespace Chronik.Admin;

/// <summary>Copies what a caller needs of a record, whose bytes are valid only during the call.</summary>
internal delegate T RecordMapper<out T>(int partition, in RecordBatchView batch, in RecordView record);

/// <summary>Reads committed records of one partition by their offsets. Records that are deleted are left out.</summary>
internal sealed class PartitionReader<T>(KafkaCluster cluster, string topic, int partition, RecordMapper<T> map)
{
    private const int RangeBytes = 1 << 20;
    private const int PickBytes = 16 << 10;
    private const int PageBytesMax = 8 << 20; // A compressed batch may hold far more than a fetch.

    private readonly Fetcher _fetcher = new(cluster, topic);

    /// <summary>The records in pages, up to but without <paramref name="end"/>.</summary>
    public async IAsyncEnumerable<List<T>> ReadRangeAsync(long from, long end)
    {
        while (from < end)
        {
            (List<(long Offset, T Record)> page, from) = await FetchAsync(from, RangeBytes, offset => offset < end);
            yield return [.. page.Select(one => one.Record)];
        }
    }

    /// <summary>The records at the given offsets. One fetch serves all wanted offsets in its answer, until the page is full.</summary>
    public async Task<Dictionary<long, T>> ReadAtAsync(IEnumerable<long> offsets)
    {
        SortedSet<long> wanted = [.. offsets];
        Dictionary<long, T> found = [];
        long next = 0;
        foreach (long from in wanted)
        {
            if (from < next) continue; // The previous fetch has covered this offset.
            (List<(long, T)> page, next) = await FetchAsync(from, PickBytes, wanted.Contains);
            foreach ((long offset, T record) in page) found[offset] = record;
        }

        return found;
    }

    /// <summary>
    /// Fetches once. Returns the wanted records (a page), and the offset to fetch next: <c>long.MaxValue</c> if there are no more records.
    /// </summary>
    private async Task<(List<(long, T)> Page, long Next)> FetchAsync(long from, int bytes, Func<long, bool> isWanted)
    {
        // Before the first fetch, ChoosePartitions throws if the partition does not exist. The fetcher would wait for its leader instead.
        if (_fetcher.PartitionCount == 0) (await cluster.TopicAsync(topic)).ChoosePartitions([partition]);
        _fetcher.PartitionBytes = bytes;
        List<(long, T)> page = [];
        long pageBytes = 0;
        long next = (await _fetcher.FetchAsync(partition, from)).Read(Take, isBounded: true);
        return (page, next > from ? next : long.MaxValue);

        bool Take(in RecordBatchView batch, in RecordView record)
        {
            if (!isWanted(record.Offset.Value)) return true;
            if (pageBytes > PageBytesMax) return false;
            pageBytes += record.CopyBytes();
            page.Add((record.Offset.Value, map(partition, batch, record)));
            return true;
        }
    }
}
