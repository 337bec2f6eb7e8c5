using Chronik.Client;
using Chronik.Protocol.RecordBatches;

namespace Chronik.Admin;

/// <summary>Reads the committed records of one partition as digests, one fetch at a time.</summary>
/// <param name="end">The offset after the last record to read; <c>long.MaxValue</c> reads to the partition's present end.</param>
internal sealed class DigestReader(Fetcher fetcher, int partition, long from, long end, RetryTimeout patience)
{
    private const int PageRecordsMax = 200_000; // A compressed answer may hold millions.

    private readonly Queue<RecordDigest> _page = new();
    private long _next = from;
    private long _end = end;

    /// <summary>Retention has deleted the records before this offset while they were being read.</summary>
    public long DeletedTo { get; private set; }

    /// <summary>The next record, which stays until <see cref="Skip"/>; null at the end.</summary>
    public async ValueTask<RecordDigest?> PeekAsync()
    {
        while (_page.Count == 0 && _next < _end) await FetchAsync();
        return _page.Count > 0 ? _page.Peek() : null;
    }

    public void Skip() => _page.Dequeue();

    private async Task FetchAsync()
    {
        FetchedPartition fetched = await fetcher.FetchAsync(partition, _next);
        if (fetched.RestartAt <= _next) throw new ClientException($"partition {partition} was truncated before offset {_next}");
        if (fetched.RestartAt is { } start) DeletedTo = start;
        else if (_end == long.MaxValue) _end = fetched.StableEnd;
        long next = fetched.Read(Take);
        if (next > _next) patience.Reset();
        else patience.ThrowIfExpired($"the leader of partition {partition} sends no batch for offset {_next}");
        _next = next;
    }

    private bool Take(in RecordBatchView batch, in RecordView record)
    {
        if (record.Offset.Value >= _end || _page.Count == PageRecordsMax) return false;
        _page.Enqueue(RecordDigest.Of(record));
        return true;
    }
}
