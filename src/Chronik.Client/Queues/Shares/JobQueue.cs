namespace Chronik.Client;

/// <summary>
/// The jobs of one member of a share group. A job is an acquired record. One reader for each leader adds jobs. The application takes them,
/// and ends each with an answer (an acknowledgement), which the reader sends. Thread-safe.
/// </summary>
/// <remarks><see cref="JobLocks"/> has the readers' side of this work, and <see cref="JobPlaces"/> decides which job begins.</remarks>
internal sealed class JobQueue
{
    private readonly Lock _lock = new();
    private readonly Signal _changed = new();
    private readonly FailureStreak _failures = new(TimeProvider.System);
    private readonly ShareOptions _options;
    private readonly Action<string> _warn;
    private readonly Suspects _suspects;
    private readonly JobPlaces _places;
    private readonly HungJobs _hung;
    private readonly PostponedJobs _postponed;
    private bool _wantsJobs; // True while the application waits for a job.

    public JobQueue(ShareOptions options, Action<string> warn)
    {
        (_options, _warn) = (options, warn);
        Locks = new(_lock, _changed);
        _suspects = new(SuspectTurn.OfProcess, TimeProvider.System) { LateAfter = options.MayCollectJobs ? options.MaxLockTime / 2 : null };
        _places = new(options, Locks, _suspects);
        _hung = new(options, warn);
        _postponed = new(options, warn);
    }

    public JobLocks Locks { get; }

    public bool HasJobs
    {
        get
        {
            lock (_lock) return _places.Waiting + _postponed.Count + _places.Running > 0;
        }
    }

    /// <summary>How many jobs have begun and not ended, including the abandoned ones.</summary>
    public int Handlers
    {
        get
        {
            lock (_lock) return _places.Running + _hung.Abandoned;
        }
    }

    /// <summary>Returns how many records a reader should acquire. If any, the reader calls <see cref="EndFetch"/> afterwards.</summary>
    public int BeginFetch()
    {
        lock (_lock)
        {
            int room = _wantsJobs && !_postponed.IsFull ? _places.FindRoom() : 0;
            if (room > 0) _places.OpenFetches++;
            return room;
        }
    }

    public void EndFetch()
    {
        lock (_lock)
        {
            _places.OpenFetches--;
            if (_places.IsSuspectWaiting) _changed.Set();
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
        lock (_lock) return PostponedJobs.FindProblem(Locks.Known) ?? _hung.FindProblem() ?? _failures.FindProblem(HasJobs);
    }

    /// <summary>Completes when no job runs. Abandoned jobs do not count.</summary>
    public async Task WaitForRunningAsync(CancellationToken stop)
    {
        while (true)
        {
            Task changed;
            lock (_lock)
            {
                if (_places.Running == 0) return;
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
            int waitingBefore = _places.Waiting;
            Job? job = _places.BeginNext();
            if (job is not null && _places.Running == 1) _failures.OnIdleEnded();

            // Wake the readers only if they may fetch now: the application has just begun to wait, or BeginNext has dropped waiting jobs.
            if (job is null && (!_wantsJobs || waitingBefore > _places.Waiting)) _changed.Set();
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
    /// <param name="returnsRunning">True to give back the running ones, too.</param>
    public void Close(bool returnsRunning = false)
    {
        lock (_lock)
        {
            _places.IsClosed = true;
            foreach (Job job in Locks.Known.Where(job => returnsRunning || job.State != JobState.Running)) job.Answer ??= JobAnswer.Return;
            _changed.Set();
        }
    }

    /// <param name="cause">Why the job has failed. If this was its last delivery, its dead letter says that.</param>
    public void FinishJob(Job job, JobAnswer answer, Exception? cause = null)
    {
        string? exception = cause is null ? null : ShareAnswer.TextOf(cause);
        lock (_lock)
        {
            FreePlace(job);
            if (answer == JobAnswer.Return && job.Answer is { } earlier) (answer, exception) = (earlier, job.Exception);
            else if (answer != JobAnswer.Return && job.Answer is null) NoteResult(job, answer, exception); // An overdue job has counted.

            // The failure belongs to the earlier delivery, so it must not use up the new one.
            if (answer == JobAnswer.Release && job is { HasComeAgain: true, Lock.IsHeld: true, Answer: null })
                Enqueue(Locks.PassToNewDelivery(job));

            End(job, answer, exception);
        }
    }

    /// <summary>Accepts a record that is not for this group's handler, and so says nothing about its health.</summary>
    public void SkipJob(Job job)
    {
        lock (_lock)
        {
            FreePlace(job);
            _places.Uncount();
            End(job, JobAnswer.Accept, exception: null);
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
            if (!job.Lock.IsHeld) Locks.LoseLock(job);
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
                if (Locks.Acquire(fresh, holder, session)) keepsAll &= Admit(fresh, mayReturn: session.KeepsLocks);
            return keepsAll;
        }
    }

    /// <summary>Gives up the overdue jobs, and cancels those whose lock has run out. Needs no reader, because all may be stuck.</summary>
    public void CheckDeadlines()
    {
        lock (_lock)
        {
            foreach (Job job in Locks.Known)
            {
                if (job.GiveUpAt.HasPassed) GiveUp(job);
                if (job.State == JobState.Running && job.Lock.End.HasPassed) job.Cancel();
            }

            int abandoned = _hung.Abandon();
            _places.Vacate(abandoned);
            bool mayBeginBesideSuspect = _places.Waiting > 0 && _suspects.IsAnswerLate;
            if (abandoned > 0 || _places.IsSuspectWaiting || mayBeginBesideSuspect) _changed.Set();
        }
    }

    /// <summary>Returns false if the job goes back to its leader.</summary>
    private bool Admit(Job job, bool mayReturn)
    {
        job.GiveUpAt = job.Lock.End;
        if (_hung.HangsAlways(job.Key))
        {
            Fail(job, $"Earlier deliveries still run after MaxLockTime = {_options.MaxLockTime}.");
            return false;
        }

        if (!_places.TryAdmit(job, mayReturn))
        {
            job.Answer = JobAnswer.Return;
            return false;
        }

        Enqueue(job);
        return true;
    }

    private void Enqueue(Job job)
    {
        _places.Enqueue(job);
        _wantsJobs = false;
        _changed.Set();
    }

    private void End(Job job, JobAnswer answer, string? exception)
    {
        job.State = JobState.Ended;
        job.Answer = answer;
        job.Exception = exception;
        job.GiveUpAt = Deadline.In(ShareOptions.DefaultMaxLockTime);
        if (!job.Lock.IsHeld) Locks.LoseLock(job);
        _changed.Set();
    }

    private void FreePlace(Job job)
    {
        if (!_hung.OnEnded(job)) _places.Vacate(1);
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
        if (job.Lock.Holder is null) Locks.Forget(job);
        if (job.Answer is not null) return;
        bool mayStillBegin = job.State != JobState.Running && !_places.NextBeginDeadline.HasPassed;
        if (mayStillBegin) return;
        if (job.State == JobState.Waiting && job.PostponedFor == TimeSpan.Zero)
        {
            job.Answer = JobAnswer.Return; // Other jobs have kept it from beginning.
            return;
        }

        Fail(job, $"The job has no answer after MaxLockTime = {_options.MaxLockTime}.");
        if (job.State == JobState.Running) _hung.OnOverdue(job);
        _suspects.OnStopped(job);
        _warn($"{_options.Topic}-{job.Record.Partition}: the record at offset {job.Record.Offset} has no answer after "
            + $"MaxLockTime = {_options.MaxLockTime}, so its delivery has failed");
    }
}
