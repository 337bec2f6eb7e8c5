using System.Diagnostics;
using Chronik.Client;
using Chronik.Protocol.Messages;

namespace Chronik.Admin;

/// <summary>
/// Copies some partitions of one broker of the source, in rounds: one fetch, then one append at each leader here. A lane holds one answer
/// at a time, so the memory of an import does not grow with its partitions.
/// </summary>
internal sealed class CopyLane(ImportClusters clusters, CopyRate rate)
{
    private const int SmallestFetch = 64 << 10;
    private const int IdleWaitMs = 200;

    private static readonly TimeSpan IdlePause = TimeSpan.FromMilliseconds(20); // Lets live records gather.
    private static readonly TimeSpan SlowRound = TimeSpan.FromSeconds(3);
    private static readonly TimeSpan ReportInterval = TimeSpan.FromSeconds(10);

    private long _round;
    private int _fetchBytes = SmallestFetch;
    private string? _problem;

    /// <summary>Another task replaces the list.</summary>
    public IReadOnlyList<PartitionCopy> Copies { get => Volatile.Read(ref field); set => Volatile.Write(ref field, value); } = [];

    /// <summary>The lane's share of the memory. A larger batch is still copied.</summary>
    public int FetchBytesMax { get; set; } = SmallestFetch;

    /// <summary>The latest failure since the last call; null if there was none. Thread-safe.</summary>
    public string? TakeProblem() => Interlocked.Exchange(ref _problem, null);

    public async Task RunAsync(CancellationToken end)
    {
        using LeaderRequests source = LeaderRequests.ToSource(clusters);
        using LeaderRequests target = LeaderRequests.ToTarget(clusters);
        while (!end.IsCancellationRequested)
        {
            PartitionCopy[] due = [.. Copies.Where(copy => copy is { Missed: null, StopReason: null, RetryAt.HasPassed: true })];
            foreach (PartitionCopy copy in due) copy.BeginAttempt();
            await CopyCheck.CheckImportingAsync(source, target, [.. due.Where(copy => !copy.IsChecked)]);
            long began = Stopwatch.GetTimestamp();
            int bytes = await CopyAsync(source, target, [.. due.Where(copy => copy.Missed is null)]);
            bool isRefused = due.Any(copy => copy.ServedInRound == _round && copy.Problem is not null);
            AdaptFetchSize(bytes, mustShrink: isRefused || Stopwatch.GetElapsedTime(began) > SlowRound);
            if (Array.Find(due, copy => copy.Problem is not null) is { } failed) _problem = $"{failed.Name}: {failed.Problem}";
            TimeSpan pause = rate.Count(bytes);
            bool hasBacklog = bytes > 0 && due.Any(copy => copy.Lag > 0);
            await Task.Delay(hasBacklog ? pause : pause + IdlePause, end).Quietly();
        }
    }

    /// <summary>
    /// On a slow link, a large answer would never arrive within the timeout. And while a disk here is full, large fetches would load the
    /// source for nothing.
    /// </summary>
    private void AdaptFetchSize(int bytes, bool mustShrink)
    {
        if (mustShrink) _fetchBytes /= 2;
        else if (bytes > _fetchBytes / 2) _fetchBytes *= 2;
        _fetchBytes = Math.Min(Math.Max(_fetchBytes, SmallestFetch), FetchBytesMax);
    }

    /// <summary>Returns how many bytes the source has sent.</summary>
    private async Task<int> CopyAsync(LeaderRequests source, LeaderRequests target, PartitionCopy[] due)
    {
        // Every other round serves the smallest lags first, so that a topic stays current while large ones are still being copied.
        // The rounds in between serve all partitions in turn.
        _round++;
        IEnumerable<PartitionCopy> ordered = due.OrderBy(copy => _round % 2 == 0 ? copy.Lag : copy.ServedInRound);
        int size = Math.Min(_fetchBytes, FetchBytesMax);
        int waitMs = due.Any(copy => copy is { IsHealthy: true, Lag: > 0 }) ? source.StoredWaitMs : IdleWaitMs;
        int bytes = 0;
        long askedAtMs = ExactTime.NowMs;
        Dictionary<PartitionCopy, CopyAppend> appends = [];
        await source.FetchAsync(ordered, copy => (copy.Position, size), size, waitMs, (copy, fetched) =>
        {
            bytes += fetched.Records?.Length ?? 0;
            if (Read(copy, fetched) is not { } append) return;
            if (append.Changes(copy) || copy.ReportAt.HasPassed) appends[copy] = append;
            else Advance(copy, append.Position, askedAtMs);
        });
        await target.ImportAsync(appends.Keys, copy => appends[copy], (copy, result) =>
        {
            copy.Start = result.LogStartOffset;
            copy.End = appends[copy].End;
            copy.ReportAt = Deadline.In(ReportInterval);
            Advance(copy, appends[copy].Position, askedAtMs);
        }, isFollowed: true);
        return bytes;
    }

    private static void Advance(PartitionCopy copy, long position, long askedAtMs)
    {
        copy.Position = position;
        if (copy.Lag == 0) copy.CaughtUpAtMs = askedAtMs;
    }

    private CopyAppend? Read(PartitionCopy copy, FetchResponse.PartitionData fetched)
    {
        copy.SourceStart = fetched.LogStartOffset;
        copy.SetSourceEnds(fetched.LastStableOffset, fetched.HighWatermark);
        try
        {
            CopyAppend append = CopyAppend.Of(copy, fetched);
            if (append.Position > copy.Position) copy.ServedInRound = _round;
            return append;
        }
        catch (ClientException e)
        {
            copy.Stop(e.Message);
            return null;
        }
    }
}
