namespace Chronik.Client;

/// <summary>The locks of a member's jobs, as its readers see them: what to send to which leader, and what came of it.</summary>
/// <remarks>
/// A job's lock is the leader's acquisition lock on the record, and its holder is the reader whose session has that lock. With Chronik, a
/// lock moves on to the reader of the next connection or leader. A begun job whose lock is lost is cancelled, but stays known:
/// if its record comes again, the job gets the new lock. The record then runs again only if that job fails.
/// </remarks>
/// <param name="gate">Guards all jobs of the <see cref="JobQueue"/>. A method takes it, unless its comment says otherwise.</param>
/// <param name="signal">Wakes the readers and the application.</param>
internal sealed class JobLocks(Lock gate, Signal signal)
{
    private readonly Dictionary<JobKey, Job> _jobs = [];

    /// <summary>The jobs that the member knows. Use them under the gate.</summary>
    public Dictionary<JobKey, Job>.ValueCollection Known => _jobs.Values;

    /// <summary>The partitions in which this member has locks.</summary>
    public int[] LockedPartitions
    {
        get
        {
            lock (gate) return [.. _jobs.Values.Where(job => job.Lock.IsHeld).Select(job => job.Key.Partition).Distinct()];
        }
    }

    /// <summary>True if an answer still has to reach a leader.</summary>
    public bool HasAnswers
    {
        get
        {
            lock (gate) return _jobs.Values.Any(job => job is { Lock.IsHeld: true, Answer: not null });
        }
    }

    /// <summary>Gives a new lock to the job that has its record already, or else to the fresh one. Call it under the gate.</summary>
    /// <returns>False if the record has a job already.</returns>
    public bool Acquire(Job fresh, ShareLeaderReader holder, ShareFetcher session)
    {
        bool isKnown = _jobs.TryGetValue(fresh.Key, out Job? known) && !known.IsGivenBack;
        if (!isKnown && known is not null) Forget(known);
        Job job = isKnown ? known! : fresh;
        _jobs[fresh.Key] = job;
        job.Lock.Holder = holder;
        job.Lock.IsHeld = true;
        job.Lock.IsMovable = session.KeepsLocks;
        job.Lock.Delivery = fresh.DeliveryCount;
        job.HasComeAgain = job.State == JobState.Running;
        job.Lock.Extend(holder, session.LockTime);
        return !isKnown;
    }

    /// <summary>Passes a job's lock on to a job for the delivery that came while it ran. Call it under the gate.</summary>
    public Job PassToNewDelivery(Job job)
    {
        Job next = job.ForNewDelivery();
        Forget(job);
        return _jobs[next.Key] = next;
    }

    public bool HaveAnswers(List<Job> jobs, out Task changed)
    {
        lock (gate)
        {
            changed = signal.Next;
            return jobs.FindLastIndex(job => job.Answer is null) < 0;
        }
    }

    /// <summary>Returns the answers and renewals that a reader must send now.</summary>
    /// <param name="awaitsAnswers">Whether the reader has the lock of a job without an answer.</param>
    public List<DueAnswer> TakeDue(ShareLeaderReader holder, out bool awaitsAnswers, out Task changed)
    {
        lock (gate)
        {
            awaitsAnswers = false;
            changed = signal.Next;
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

    /// <summary>Follows the leaders. A renewal at once shows whether the lock still holds.</summary>
    /// <param name="readers">The reader of each partition that has one.</param>
    public void MoveLocks(Guid topicId, IReadOnlyDictionary<int, ShareLeaderReader> readers)
    {
        lock (gate)
        {
            foreach (Job job in _jobs.Values.Where(job => job.Lock.IsHeld))
            {
                if (job.Key.Topic != topicId) LoseLock(job); // Its topic was deleted.
                if (!job.Lock.IsHeld || !readers.TryGetValue(job.Key.Partition, out ShareLeaderReader? next)) continue;
                if (next == job.Lock.Holder) continue;
                if (job.Lock.IsMovable) job.Lock.Holder = next;
                job.Lock.RenewAt = default;
                signal.Set();
            }
        }
    }

    /// <summary>The leader has taken an answer or a renewal.</summary>
    public void OnAnswerAccepted(ShareLeaderReader reader, Job job, JobAnswer type, TimeSpan lockTime)
    {
        lock (gate)
        {
            if (type == JobAnswer.Renew) job.Lock.Extend(reader, lockTime);
            else Forget(job);
        }
    }

    /// <summary>The group forbids renewals, so the lock holds until its end.</summary>
    public void StopRenewing(Job job)
    {
        lock (gate) job.Lock.RenewAt = Deadline.Never;
    }

    /// <summary>The leader has refused an answer or a renewal for good.</summary>
    public void OnLockLost(ShareLeaderReader holder, Job job)
    {
        lock (gate)
        {
            if (job.Lock.Holder == holder) LoseLock(job);
        }
    }

    /// <summary>A reader's session has ended, or its leader no longer has a partition. Movable locks wait for the next reader.</summary>
    /// <param name="partition">Null for all.</param>
    public void OnLeaderLost(ShareLeaderReader holder, int? partition = null)
    {
        lock (gate)
        {
            foreach (Job job in _jobs.Values.Where(job => job.Lock.Holder == holder))
            {
                if (partition is not null && job.Key.Partition != partition) continue;
                job.Lock.Holder = null;
                if (!job.Lock.IsMovable) LoseLock(job);
            }
        }
    }

    /// <summary>Only work that has begun, or has a final answer, is worth remembering. Call it under the gate.</summary>
    public void LoseLock(Job job)
    {
        job.Lock.Holder = null;
        job.Lock.IsHeld = false;
        job.Cancel();
        if (job.State is JobState.Waiting or JobState.Postponed || job.IsGivenBack) Forget(job);
    }

    /// <summary>Call it under the gate.</summary>
    public void Forget(Job job)
    {
        job.Lock.Holder = null;
        job.Lock.IsHeld = false;
        if (_jobs.GetValueOrDefault(job.Key) == job) _jobs.Remove(job.Key);
    }
}
