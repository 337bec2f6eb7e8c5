namespace Chronik.Client;

/// <summary>
/// The places of a member (MaxJobs), and the jobs that wait for one. Decides which job begins, and how many more the member may acquire.
/// Use it under the lock of its <see cref="JobQueue"/>.
/// </summary>
internal sealed class JobPlaces(ShareOptions options, JobLocks locks, Suspects suspects)
{
    private static readonly TimeSpan SuspectExtraWait = 2 * SuspectTurn.LengthMax; // Giving a suspect up would use up its last delivery.

    private readonly Queue<Job> _waiting = new();
    private Job? _lastSuspect; // The last suspect that TryAdmit has accepted.
    private long _acquired; // The jobs that count against MaxTotal.

    public int Waiting => _waiting.Count;

    /// <summary>How many jobs run. A job that the member has abandoned does not count.</summary>
    public int Running { get; private set; }

    public int OpenFetches { get; set; }

    public bool IsClosed { get; set; }

    /// <summary>The latest begin of a job, plus MaxLockTime. The member gives up no waiting job before this time.</summary>
    public Deadline NextBeginDeadline { get; private set; }

    public bool IsSuspectWaiting => _lastSuspect is { IsSuspect: true, State: JobState.Waiting, Answer: null };

    private int Free
    {
        get
        {
            long leftInTotal = options.MaxTotal is { } total ? total - _acquired : long.MaxValue;
            return IsClosed ? 0 : (int)Math.Min(options.MaxJobs - Running - Waiting, leftInTotal);
        }
    }

    /// <summary>How many jobs this member could begin now. It acquires no more, so that other members get the rest.</summary>
    public int FindRoom()
    {
        if (Waiting > 0 || Free <= 0) return 0;
        return suspects.IsOneRunning || suspects.IsMakingRoom(Running) ? 0 : Free;
    }

    /// <summary>Counts a job that was just acquired. Returns false, without counting, if the job should go back to its leader.</summary>
    public bool TryAdmit(Job job, bool mayReturn)
    {
        job.IsSuspect = suspects.Includes(job);
        if (mayReturn && !CanBeginSoon(job)) return false;
        if (job.IsSuspect) _lastSuspect = job;
        _acquired++;
        return true;
    }

    public void Enqueue(Job job)
    {
        job.State = JobState.Waiting;
        job.GiveUpAt = Deadline.In(job.IsSuspect ? options.MaxLockTime + SuspectExtraWait : options.MaxLockTime);
        if (IsClosed) job.Answer = JobAnswer.Return;
        _waiting.Enqueue(job);
    }

    /// <summary>Gives the next waiting job a place. Drops the jobs before it that have an answer, or may have lost their lock.</summary>
    public Job? BeginNext()
    {
        if (Running >= options.MaxJobs || suspects.IsOneRunning) return null;
        while (_waiting.TryPeek(out Job? job))
        {
            if (job is { IsSuspect: true, Answer: null } && !CanRunAlone(job)) return null;
            _waiting.Dequeue();
            if (job.Lock.End.HasPassed) locks.LoseLock(job);
            if (!job.Lock.IsHeld || job.Lock.Holder != job.Lock.ConfirmedBy) // The leader may have released the record.
            {
                job.Answer ??= JobAnswer.Return;
                _acquired--; // The job never runs, so another record may take its place.
            }

            if (job.Answer is not null) continue;
            Running++;
            suspects.OnBegun(job);
            job.State = JobState.Running;
            job.GiveUpAt = Deadline.In(options.MaxLockTime);
            NextBeginDeadline = job.GiveUpAt;
            return job;
        }

        return null;
    }

    /// <summary>A job that was not for the application leaves room in MaxTotal.</summary>
    public void Uncount() => _acquired--;

    public void Vacate(int places) => Running -= places;

    // A crash also costs the waiting jobs a delivery. So neither a suspect nor its neighbours should wait in the member.
    private bool CanBeginSoon(Job job)
    {
        if (suspects.IsOneRunning || IsSuspectWaiting) return false;
        if (job.IsSuspect && suspects.MustMakeRoom(job, Running + Waiting)) return false;
        return Free > 0;
    }

    private bool CanRunAlone(Job suspect)
    {
        if (suspects.MustMakeRoom(suspect, Running)) return false;
        bool hasOpenRequests = OpenFetches > 0 || locks.HasAnswers;
        return !hasOpenRequests || !suspects.MayAwaitRequests();
    }
}
