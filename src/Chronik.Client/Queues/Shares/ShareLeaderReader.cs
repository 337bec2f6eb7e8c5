using Chronik.Protocol;
using Chronik.Protocol.Messages;

namespace Chronik.Client;

/// <summary>Acquires records from one leader, renews their locks, and sends their answers.</summary>
/// <remarks>
/// A job is an acquired record, and its answer is the acknowledgement. A member of a share group has one reader for each leader. An
/// idle member waits at all leaders at once, and returns the records that it cannot begin. Leaders with a backlog, and those that take no
/// returns, are asked in turns.
/// </remarks>
internal sealed class ShareLeaderReader(ShareConsumer consumer, Guid topicId)
{
    private const int BusyWaitMs = 100; // Short, because answers and renewals cannot be sent while a fetch waits.

    private static readonly TimeSpan DrainTime = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan SilenceMax = TimeSpan.FromSeconds(3);

    // Each request with answers waits for the leader's disk. So the short jobs of one fetch get this time to end, and share a request.
    private static readonly TimeSpan Linger = TimeSpan.FromMilliseconds(2);

    private readonly JobQueue _jobs = consumer.Jobs;
    private readonly OrderedPace _pace = new(pause: TimeSpan.FromMilliseconds(BusyWaitMs), youth: TimeSpan.FromSeconds(1));
    private bool _hasBacklog; // True if the last fetch got all records that it asked for, or more than the member could take.
    private Deadline _silentAt = Deadline.In(SilenceMax);
    private Deadline _backoffEnd;
    private Deadline? _drainedAt;
    private volatile bool _isDrained;

    public int[] Partitions { get => Volatile.Read(ref field); set => Volatile.Write(ref field, value); } = [];

    /// <summary>True if the leader has had no record for a second. Kafka's first answers are empty while it loads a group.</summary>
    public bool IsDrained => _isDrained;

    /// <summary>True while the leader takes unusually long to answer.</summary>
    public bool IsSilent => _silentAt.HasPassed;

    /// <summary>Completes when neither a partition nor a lock is left, or after the stop.</summary>
    public async Task RunAsync(ShareFetcher fetcher, CancellationToken stop)
    {
        AnswerSender sender = new(consumer, this, fetcher);
        while (true)
        {
            _silentAt = Deadline.In(_backoffEnd.Left + SilenceMax);
            bool isStopping = stop.IsCancellationRequested; // Read first, so that the last answers are not missed.
            List<DueAnswer> due = _jobs.Locks.TakeDue(this, out bool awaitsAnswers, out Task changed);
            bool holdsLocks = awaitsAnswers || due.Count > 0;
            _pace.BeginRound(awaitsAnswers && consumer.GroupSettings.IsOrdered, hasAnswers: due.Count > 0);
            int pauseMs = (int)Math.Ceiling(_pace.PauseLeft.TotalMilliseconds);
            int busyWaitMs = _pace.ExpectsAnswer ? OrderedPace.WaitMs : BusyWaitMs;

            // A fetch may wait for long. Renewals and returns need their result at once.
            if (due.Exists(one => !fetcher.KeepsLocks || one.Answer.Type is JobAnswer.Renew or JobAnswer.Return))
            {
                await sender.SendAsync(due);
                due.Clear();
            }

            if (!isStopping && pauseMs == 0 && MayFetch(fetcher, out int waitMs) && _jobs.BeginFetch() is > 0 and int room)
                await FetchAsync(fetcher, sender, due, room, awaitsAnswers ? Math.Min(waitMs, busyWaitMs) : waitMs);
            else if (due.Count > 0) await sender.SendAsync(due);
            else if (isStopping || (Partitions.Length == 0 && !holdsLocks)) break;
            else await changed.WaitAsync(TimeSpan.FromMilliseconds(pauseMs > 0 ? pauseMs : BusyWaitMs), stop).Quietly();
        }

        await fetcher.CloseAsync();
    }

    private bool MayFetch(ShareFetcher fetcher, out int waitMs)
    {
        waitMs = _hasBacklog ? 0 : FetchTurns.SingleLeaderWaitMs;
        if (Partitions.Length == 0 || !_backoffEnd.HasPassed) return false;
        if (!fetcher.KeepsLocks) return consumer.Turns.TryTakeTurn(this, out waitMs);
        return !_hasBacklog || consumer.Turns.TryTakeTurn(this, out _);
    }

    private async Task FetchAsync(ShareFetcher fetcher, AnswerSender sender, List<DueAnswer> due, int room, int waitMs)
    {
        ShareFetchResponse response;
        ShareFetchResponse.PartitionData[] all;
        List<ShareAnswer> gaps = [];
        List<Job> jobs;
        bool keepsAll;
        try
        {
            // A slow reader usually loses its turn. With MaxTotal it must keep it: two fetches at once could acquire too many records.
            if (consumer.Options.MaxTotal is not null && !fetcher.KeepsLocks) consumer.Turns.Hold(this);
            response = await fetcher.FetchAsync(Partitions, room, waitMs, due.Select(one => one.Answer));
            all = [.. response.Responses.SelectMany(topic => topic.Partitions)];
            jobs = [.. all.Where(one => one.AcquiredRecords.Count > 0).SelectMany(one => JobsOf(one, gaps))];

            // The results come first, because a released record may be among the new jobs.
            await sender.HandleResultsAsync(due, AnswerErrorsIn(all));
            keepsAll = _jobs.Add(this, jobs, fetcher);
        }
        finally
        {
            _jobs.EndFetch();
        }

        bool hasJobs = jobs.Count + gaps.Count > 0;
        _hasBacklog = jobs.Count >= room || !keepsAll;
        _pace.OnFetched(hadAnswers: due.Count > 0, hasJobs);

        // With order, the answers free the next records, so a fetch without them would often be in vain.
        if (keepsAll && (_hasBacklog || (hasJobs && consumer.GroupSettings.IsOrdered))) await LingerAsync(jobs);
        consumer.Turns.EndTurn(this, hasJobs);
        if (gaps.Count > 0) await fetcher.AcknowledgeAsync(gaps);
        PlanNextFetch(all, hasJobs, response.ThrottleTimeMs, isPolling: waitMs == 0 && !fetcher.KeepsLocks);
    }

    private static Dictionary<int, AnswerError> AnswerErrorsIn(ShareFetchResponse.PartitionData[] all) =>
        all.Where(one => one.AcknowledgeErrorCode != 0).ToDictionary(
            one => one.PartitionIndex, one => new AnswerError(Refusal.OfLeader(one.AcknowledgeErrorCode), one.AcknowledgeErrorMessage));

    private async Task LingerAsync(List<Job> jobs)
    {
        Task over = Task.Delay(Linger);
        while (!over.IsCompleted && !_jobs.Locks.HaveAnswers(jobs, out Task changed)) await Task.WhenAny(changed, over);
    }

    /// <param name="isPolling">True if the leader was not allowed to wait, and may not be the next time.</param>
    private void PlanNextFetch(ShareFetchResponse.PartitionData[] all, bool hasJobs, int throttleMs, bool isPolling)
    {
        // A failed partition would end each fetch at once. So it is left out until the member has looked for its leader again.
        ShareFetchResponse.PartitionData[] failed = Array.FindAll(all, one => one.ErrorCode != 0);
        if (failed.Length > 0) Partitions = [.. Partitions.Except(failed.Select(one => one.PartitionIndex))];
        _backoffEnd = Deadline.In(TimeSpan.FromMilliseconds(Math.Max(throttleMs, isPolling && !hasJobs ? BusyWaitMs : 0)));
        bool mayHaveMore = hasJobs || failed.Length > 0 || throttleMs > 0;
        if (mayHaveMore) _drainedAt = null;
        else _drainedAt ??= Deadline.In(DrainTime);
        _isDrained = _drainedAt is { HasPassed: true };
        if (failed is [var first, ..])
            consumer.Report(Refusal.Of(consumer.NameOf(first.PartitionIndex), Refusal.OfLeader(first.ErrorCode), first.ErrorMessage));
    }

    /// <param name="gaps">Gets the acquired offsets that have no record.</param>
    private List<Job> JobsOf(ShareFetchResponse.PartitionData data, List<ShareAnswer> gaps)
    {
        int partition = data.PartitionIndex;
        Dictionary<long, int> deliveryCounts = [];
        foreach (ShareFetchResponse.AcquiredRecords range in data.AcquiredRecords)
            for (long offset = range.FirstOffset; offset <= range.LastOffset; offset++)
                deliveryCounts[offset] = range.DeliveryCount;
        List<Job> jobs = [];
        bool hasTransactions = false;
        new FetchedPartition(partition, From: 0, (data.Records as MemoryRecords)?.Memory ?? default).Read((in batch, in record) =>
        {
            hasTransactions |= batch.IsTransactional;
            if (deliveryCounts.Remove(record.Offset.Value, out int count))
                jobs.Add(new Job(topicId, ReadRecord.Of(partition, record), count));
            return deliveryCounts.Count > 0;
        });
        if (hasTransactions) consumer.GroupSettings.OnTransactionalRecord();
        gaps.AddRange(deliveryCounts.Keys.Select(offset => new ShareAnswer(partition, offset, JobAnswer.Gap)));
        return jobs;
    }
}
