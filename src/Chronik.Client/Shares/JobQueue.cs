namespace Chronik.Client;

/// <summary>
/// The jobs of one member of a share group. A job is an acquired record. One reader for each leader adds jobs. The application takes them,
/// and ends each with an answer (an acknowledgement), which the reader sends. Thread-safe.
/// </summary>
/// <remarks>
/// A job's lock is the leader's acquisition lock on the record, and its holder is the reader whose session has that lock. With Chronik, a
/// lock moves on to the reader of the next connection or leader. A begun job whose lock is lost is cancelled, but stays known:
/// if its record comes again, the job gets the new lock. The record then runs again only if that job fails.
/// </remarks>
internal sealed class JobQueue(ShareOptions options, Action<string> warn)
{
    private const int PostponedMax = 1000;

    private readonly Lock _lock = new();
    private readonly Signal _changed = new();
    private readonly Dictionary<JobKey, Job> _jobs = [];
    private readonly Queue<Job> _waiting = new();
    private Deadline _nextBeginDeadline; // MaxLockTime after a job last began. Until then, no waiting job is given up.
    private long _acquired; // The jobs that count against MaxTotal.
    private int _running;
    private int _postponed;
    private bool _wantsJobs; // True while the application waits for a job.
    private bool _isClosed;

    /// <summary>How many records a reader should acquire. Other members can do the jobs that this one cannot begin.</summary>
    public int Room
    {
        get
        {
            lock (_lock) return _wantsJobs && _waiting.Count == 0 && _postponed < PostponedMax ? FreePlaces : 0;
        }
    }

    public bool HasJobs
    {
        get
        {
            lock (_lock) return _waiting.Count + _postponed + _running > 0;
        }
    }

    /// <summary>The partitions in which this member has locks.</summary>
    public int[] LockedPartitions
    {
        get
        {
            lock (_lock) return [.. _jobs.Values.Where(job => job.Lock.IsHeld).Select(job => job.Key.Partition).Distinct()];
        }
    }

    /// <summary>True if an answer still has to reach a leader.</summary>
    public bool HasAnswers
    {
        get
        {
            lock (_lock) return _jobs.Values.Any(job => job is { Lock.IsHeld: true, Answer: not null });
        }
    }

    private int FreePlaces
    {
        get
        {
            long leftInTotal = options.MaxTotal is { } total ? total - _acquired : long.MaxValue;
            return _isClosed ? 0 : (int)Math.Min(options.MaxJobs - _running - _waiting.Count, leftInTotal);
        }
    }

    /// <summary>Begins the next job. If there is none, asks the readers for more.</summary>
    /// <param name="changed">If there is no job: completes when another call makes sense.</param>
    public Job? TryTake(out Task changed)
    {
        lock (_lock)
        {
            int waitingBefore = _waiting.Count;
            Job? job = _running < options.MaxJobs ? BeginNext() : null;

            // Wake the readers only if Room may have grown: the application has just begun to wait, or BeginNext has dropped waiting jobs.
            if (job is null && (!_wantsJobs || waitingBefore > _waiting.Count)) _changed.Set();
            _wantsJobs = job is null;
            changed = _changed.Next;
            return job;
        }
    }

    public void Wake()
    {
        lock (_lock) _changed.Set();
    }

    /// <summary>Acquires nothing until the next <see cref="TryTake"/>.</summary>
    public void PauseAcquiring()
    {
        lock (_lock) _wantsJobs = false;
    }

    /// <summary>Gives the jobs back that have not begun, and takes no more.</summary>
    public void Close()
    {
        lock (_lock)
        {
            _isClosed = true;
            foreach (Job job in _jobs.Values.Where(job => job.State != JobState.Running)) job.Answer ??= JobAnswer.Return;
            _changed.Set();
        }
    }

    /// <param name="cause">Why the job has failed. If this was its last delivery, its dead letter says that.</param>
    public void FinishJob(Job job, JobAnswer answer, Exception? cause = null)
    {
        string? exception = cause is null ? null : ShareAnswer.TextOf(cause);
        lock (_lock)
        {
            _running--;
            // The failure belongs to the earlier delivery, so it must not use up the new one.
            if (answer == JobAnswer.Release && job is { HasComeAgain: true, Lock.IsHeld: true, Answer: null })
            {
                _jobs[job.Key] = job.ForNewDelivery();
                Enqueue(_jobs[job.Key]);
                Forget(job);
            }

            job.State = JobState.Ended;
            job.Answer = answer;
            job.Exception = exception;
            job.GiveUpAt = Deadline.In(ShareOptions.DefaultMaxLockTime);
            if (!job.Lock.IsHeld) LoseLock(job);
            _changed.Set();
        }
    }

    /// <summary>Lets a running job wait again after a pause. It keeps its lock, and other jobs take its place.</summary>
    public async Task PostponeAsync(Job job, TimeSpan pause)
    {
        lock (_lock)
        {
            _running--;
            _postponed++;
            if (_postponed == PostponedMax && job.PostponedFor == TimeSpan.Zero)
                warn($"{options.Topic}: {PostponedMax} records cannot be deserialized at the moment, so this member takes no more");
            job.State = JobState.Postponed;
            job.PostponedFor += pause;
            if (!job.Lock.IsHeld) LoseLock(job);
            _changed.Set();
        }

        await Task.Delay(pause).ConfigureAwait(false);
        lock (_lock)
        {
            _postponed--;
            Enqueue(job);
        }
    }

    /// <summary>Takes the records that a reader has acquired. Returns them to a leader that allows it, if the member is full.</summary>
    /// <returns>False if it returns any.</returns>
    public bool Add(ShareLeaderReader holder, IEnumerable<Job> acquired, ShareFetcher session)
    {
        lock (_lock)
        {
            bool keepsAll = true;
            foreach (Job fresh in acquired)
            {
                bool isKnown = _jobs.TryGetValue(fresh.Key, out Job? known) && !IsGivenBack(known);
                if (!isKnown && known is not null) Forget(known);
                Job job = isKnown ? known! : fresh;
                _jobs[fresh.Key] = job;
                job.Lock.Holder = holder;
                job.Lock.IsHeld = true;
                job.Lock.IsMovable = session.KeepsLocks;
                job.Lock.Delivery = fresh.DeliveryCount;
                job.HasComeAgain = job.State == JobState.Running;
                job.Lock.Extend(holder, session.LockTime);
                if (isKnown) continue;
                if (session.KeepsLocks && FreePlaces <= 0)
                {
                    job.Answer = JobAnswer.Return;
                    job.GiveUpAt = job.Lock.End;
                    keepsAll = false;
                    continue;
                }

                _acquired++;
                Enqueue(job);
            }

            return keepsAll;
        }
    }

    public bool HaveAnswers(List<Job> jobs, out Task changed)
    {
        lock (_lock)
        {
            changed = _changed.Next;
            return jobs.FindLastIndex(job => job.Answer is null) < 0;
        }
    }

    /// <summary>Returns the answers and renewals that a reader must send now.</summary>
    /// <param name="awaitsAnswers">Whether the reader has the lock of a job without an answer.</param>
    public List<DueAnswer> TakeDue(ShareLeaderReader holder, out bool awaitsAnswers, out Task changed)
    {
        lock (_lock)
        {
            awaitsAnswers = false;
            changed = _changed.Next;
            List<DueAnswer> due = [];
            foreach (Job job in _jobs.Values)
            {
                // Old metadata may have moved a lock away from its true leader, whose session must then stay open.
                awaitsAnswers |= job.Lock.Holder == holder ? job.Answer is null : job.Lock.IsHeld && job.Lock.ConfirmedBy == holder;
                if (job.Lock.Holder != holder) continue;
                if (job.Answer is null && !job.Lock.RenewAt.HasPassed) continue;
                JobAnswer type = job.Answer ?? JobAnswer.Renew;
                due.Add(new(job, new(job.Key.Partition, job.Key.Offset, type, (short)job.Lock.Delivery, job.Exception), job.IsAnswerSent));
                job.IsAnswerSent = job.Answer is not null;
            }

            return due;
        }
    }

    /// <summary>Gives up the overdue jobs, and cancels those whose lock has run out. Needs no reader, because all may be stuck.</summary>
    public void CheckDeadlines()
    {
        lock (_lock)
        {
            foreach (Job job in _jobs.Values)
            {
                if (job.GiveUpAt.HasPassed) GiveUp(job);
                if (job.State == JobState.Running && job.Lock.End.HasPassed) job.Cancel();
            }
        }
    }

    /// <summary>Follows the leaders. A renewal at once shows whether the lock still holds.</summary>
    /// <param name="readers">The reader of each partition that has one.</param>
    public void MoveLocks(Guid topicId, IReadOnlyDictionary<int, ShareLeaderReader> readers)
    {
        lock (_lock)
        {
            foreach (Job job in _jobs.Values.Where(job => job.Lock.IsHeld))
            {
                if (job.Key.Topic != topicId) LoseLock(job); // Its topic was deleted.
                if (!job.Lock.IsHeld || !readers.TryGetValue(job.Key.Partition, out ShareLeaderReader? next)) continue;
                if (next == job.Lock.Holder) continue;
                if (job.Lock.IsMovable) job.Lock.Holder = next;
                job.Lock.RenewAt = default;
                _changed.Set();
            }
        }
    }

    /// <summary>The leader has taken an answer or a renewal.</summary>
    public void OnAnswerAccepted(ShareLeaderReader reader, Job job, JobAnswer type, TimeSpan lockTime)
    {
        lock (_lock)
        {
            if (type == JobAnswer.Renew) job.Lock.Extend(reader, lockTime);
            else Forget(job);
        }
    }

    /// <summary>The group forbids renewals, so the lock holds until its end.</summary>
    public void StopRenewing(Job job)
    {
        lock (_lock) job.Lock.RenewAt = Deadline.Never;
    }

    /// <summary>The leader has refused an answer or a renewal for good.</summary>
    public void OnLockLost(ShareLeaderReader holder, Job job)
    {
        lock (_lock)
        {
            if (job.Lock.Holder == holder) LoseLock(job);
        }
    }

    /// <summary>A reader's session has ended, or its leader no longer has a partition. Movable locks wait for the next reader.</summary>
    /// <param name="partition">Null for all.</param>
    public void OnLeaderLost(ShareLeaderReader holder, int? partition = null)
    {
        lock (_lock)
        {
            foreach (Job job in _jobs.Values.Where(job => job.Lock.Holder == holder))
            {
                if (partition is not null && job.Key.Partition != partition) continue;
                job.Lock.Holder = null;
                if (!job.Lock.IsMovable) LoseLock(job);
            }
        }
    }

    private static bool IsGivenBack(Job job) => job.Answer is JobAnswer.Release or JobAnswer.Return;

    private void Enqueue(Job job)
    {
        job.State = JobState.Waiting;
        job.GiveUpAt = Deadline.In(options.MaxLockTime);
        if (_isClosed) job.Answer = JobAnswer.Return;
        _waiting.Enqueue(job);
        _wantsJobs = false;
        _changed.Set();
    }

    private Job? BeginNext()
    {
        while (_waiting.TryDequeue(out Job? job))
        {
            if (job.Lock.End.HasPassed) LoseLock(job);
            if (!job.Lock.IsHeld || job.Lock.Holder != job.Lock.ConfirmedBy) // The leader may have released the record.
            {
                job.Answer ??= JobAnswer.Return;
                _acquired--; // The job never runs, so another record may take its place.
            }

            if (job.Answer is not null) continue;
            _running++;
            job.State = JobState.Running;
            job.GiveUpAt = Deadline.In(options.MaxLockTime);
            _nextBeginDeadline = job.GiveUpAt;
            return job;
        }

        return null;
    }

    // For an overdue job: forgets it if no reader has it, and releases its record unless it has an answer or may still begin.
    private void GiveUp(Job job)
    {
        if (job.Lock.Holder is null) Forget(job);
        if (job.Answer is not null) return;
        bool mayStillBegin = job.State != JobState.Running && !_nextBeginDeadline.HasPassed;
        if (mayStillBegin) return;
        job.Answer = JobAnswer.Release;
        job.Exception = ShareAnswer.TextOf(new TimeoutException($"The job has no answer after MaxLockTime = {options.MaxLockTime}."));
        warn($"{options.Topic}-{job.Record.Partition}: the record at offset {job.Record.Offset} has no answer after "
            + $"MaxLockTime = {options.MaxLockTime}, so its delivery has failed");
    }

    // Only work that has begun, or has a final answer, is worth remembering.
    private void LoseLock(Job job)
    {
        job.Lock.Holder = null;
        job.Lock.IsHeld = false;
        job.Cancel();
        if (job.State is JobState.Waiting or JobState.Postponed || IsGivenBack(job)) Forget(job);
    }

    private void Forget(Job job)
    {
        job.Lock.Holder = null;
        job.Lock.IsHeld = false;
        if (_jobs.GetValueOrDefault(job.Key) == job) _jobs.Remove(job.Key);
    }
}
