using System.Diagnostics;
using System.Globalization;
using Chronik.Admin;
using Chronik.Client;
using Chronik.Protocol.Messages;

namespace Chronik.WebConsole;

/// <summary>A request for a search.</summary>
/// <param name="From">A position or a bookmark.</param>
/// <param name="To">A position or a bookmark.</param>
/// <param name="Partition">Null for all partitions.</param>
internal sealed record SearchRequest(string Topic, string From, string To, int? Partition, ExplainedFilter Filter, IRecordViewer Viewer)
{
    /// <summary>Null in a cluster without schemas.</summary>
    public SchemaDecoder? Schemas { get; init; }

    public bool IsNewestFirst { get; init; }

    /// <summary>The most records to return; null for all, in an export.</summary>
    public int? Records { get; init; }

    public bool IsWholeTopic => this is { From: "start", To: "end", Partition: null };
}

/// <summary>
/// Searches the partitions of a topic, and merges their records by time. It fetches only from the partitions that could have the next
/// record, one fetch at a time. When a limit ends the search, the records found so far are returned, and a bookmark says where to continue.
/// </summary>
/// <remarks>A bookmark is a text with an offset for each partition. A position is a text such as "start", "end" or a time.</remarks>
internal sealed class RecordSearch(KafkaCluster cluster, SearchRequest request, SearchLimits limits)
{
    private const int BufferedRecordsMax = 4000; // Limits the memory for found records, however many partitions there are.
    private const int BufferedBytesMax = 32 << 20;
    private const int FirstFetchBytes = 16 << 10;
    private const int FetchBytesMax = 512 << 10;
    private const int PartitionsAtOnce = 200;

    private static readonly TimeSpan ProgressInterval = TimeSpan.FromMilliseconds(250);
    private static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(100);
    private static readonly TimeSpan LeaderTimeout = TimeSpan.FromSeconds(2);

    private readonly long _began = Stopwatch.GetTimestamp();
    private readonly Dictionary<int, PartitionScan> _scans = [];
    private readonly SortedSet<int> _unavailable = [];
    private readonly Fetcher _committed = NewFetcher(cluster, request.Topic, readsCommitted: true);
    private readonly Fetcher _uncommitted = NewFetcher(cluster, request.Topic, readsCommitted: false);
    private Dictionary<int, long> _lows = []; // By partition: the first offset to search.
    private Dictionary<int, long> _highs = []; // By partition: the offset after the last one to search.
    private int _fetchBytes = FirstFetchBytes;
    private long _totalOffsets;
    private long _fetchedBytes;

    /// <summary>Finds the range in each partition.</summary>
    /// <exception cref="ClientException">The topic, the partition or a position does not exist.</exception>
    public async Task PrepareAsync()
    {
        MetadataResponse.MetadataResponseTopic topic = await cluster.TopicAsync(request.Topic);
        int[] wanted = topic.ChoosePartitions(request.Partition is { } one ? [one] : null);
        int[] led = [.. wanted.Intersect(topic.PartitionsWithLeader())];
        _unavailable.UnionWith(wanted.Except(led));
        Dictionary<int, long> starts = await PartitionOffsets.ListAsync(cluster, request.Topic, led, PartitionOffsets.Start);
        Dictionary<int, long> ends = await PartitionOffsets.ListAsync(cluster, request.Topic, led, PartitionOffsets.End);
        _lows = await ResolveAsync(request.From);
        _highs = await ResolveAsync(request.To);
        int[] toScan = [.. led.Where(partition => _lows[partition] < _highs[partition])];
        Dictionary<int, long> stable =
            await PartitionOffsets.ListAsync(cluster, request.Topic, toScan, PartitionOffsets.End, isCommitted: true);

        // The partitions share the buffer for found records equally. The + 1 avoids a division by zero.
        int ahead = request.Records is { } most ? Math.Clamp(BufferedRecordsMax / (toScan.Length + 1), 1, most) : int.MaxValue;
        ScanOptions options =
            new(request.Filter, request.Viewer, request.Schemas, request.IsNewestFirst, ahead, BufferedBytesMax / (toScan.Length + 1));
        foreach (int i in toScan) _scans[i] = new PartitionScan(options, i, _lows[i], _highs[i], stable[i]);
        _totalOffsets = _scans.Values.Sum(scan => scan.RemainingOffsets);

        // A partition without a leader keeps its place in the bookmarks.
        foreach (int partition in _unavailable.Where(_lows.ContainsKey)) _highs.TryAdd(partition, _lows[partition]);

        async Task<Dictionary<int, long>> ResolveAsync(string text)
        {
            if (Bookmark.Read(text) is { } marks)
            {
                foreach (int partition in led)
                    marks[partition] = Math.Clamp(marks.GetValueOrDefault(partition), starts[partition], ends[partition]);
                return marks;
            }

            Position position = Position.Parse(text, DateTimeOffset.Now);
            if (position == Position.Start || position == Position.End) return new(position == Position.Start ? starts : ends);
            await position.RequireReachedAsync(cluster, request.Topic, led);
            return await position.ResolveAsync(cluster, request.Topic, led);
        }
    }

    /// <summary>Returns records and lines of progress. The last line says why the search has ended.</summary>
    public async IAsyncEnumerable<SearchLine> RunAsync()
    {
        (string Ended, string? Why)? end = null;
        long lastProgressAt = 0;
        for (int count = 0; count != request.Records;)
        {
            PartitionScan? best = _scans.Values.Where(scan => scan.Found.Count > 0).MinBy(scan => Rank(scan.Found.Peek().Timestamp));
            PartitionScan[] toFetch = end is null ? ScansToFetch(best) : [];
            if (toFetch.Length > 0)
            {
                if (Stopwatch.GetElapsedTime(lastProgressAt) > ProgressInterval)
                {
                    lastProgressAt = Stopwatch.GetTimestamp();
                    yield return new SearchLine(Progress: Progress());
                }

                end = await TryFetchAsync(toFetch);
                continue;
            }

            if (best is null) break;
            count++;
            yield return new SearchLine(best.Found.Dequeue());
        }

        bool isDone = _scans.Values.All(scan => scan.RemainingOffsets == 0 || _unavailable.Contains(scan.Partition));
        (string ended, string? why) = isDone ? ("done", null) : end ?? ("records", $"limit = {request.Records}");
        FilterHint? hint = request.Filter.Explain(hasReadAll: isDone && request.IsWholeTopic && _unavailable.Count == 0);
        yield return new SearchLine(Progress: Progress() with { Ended = ended, Why = why, Hint = hint });
    }

    // A partition gets the time for an election. Then the search continues without it.
    private static Fetcher NewFetcher(KafkaCluster cluster, string topic, bool readsCommitted) =>
        new(cluster, topic, LeaderTimeout) { AnswerBytes = 2 << 20, MaxWaitMs = 0, ReadsCommitted = readsCommitted };

    // Smaller ranks come first. The complement (~) reverses the order and, unlike a negation, cannot overflow.
    private long Rank(long timestamp) => request.IsNewestFirst ? ~timestamp : timestamp;

    /// <summary>The partitions that may still find a record that comes before the best one so far.</summary>
    private PartitionScan[] ScansToFetch(PartitionScan? best)
    {
        long rank = best is null ? long.MaxValue : Rank(best.Found.Peek().Timestamp);
        return
        [
            .. _scans.Values.Where(scan => scan.NeedsFetch && !_unavailable.Contains(scan.Partition))
                .Where(scan => best is null || RankOf(scan) < rank).OrderBy(RankOf).Take(PartitionsAtOnce),
        ];

        long RankOf(PartitionScan scan) => scan.Time is { } time ? Rank(time) : long.MinValue;
    }

    /// <summary>Fetches once for some partitions. Returns why the search must end; null if it may go on.</summary>
    private async Task<(string Ended, string? Why)?> TryFetchAsync(PartitionScan[] toFetch)
    {
        try
        {
            bool hasAdvanced = false;

            // Below the last stable offset, read_committed tells which batches were aborted. Later batches need read_uncommitted.
            foreach (IGrouping<bool, PartitionScan> scans in toFetch.GroupBy(scan => scan.IsStable))
            {
                Fetcher fetcher = scans.Key ? _committed : _uncommitted;
                hasAdvanced |= await FetchAsync(fetcher, scans.ToDictionary(scan => scan.Partition, scan => scan.FetchOffset));
            }

            _fetchBytes = Math.Min(FetchBytesMax, 2 * _fetchBytes);
            if (!hasAdvanced) await Task.Delay(Pause, cluster.Stop);
        }
        catch (Exception e) when (e is ClientException or ConnectionLostException or Protocol.ProtocolException)
        {
            return ("error", e.Message);
        }

        // The byte limit applies only once a scan has advanced. Otherwise a search that continues at the bookmark would never get further.
        if (_fetchedBytes >= limits.Bytes && _scans.Values.Any(scan => scan.HasAdvanced))
            return ("bytes", $"{SearchLimits.BytesKey} = {Words.Size(limits.Bytes)}");
        return Stopwatch.GetElapsedTime(_began) < limits.Time
            ? null
            : ("time", string.Create(CultureInfo.InvariantCulture, $"{SearchLimits.TimeKey} = {limits.Time.TotalSeconds} s"));
    }

    // Returns false if no partition has got further.
    private async Task<bool> FetchAsync(Fetcher fetcher, Dictionary<int, long> unanswered)
    {
        bool hasAdvanced = false;
        fetcher.PartitionBytes = _fetchBytes;
        try
        {
            while (unanswered.Count > 0 && await fetcher.FetchAsync(unanswered) is [_, ..] answers)
            {
                foreach (FetchedPartition answer in answers)
                {
                    unanswered.Remove(answer.Partition);
                    _fetchedBytes += answer.Bytes.Length;
                    if (answer.RestartAt is { } start) _scans[answer.Partition].SkipTo(start);
                    else hasAdvanced |= _scans[answer.Partition].TryReadBatches(answer, _fetchBytes);
                }
            }
        }
        catch (PartitionsUnavailableException e)
        {
            _unavailable.UnionWith(e.Partitions);
        }

        return hasAdvanced;
    }

    private SearchProgress Progress()
    {
        Dictionary<int, long> next = new(request.IsNewestFirst ? _highs : _lows);
        foreach (PartitionScan scan in _scans.Values) next[scan.Partition] = scan.ResumeOffset;
        long left = _scans.Values.Sum(scan => scan.RemainingOffsets);
        return new SearchProgress(
            _totalOffsets - left, left, _fetchedBytes, Bookmark.Write(next), Bookmark.Write(_highs), [.. _unavailable]);
    }
}
