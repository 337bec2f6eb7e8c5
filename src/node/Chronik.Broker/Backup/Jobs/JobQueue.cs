using System.Collections.Concurrent;
using Chronik.Broker.ObjectStore;
using Chronik.ObjectStore;

namespace Chronik.Broker.Backup;

/// <summary>
/// Runs the jobs of many lanes at once, within chronik.remote.transfers and chronik.remote.transfer-memory. A lane that fails or is slow
/// holds up no other. Only the scheduler's thread calls it.
/// </summary>
/// <remarks>
/// A lane runs its jobs one after the other. Here a "transfer" is a job that was queued, and so counts against the limits. A "chore" is a
/// transfer for housekeeping, with a low priority.
/// <code>
///   Idle --Offer--> Queued --Dispatch--> Running --CollectResults--> Idle, and is offered again if its job has advanced
///                                           '---- failure --> BackingOff --Offer, after a pause--> Queued
/// </code>
/// </remarks>
/// <param name="failed">Called for each job that has thrown.</param>
internal sealed class JobQueue(
    IJobThreads threads, TransferLimits limits, TimeProvider time, Random random, Action<JobLane, Exception> failed)
{
    private const int RefusalsOfBusyStore = 4; // With the usual pauses, the last one comes after about 6 s.

    private readonly Queue<JobLane> _urgent = [];
    private readonly Queue<JobLane> _chores = [];
    private readonly ConcurrentQueue<Outcome> _ended = [];
    private readonly Dictionary<JobLane, string> _problems = [];
    private int _transfers;
    private int _runningChores;
    private long _bytes;

    /// <summary>True while an offered job waits or runs.</summary>
    public bool HasTransfers => _urgent.Count + _chores.Count + _transfers > 0;

    /// <summary>Why the store has refused a job that is still due; null if there is none. A short busy spell does not count.</summary>
    public string? Problem => _problems.Values.FirstOrDefault();

    /// <summary>Queues the lane if it has a job.</summary>
    public void Offer(JobLane lane)
    {
        if (DueJobOf(lane) is not { } job) return;
        lane.State = LaneState.Queued;
        (job.IsChore ? _chores : _urgent).Enqueue(lane);
    }

    /// <summary>Starts the lane's job regardless of the limits. For the few small jobs that the others depend on.</summary>
    public void StartAtOnce(JobLane lane)
    {
        if (DueJobOf(lane) is { } job) Start(lane, job, isTransfer: false);
    }

    /// <summary>Starts queued jobs, as far as the limits allow.</summary>
    public void Dispatch()
    {
        while (_transfers < limits.Transfers && NextQueue() is { } queue)
        {
            Job? job = queue.Peek().NextJob(); // The partition may have changed while its lane waited.
            bool lacksMemory = job is not null && _bytes > 0 && _bytes + job.Bytes > limits.MemoryBytes;
            if (lacksMemory) return;
            JobLane lane = queue.Dequeue();
            if (job is null) MakeIdle(lane);
            else Start(lane, job, isTransfer: true);
        }
    }

    /// <summary>Takes the results of the jobs that have ended. True if a job that was started at once has advanced.</summary>
    public bool CollectResults()
    {
        bool hasUnqueuedJobAdvanced = false;
        while (_ended.TryDequeue(out Outcome? outcome))
        {
            if (outcome.IsTransfer) AdjustUsage(outcome.Job, -1);
            if (outcome.Failure is { } failure)
            {
                BackOff(outcome.Lane, failure);
                continue;
            }

            MakeIdle(outcome.Lane);
            outcome.Result.Apply?.Invoke();
            if (!outcome.Result.HasAdvanced) continue;
            if (outcome.IsTransfer) Offer(outcome.Lane);
            else hasUnqueuedJobAdvanced = true;
        }

        return hasUnqueuedJobAdvanced;
    }

    /// <summary>Forgets the problems of lanes that have no job left, for example because their partitions have moved.</summary>
    public void ForgetIdleProblems()
    {
        foreach (JobLane lane in _problems.Keys.Where(lane => lane.State == LaneState.BackingOff && lane.NextJob() is null).ToList())
            MakeIdle(lane);
    }

    private Job? DueJobOf(JobLane lane)
    {
        bool mayTry = lane.State == LaneState.Idle
            || (lane.State == LaneState.BackingOff && time.GetElapsedTime(lane.Since) >= lane.Backoff);
        if (!mayTry) return null;
        if (lane.NextJob() is { } job) return job;
        MakeIdle(lane);
        return null;
    }

    /// <summary>One chore may always run. More may run while nothing else waits, in up to half of the transfers.</summary>
    private Queue<JobLane>? NextQueue()
    {
        int choresMax = _urgent.Count > 0 ? 1 : Math.Max(1, limits.Transfers / 2);
        if (_chores.Count > 0 && _runningChores < choresMax) return _chores;
        return _urgent.Count > 0 ? _urgent : null;
    }

    private void Start(JobLane lane, Job job, bool isTransfer)
    {
        lane.State = LaneState.Running;
        lane.Since = time.GetTimestamp();
        if (isTransfer) AdjustUsage(job, 1);
        job.Starting?.Invoke();
        threads.Start(cancellation =>
        {
            Outcome outcome = new(lane, job, isTransfer);
            try
            {
                outcome.Result = job.Run(cancellation);
            }
            catch (Exception failure)
            {
                outcome.Failure = failure;
            }

            if (cancellation.IsCancellationRequested) return;
            _ended.Enqueue(outcome);
            threads.Wake();
        });
    }

    private void AdjustUsage(Job job, int change)
    {
        _transfers += change;
        _bytes += change * job.Bytes;
        if (job.IsChore) _runningChores += change;
    }

    private void MakeIdle(JobLane lane)
    {
        lane.State = LaneState.Idle;
        lane.Failures = 0;
        _problems.Remove(lane);
    }

    /// <summary>A store may be back soon, so its first pauses are short. Other failures usually last.</summary>
    private void BackOff(JobLane lane, Exception failure)
    {
        lane.State = LaneState.BackingOff;
        lane.Since = time.GetTimestamp();
        lane.Failures++;
        lane.Backoff = limits.PauseAfterFailure;
        if (failure is ObjectStoreException refusal)
        {
            double seconds = ExponentialBackoff.After(lane.Failures, limits.FirstBackoff, limits.LongestBackoff).TotalSeconds;
            // Jitter: between 50% and 100% of the pause.
            lane.Backoff = TimeSpan.FromSeconds(seconds * (0.5 + (random.NextDouble() / 2)));
            if (!refusal.IsBusy || lane.Failures >= RefusalsOfBusyStore) _problems[lane] = failure.Message;
        }

        failed(lane, failure);
    }

    private sealed record Outcome(JobLane Lane, Job Job, bool IsTransfer)
    {
        public JobResult Result { get; set; }

        public Exception? Failure { get; set; }
    }
}
