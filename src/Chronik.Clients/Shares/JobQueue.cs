namespace Chronik.Clients;

/// <summary>
/// The jobs of one member of a share group. A job is an acquired record. One reader for each leader adds jobs. The application takes them,
/// and ends each with an answer (an acknowledgement), which the reader sends. Thread-safe.
/// </summary>
/// <remarks>
/// A job's lock is the leader's acquisition lock on the record, and its holder is the reader whose session has that lock. A begun job whose
/// lock is lost stays known: if its record comes again, the job gets the new lock, and does not run twice.
/// </remarks>
internal sealed class JobQueue(ShareOptions options, Action<string> warn)
{
    private const int PostponedMax = 1000;
    private const int RenewalsPerLock = 3;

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
            lock (_lock)
            {
                if (!_wantsJobs || _isClosed || _waiting.Count > 0 || _postponed >= PostponedMax) return 0;
                long leftInTotal = options.MaxTotal is { } total ? total - _acquired : long.MaxValue;
                return (int)Math.Min(options.MaxJobs - _running, leftInTotal);
            }
        }
    }

    public bool HasJobs
    {
        get
        {
            lock (_lock) return _waiting.Count + _postponed + _running > 0;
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
            foreach (Job job in _jobs.Values.Where(job => job.State != JobState.Running)) job.Answer ??= JobAnswer.Release;
            _changed.Set();
        }
    }

    public void FinishJob(Job job, JobAnswer answer)
    {
        lock (_lock)
        {
            _running--;
            job.State = JobState.Ended;
            job.Answer = answer;
            job.GiveUpAt = Deadline.In(ShareOptions.DefaultMaxLockTime);
            if (job.Holder is null) LoseLock(job);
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
            if (job.Holder is null) LoseLock(job);
            _changed.Set();
        }

        await Task.Delay(pause).ConfigureAwait(false);
        lock (_lock)
        {
            _postponed--;
            Enqueue(job);
        }
    }

    /// <summary>Takes the records that a reader has acquired.</summary>
    public void Add(ShareLeaderReader holder, IEnumerable<Job> acquired, TimeSpan lockTime)
    {
        lock (_lock)
        {
            foreach (Job fresh in acquired)
            {
                bool isKnown = _jobs.TryGetValue(fresh.Key, out Job? known) && known.Answer != JobAnswer.Release;
                Job job = isKnown ? known! : fresh;
                _jobs[fresh.Key] = job;
                job.Holder = holder;
                ExtendLock(job, lockTime);
                if (isKnown) continue;
                _acquired++;
                Enqueue(job);
            }
        }
    }

    /// <summary>Gives up the overdue jobs, and returns the answers and renewals that a reader must send now.</summary>
    /// <param name="holdsAny">Whether the reader has any lock.</param>
    public List<(Job Job, JobAnswer Type)> FindDue(ShareLeaderReader holder, out bool holdsAny, out Task changed)
    {
        lock (_lock)
        {
            holdsAny = false;
            changed = _changed.Next;
            List<(Job, JobAnswer)> due = [];
            foreach (Job job in _jobs.Values)
            {
                if (job.GiveUpAt.HasPassed) GiveUp(job);
                if (job.Holder != holder) continue;
                holdsAny = true;
                if (job.Answer is not null || job.RenewAt.HasPassed) due.Add((job, job.Answer ?? JobAnswer.Renew));
            }

            return due;
        }
    }

    /// <summary>The leader has taken an answer or a renewal.</summary>
    public void OnAnswerAccepted(Job job, JobAnswer type, TimeSpan lockTime)
    {
        lock (_lock)
        {
            if (type == JobAnswer.Renew) ExtendLock(job, lockTime);
            else Forget(job);
        }
    }

    /// <summary>
    /// The leader has refused an answer or a renewal. After a refused renewal the lock may still hold, because a group may forbid renewals.
    /// </summary>
    public void OnAnswerRefused(ShareLeaderReader holder, Job job, JobAnswer type)
    {
        lock (_lock)
        {
            if (job.Holder != holder) return;
            if (type == JobAnswer.Renew) job.RenewAt = Deadline.Never;
            else LoseLock(job);
        }
    }

    /// <summary>A reader's session has ended, or its leader no longer has a partition.</summary>
    /// <param name="partition">Null for all.</param>
    public void LoseLocks(ShareLeaderReader holder, int? partition = null)
    {
        lock (_lock)
        {
            foreach (Job job in _jobs.Values.Where(job => job.Holder == holder).ToList())
                if (partition is null || job.Record.Partition == partition) LoseLock(job);
        }
    }

    private static void ExtendLock(Job job, TimeSpan lockTime)
    {
        job.RenewAt = Deadline.In(lockTime / RenewalsPerLock);
        job.LockEnd = Deadline.In(lockTime);
    }

    private void Enqueue(Job job)
    {
        job.State = JobState.Waiting;
        job.GiveUpAt = Deadline.In(options.MaxLockTime);
        if (_isClosed) job.Answer = JobAnswer.Release;
        _waiting.Enqueue(job);
        _wantsJobs = false;
        _changed.Set();
    }

    private Job? BeginNext()
    {
        while (_waiting.TryDequeue(out Job? job))
        {
            if (job.LockEnd.HasPassed) LoseLock(job);
            if (job.Holder is null) _acquired--; // The job never runs, so another record may take its place.
            if (job.Holder is null || job.Answer is not null) continue;
            _running++;
            job.State = JobState.Running;
            job.GiveUpAt = Deadline.In(options.MaxLockTime);
            _nextBeginDeadline = job.GiveUpAt;
            return job;
        }

        return null;
    }

    // For an overdue job: forgets it if its lock is lost, and releases its record unless it has an answer or may still begin.
    private void GiveUp(Job job)
    {
        if (job.Holder is null) Forget(job);
        if (job.Answer is not null) return;
        bool mayStillBegin = job.State != JobState.Running && !_nextBeginDeadline.HasPassed;
        if (mayStillBegin) return;
        job.Answer = JobAnswer.Release;
        warn($"{options.Topic}-{job.Record.Partition}: the record at offset {job.Record.Offset} has no answer after "
            + $"MaxLockTime = {options.MaxLockTime}, so its delivery has failed");
    }

    // Only work that has begun, or has a final answer, is worth remembering.
    private void LoseLock(Job job)
    {
        job.Holder = null;
        if (job.State is JobState.Waiting or JobState.Postponed || job.Answer == JobAnswer.Release) Forget(job);
    }

    private void Forget(Job job)
    {
        job.Holder = null;
        if (_jobs.GetValueOrDefault(job.Key) == job) _jobs.Remove(job.Key);
    }
}
