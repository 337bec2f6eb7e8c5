using Chronik.Model;
using Chronik.Protocol.Messages;
using Chronik.Protocol.RecordBatches;

namespace Chronik.Clients;

/// <summary>Copies what a caller needs of a record, whose bytes are valid only during the call.</summary>
internal delegate T RecordMapper<out T>(int partition, in RecordBatchView batch, in RecordView record);

/// <summary>Reads committed records of one partition by their offsets. Records that are deleted are left out.</summary>
internal sealed class PartitionReader<T>(KafkaCluster cluster, string topic, int partition, RecordMapper<T> map)
{
    private const short Version = 11;
    private const int RangeBytes = 1 << 20;
    private const int PickBytes = 16 << 10;
    private const int PageBytesMax = 8 << 20; // A compressed batch may hold far more than a fetch.

    /// <summary>The records in pages, up to but without <paramref name="end"/>.</summary>
    public async IAsyncEnumerable<List<T>> RangeAsync(long from, long end)
    {
        while (from < end)
        {
            (List<(long Offset, T Record)> page, from) = await FetchAsync(from, RangeBytes, offset => offset < end);
            yield return [.. page.Select(one => one.Record)];
        }
    }

    /// <summary>The records at some offsets. A batch is fetched once for each page that it fills.</summary>
    public async Task<Dictionary<long, T>> PickAsync(IEnumerable<long> offsets)
    {
        SortedSet<long> wanted = [.. offsets];
        Dictionary<long, T> found = [];
        long next = 0;
        foreach (long from in wanted)
        {
            if (from < next) continue;
            (List<(long, T)> page, next) = await FetchAsync(from, PickBytes, wanted.Contains);
            foreach ((long offset, T record) in page) found[offset] = record;
        }

        return found;
    }

    private async Task<(List<(long, T)> Page, long Next)> FetchAsync(long from, int bytes, Func<long, bool> isWanted)
    {
        FetchResponse.PartitionData answer = await cluster.RetryAsync($"{topic}-{partition}", () => AskAsync(from, bytes));
        if (answer.ErrorCode == (short)KafkaError.OffsetOutOfRange)
        {
            long start = (await PartitionOffsets.ListAsync(cluster, topic, [partition], PartitionOffsets.Start))[partition];
            return ([], start > from ? start : long.MaxValue);
        }

        List<(long, T)> page = [];
        (long next, long pageBytes) = (long.MaxValue, 0);
        for (BatchEnumerator batches = new(answer); batches.MoveNext();)
        {
            next = batches.Batch.LastOffset.Value + 1;
            if (batches.IsHidden) continue;
            foreach (RecordView record in batches.Batch.BoundedRecords())
            {
                long offset = record.Offset.Value;
                if (offset < from || !isWanted(offset)) continue;
                if (pageBytes > PageBytesMax) return (page, offset);
                pageBytes += record.CopyBytes();
                page.Add((offset, map(partition, batches.Batch, record)));
            }
        }

        return (page, next);
    }

    private async Task<(FetchResponse.PartitionData, KafkaError)> AskAsync(long from, int bytes)
    {
        MetadataResponse.MetadataResponseTopic described = await cluster.TopicAsync(topic);
        ClientConnection leader = await cluster.BrokerAsync(described.ByLeader(described.Choose([partition])).First().Key);
        FetchResponse answer = await leader.AskAsync(CommittedFetch.From(topic, [new(partition, from)], bytes, bytes), Version);
        Refusal.Require(topic, answer.ErrorCode);

        // A broker that throttles a client answers without records, which must not look like the end.
        if (answer.Responses is not [{ Partitions: [var data] }]) return (new(), KafkaError.OffsetNotAvailable);
        return (data, data.ErrorCode == (short)KafkaError.OffsetOutOfRange ? KafkaError.None : Refusal.OfLeader(data.ErrorCode));
    }
}
