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
    private static readonly TimeSpan SuspectExtraWait = 2 * SuspectTurn.LengthMax; // Giving a suspect up would use up its last delivery.

    private readonly Lock _lock = new();
    private readonly Signal _changed = new();
    private readonly Dictionary<JobKey, Job> _jobs = [];
    private readonly Queue<Job> _waiting = new();
    private readonly Suspects _suspects = new(SuspectTurn.OfProcess, TimeProvider.System);
    private readonly HungJobs _hung = new(options, warn);
    private readonly PostponedJobs _postponed = new(options, warn);
    private readonly FailureStreak _failures = new(TimeProvider.System);
    private Job? _lastSuspect; // The last one that was admitted.
    private Deadline _nextBeginDeadline; // MaxLockTime after a job last began. Until then, no waiting job is given up.
    private long _acquired; // The jobs that count against MaxTotal.
    private int _running; // The jobs that have a place. Abandoned ones have none.
    private int _openFetches;
    private bool _wantsJobs; // True while the application waits for a job.
    private bool _isClosed;

    public bool HasJobs
    {
        get
        {
            lock (_lock) return _waiting.Count + _postponed.Count + _running > 0;
        }
    }

    /// <summary>How many jobs have begun and not ended, including the abandoned ones.</summary>
    public int Handlers
    {
        get
        {
            lock (_lock) return _running + _hung.Abandoned;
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

    private bool IsSuspectWaiting => _lastSuspect is { IsSuspect: true, State: JobState.Waiting, Answer: null };

    /// <summary>Returns how many records a reader should acquire. If any, the reader calls <see cref="EndFetch"/> afterwards.</summary>
    public int BeginFetch()
    {
        lock (_lock)
        {
            // Other members can do the jobs that this one cannot begin.
            if (!_wantsJobs || _waiting.Count > 0 || _postponed.IsFull || FreePlaces <= 0) return 0;
            if (_suspects.IsOneRunning || _suspects.IsMakingRoom(_running)) return 0;
            _openFetches++;
            return FreePlaces;
        }
    }

    public void EndFetch()
    {
        lock (_lock)
        {
            _openFetches--;
            if (IsSuspectWaiting) _changed.Set();
        }
    }

    /// <summary>Lets last deliveries run alone from now on.</summary>
    public void SetDeliveryLimit(int limit)
    {
        lock (_lock) _suspects.DeliveryLimit = limit;
    }

    /// <summary>Why the member gets no work done; null if it does, or has none.</summary>
    public QueueProblem? FindProblem()
    {
        lock (_lock) return PostponedJobs.FindProblem(_jobs.Values) ?? _hung.FindProblem() ?? _failures.FindProblem(HasJobs);
    }

    /// <summary>Completes when no job runs. Abandoned jobs do not count.</summary>
    public async Task WaitForRunningAsync(CancellationToken stop)
    {
        while (true)
        {
            Task changed;
            lock (_lock)
            {
                if (_running == 0) return;
                changed = _changed.Next;
            }

            await changed.WaitAsync(stop).ConfigureAwait(false);
        }
    }

    /// <summary>Begins the next job. If there is none, asks the readers for more.</summary>
    /// <param name="changed">If there is no job: completes when another call makes sense.</param>
    public Job? TryTake(out Task changed)
    {
        lock (_lock)
        {
            int waitingBefore = _waiting.Count;
            Job? job = _running < options.MaxJobs && !_suspects.IsOneRunning ? BeginNext() : null;

            // Wake the readers only if they may fetch now: the application has just begun to wait, or BeginNext has dropped waiting jobs.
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
        string? exception = cause is null or SiblingException ? null : ShareAnswer.TextOf(cause);
        lock (_lock)
        {
            FreePlace(job);

            // An overdue job has counted as failed, and a record of another type says nothing about the handler.
            if (job.Answer is null && cause is not SiblingException) NoteResult(job, answer, exception);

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
    /// <param name="cause">Why the job cannot begin; null if nothing has failed.</param>
    public async Task PostponeAsync(Job job, TimeSpan pause, Exception? cause = null)
    {
        string? exception = cause is null ? null : ShareAnswer.TextOf(cause);
        lock (_lock)
        {
            FreePlace(job);
            _postponed.Add(job);
            if (exception is not null) _failures.OnFailed(job.Key, $"an error of the deserializer: {exception}");
            job.State = JobState.Postponed;
            job.PostponedFor += pause;
            if (!job.Lock.IsHeld) LoseLock(job);
            _changed.Set();
        }

        await Task.Delay(pause).ConfigureAwait(false);
        lock (_lock)
        {
            _postponed.Remove(job);
            Enqueue(job);
        }
    }

    /// <summary>Takes the records that a reader has acquired. Returns them to a leader that allows it, if they cannot begin.</summary>
    /// <returns>False if it returns any.</returns>
    public bool Add(ShareLeaderReader holder, List<Job> acquired, ShareFetcher session)
    {
        lock (_lock)
        {
            bool keepsAll = true;

            // A suspect comes first, so that its neighbours are returned in its place.
            if (acquired.FindIndex(_suspects.Includes) is > 0 and int at) (acquired[0], acquired[at]) = (acquired[at], acquired[0]);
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
                if (!isKnown) keepsAll &= Admit(job, mayReturn: session.KeepsLocks);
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

            int abandoned = _hung.Abandon();
            _running -= abandoned;
            if (abandoned > 0 || IsSuspectWaiting) _changed.Set();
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

    /// <summary>Returns false if the job goes back to its leader.</summary>
    private bool Admit(Job job, bool mayReturn)
    {
        job.GiveUpAt = job.Lock.End;
        if (_hung.HangsAlways(job.Key))
        {
            Fail(job, $"Earlier deliveries still run after MaxLockTime = {options.MaxLockTime}.");
            return false;
        }

        job.IsSuspect = _suspects.Includes(job);
        if (mayReturn && !CanBeginSoon(job))
        {
            job.Answer = JobAnswer.Return;
            return false;
        }

        if (job.IsSuspect) _lastSuspect = job;
        _acquired++;
        Enqueue(job);
        return true;
    }

    // A crash also costs the waiting jobs a delivery. So neither a suspect nor its neighbours should wait in the member.
    private bool CanBeginSoon(Job job)
    {
        if (_suspects.IsOneRunning || IsSuspectWaiting) return false;
        if (job.IsSuspect && _suspects.MustMakeRoom(job, _running + _waiting.Count)) return false;
        return FreePlaces > 0;
    }

    private void Enqueue(Job job)
    {
        job.State = JobState.Waiting;
        job.GiveUpAt = Deadline.In(job.IsSuspect ? options.MaxLockTime + SuspectExtraWait : options.MaxLockTime);
        if (_isClosed) job.Answer = JobAnswer.Return;
        _waiting.Enqueue(job);
        _wantsJobs = false;
        _changed.Set();
    }

    private Job? BeginNext()
    {
        while (_waiting.TryPeek(out Job? job))
        {
            if (job is { IsSuspect: true, Answer: null } && !CanRunAlone(job)) return null;
            _waiting.Dequeue();
            if (job.Lock.End.HasPassed) LoseLock(job);
            if (!job.Lock.IsHeld || job.Lock.Holder != job.Lock.ConfirmedBy) // The leader may have released the record.
            {
                job.Answer ??= JobAnswer.Return;
                _acquired--; // The job never runs, so another record may take its place.
            }

            if (job.Answer is not null) continue;
            if (_running == 0) _failures.OnIdleEnded();
            _running++;
            _suspects.OnBegun(job);
            job.State = JobState.Running;
            job.GiveUpAt = Deadline.In(options.MaxLockTime);
            _nextBeginDeadline = job.GiveUpAt;
            return job;
        }

        return null;
    }

    private bool CanRunAlone(Job suspect)
    {
        if (_suspects.MustMakeRoom(suspect, _running)) return false;
        bool hasOpenRequests = _openFetches > 0 || HasAnswers;
        return !hasOpenRequests || !_suspects.MayAwaitRequests();
    }

    private void FreePlace(Job job)
    {
        if (!_hung.OnEnded(job)) _running--;
        _suspects.OnStopped(job);
    }

    private void NoteResult(Job job, JobAnswer answer, string? exception)
    {
        if (answer == JobAnswer.Accept)
        {
            _failures.OnDone();
            _suspects.OnDone();
            return;
        }

        _failures.OnFailed(job.Key, exception);
        if (answer == JobAnswer.Release) _suspects.OnFailed(job);
    }

    private void Fail(Job job, string timeout)
    {
        job.Answer = JobAnswer.Release;
        job.Exception = ShareAnswer.TextOf(new TimeoutException(timeout));
        NoteResult(job, JobAnswer.Release, job.Exception);
    }

    // For an overdue job: forgets it if no reader has it, and releases its record unless it has an answer or may still begin.
    private void GiveUp(Job job)
    {
        if (job.Lock.Holder is null) Forget(job);
        if (job.Answer is not null) return;
        bool mayStillBegin = job.State != JobState.Running && !_nextBeginDeadline.HasPassed;
        if (mayStillBegin) return;
        Fail(job, $"The job has no answer after MaxLockTime = {options.MaxLockTime}.");
        if (job.State == JobState.Running) _hung.OnOverdue(job);
        _suspects.OnStopped(job);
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
