namespace Chronik.Clients;

/// <summary>
/// The jobs of one member, between the readers of its leaders and the application. A job whose lock is lost stays known: if its record
/// comes again, the job gets the new lock, and does not run twice. Thread-safe.
/// </summary>
internal sealed class JobQueue(ShareOptions options, Action<string> warn)
{
    private const int PostponedMax = 1000;
    private const int RenewalsPerLock = 3;

    private readonly Lock _lock = new();
    private readonly Signal _changed = new();
    private readonly Dictionary<JobKey, Job> _jobs = [];
    private readonly Queue<Job> _waiting = new();
    private Deadline _stuckAt; // Waiting jobs keep their locks as long as others begin.
    private long _acquired;
    private int _running;
    private int _postponed;
    private bool _wantsJobs;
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
    public void Rest()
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

    public void End(Job job, JobAnswer answer)
    {
        lock (_lock)
        {
            _running--;
            job.State = JobState.Ended;
            job.Answer = answer;
            job.GiveUpAt = Deadline.In(ShareOptions.DefaultMaxLockTime);
            if (job.Holder is null) Unlock(job);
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
            if (job.Holder is null) Unlock(job);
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
                Extend(job, lockTime);
                if (isKnown) continue;
                _acquired++;
                Enqueue(job);
            }
        }
    }

    /// <summary>The answers and renewals that a reader must send now.</summary>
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
    public void Confirm(Job job, JobAnswer type, TimeSpan lockTime)
    {
        lock (_lock)
        {
            if (type == JobAnswer.Renew) Extend(job, lockTime);
            else Forget(job);
        }
    }

    /// <summary>The leader has refused an answer or a renewal. A group may forbid renewals, so that lock may still hold.</summary>
    public void Refuse(ShareLeaderReader holder, Job job, JobAnswer type)
    {
        lock (_lock)
        {
            if (job.Holder != holder) return;
            if (type == JobAnswer.Renew) job.RenewAt = Deadline.Never;
            else Unlock(job);
        }
    }

    /// <summary>A reader's session has ended, or its leader no longer has a partition.</summary>
    /// <param name="partition">Null for all.</param>
    public void LoseLocks(ShareLeaderReader holder, int? partition = null)
    {
        lock (_lock)
        {
            foreach (Job job in _jobs.Values.Where(job => job.Holder == holder).ToList())
                if (partition is null || job.Record.Partition == partition) Unlock(job);
        }
    }

    private static void Extend(Job job, TimeSpan lockTime)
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
            if (job.LockEnd.HasPassed) Unlock(job);
            if (job.Holder is null) _acquired--;
            if (job.Holder is null || job.Answer is not null) continue;
            _running++;
            job.State = JobState.Running;
            job.GiveUpAt = Deadline.In(options.MaxLockTime);
            _stuckAt = job.GiveUpAt;
            return job;
        }

        return null;
    }

    private void GiveUp(Job job)
    {
        if (job.Holder is null) Forget(job);
        if (job.Answer is not null) return;
        bool mayStillBegin = job.State != JobState.Running && !_stuckAt.HasPassed;
        if (mayStillBegin) return;
        job.Answer = JobAnswer.Release;
        warn($"{options.Topic}-{job.Record.Partition}: the record at offset {job.Record.Offset} has no answer after "
            + $"MaxLockTime = {options.MaxLockTime}, so its delivery has failed");
    }

    // Only work that has begun, or has a final answer, is worth remembering.
    private void Unlock(Job job)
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
