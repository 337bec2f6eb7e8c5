using Chronik.Model;
using Chronik.Protocol;
using Chronik.Protocol.Messages;

namespace Chronik.Clients;

/// <summary>Acquires records from one leader, renews their locks, and sends their answers.</summary>
/// <remarks>
/// A job is an acquired record, and its answer is the acknowledgement. A member of a share group has one reader for each leader. The
/// readers take turns, so that only one fetches at a time.
/// </remarks>
internal sealed class ShareLeaderReader(ShareConsumer consumer, Guid topicId)
{
    private const int ErrorBackoffMs = 500;
    private const int BusyWaitMs = 100; // Short, because answers and renewals cannot be sent while a fetch waits.

    private static readonly TimeSpan DrainTime = TimeSpan.FromSeconds(1);

    private readonly JobQueue _jobs = consumer.Jobs;
    private TimeSpan _lockTime;
    private Deadline _backoffEnd;
    private Deadline? _drainedAt;
    private volatile bool _isDrained;

    public int[] Partitions { get => Volatile.Read(ref field); set => Volatile.Write(ref field, value); } = [];

    /// <summary>True if the leader has had no record for a second. Kafka's first answers are empty while it loads a group.</summary>
    public bool IsDrained => _isDrained;

    /// <summary>Completes when neither a partition nor a lock is left, or after the stop.</summary>
    public async Task RunAsync(ShareFetcher fetcher, CancellationToken stop)
    {
        while (true)
        {
            bool isLastRound = stop.IsCancellationRequested; // Read first, so that the last answers are not missed.
            List<(Job Job, JobAnswer Type)> due = _jobs.FindDue(this, out bool holdsLocks, out Task changed);
            if (due.Count > 0) await SendAnswersAsync(fetcher, due);
            if (isLastRound || (Partitions.Length == 0 && !holdsLocks)) break;
            bool isReady = Partitions.Length > 0 && _backoffEnd.HasPassed;
            if (isReady && consumer.Turns.TryTakeTurn(this, out int waitMs) && _jobs.Room is > 0 and int room)
                await FetchAsync(fetcher, room, holdsLocks ? Math.Min(waitMs, BusyWaitMs) : waitMs);
            else await changed.WaitAsync(TimeSpan.FromMilliseconds(BusyWaitMs), stop).Quietly();
        }

        await fetcher.CloseAsync();
    }

    private async Task FetchAsync(ShareFetcher fetcher, int room, int waitMs)
    {
        // A slow reader usually loses its turn. With MaxTotal it must keep it: two fetches at once could acquire too many records.
        if (consumer.Options.MaxTotal is not null) consumer.Turns.Hold(this);
        ShareFetchResponse response = await fetcher.FetchAsync(Partitions, room, waitMs);
        ShareFetchResponse.PartitionData[] all = [.. response.Responses.SelectMany(topic => topic.Partitions)];
        if (response.AcquisitionLockTimeoutMs > 0) _lockTime = TimeSpan.FromMilliseconds(response.AcquisitionLockTimeoutMs);
        List<ShareAnswer> gaps = [];
        _jobs.Add(this, [.. all.Where(one => one.AcquiredRecords.Count > 0).SelectMany(one => JobsOf(one, gaps))], _lockTime);
        bool hasJobs = all.Any(one => one.AcquiredRecords.Count > 0);
        consumer.Turns.EndTurn(this, hasJobs);
        if (gaps.Count > 0) await fetcher.AcknowledgeAsync(gaps);

        ShareFetchResponse.PartitionData? failed = all.FirstOrDefault(one => one.ErrorCode != 0);

        // After a fetch without jobs, pause if it failed or if the leader was not allowed to wait. Otherwise the loop would spin.
        int backoffMs = waitMs == 0 ? BusyWaitMs : 0;
        if (failed is not null) backoffMs = ErrorBackoffMs;
        _backoffEnd = Deadline.In(TimeSpan.FromMilliseconds(Math.Max(response.ThrottleTimeMs, hasJobs ? 0 : backoffMs)));
        bool mayHaveMore = hasJobs || failed is not null || response.ThrottleTimeMs > 0;
        if (mayHaveMore) _drainedAt = null;
        else _drainedAt ??= Deadline.In(DrainTime);
        _isDrained = _drainedAt is { HasPassed: true };
        if (failed is not null)
            consumer.Report(Refusal.Of(NameOf(failed.PartitionIndex), Refusal.OfLeader(failed.ErrorCode), failed.ErrorMessage));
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
        new FetchedPartition(partition, From: 0, (data.Records as MemoryRecords)?.Memory ?? default).Read((in _, in record) =>
        {
            if (deliveryCounts.Remove(record.Offset.Value, out int count))
                jobs.Add(new Job(topicId, ReadRecord.Of(partition, record), count));
            return deliveryCounts.Count > 0;
        });
        gaps.AddRange(deliveryCounts.Keys.Select(offset => new ShareAnswer(partition, offset, JobAnswer.Gap)));
        return jobs;
    }

    // A partition takes all answers of a request or none, so one lost lock fails them all. They are then sent again in halves, until the
    // answer with the lost lock is alone.
    private async Task SendAnswersAsync(ShareFetcher fetcher, IReadOnlyList<(Job Job, JobAnswer Type)> due)
    {
        Dictionary<int, KafkaError> errors =
            await fetcher.AcknowledgeAsync([.. due.Select(one => new ShareAnswer(one.Job.Key.Partition, one.Job.Key.Offset, one.Type))]);
        foreach (IGrouping<int, (Job Job, JobAnswer Type)> answers in due.GroupBy(one => one.Job.Key.Partition))
        {
            switch (errors.GetValueOrDefault(answers.Key))
            {
                case KafkaError.None:
                    foreach ((Job job, JobAnswer type) in answers) _jobs.OnAnswerAccepted(job, type, _lockTime);
                    break;
                case KafkaError.InvalidRecordState when answers.Count() > 1:
                    foreach ((Job, JobAnswer)[] half in answers.Chunk((answers.Count() + 1) / 2))
                        await SendAnswersAsync(fetcher, half);
                    break;
                case KafkaError.InvalidRecordState:
                    Refuse(answers.First().Job, answers.First().Type);
                    break;
                case var error:
                    _jobs.LoseLocks(this, answers.Key);
                    consumer.Warn($"{NameOf(answers.Key)} has refused answers ({error}), so their records may come again");
                    break;
            }
        }
    }

    private void Refuse(Job job, JobAnswer type)
    {
        _jobs.OnAnswerRefused(this, job, type);
        string cause = type == JobAnswer.Renew ? "is lost, or the group has share.renew.acknowledge.enable=false" : "is lost";
        consumer.Warn($"{NameOf(job.Key.Partition)}: the record at offset {job.Key.Offset} may come again: its lock {cause}");
    }

    private string NameOf(int partition) => $"{consumer.Options.Topic}-{partition}";
}
