namespace Chronik.Client;

/// <summary>
/// Decides when a suspect may run. A suspect is a record on its last delivery that this member has never seen fail. Its earlier deliveries
/// may have ended in crashes, which it has caused or only shared, so it runs alone. Use it under the lock of its <see cref="JobQueue"/>.
/// </summary>
/// <remarks>
/// No broker says how a delivery has ended, so a job that has thrown in other members is a suspect, too. Such jobs must not empty a busy
/// member again and again. Therefore a member that sees jobs fail, or has waited in vain, lets a suspect begin beside jobs that have a
/// delivery left. That still parts it from the job that has crashed with it each time: that one is on its last delivery, too.
/// </remarks>
internal sealed class Suspects(SuspectTurn turn, TimeProvider time)
{
    /// <summary>How long a member waits for its running jobs to end, so that a suspect can begin.</summary>
    public static readonly TimeSpan Patience = TimeSpan.FromSeconds(10);

    private const int RememberedMax = 10_000;
    private const int OutageFailures = 20;

    private static readonly TimeSpan LenientTime = TimeSpan.FromMinutes(5);
    private static readonly TimeSpan OutageTime = TimeSpan.FromMinutes(1);

    private readonly HashSet<JobKey> _failedHere = [];
    private readonly Queue<JobKey> _failedInOrder = new();
    private readonly Dictionary<Job, long> _lastDeliveries = []; // Those that run, with the timestamp of their begin.
    private Job? _runningSuspect;
    private long? _waitsSince;
    private long? _lenientSince;
    private long? _outageSeenAt;
    private int _failuresInRow; // Only of deliveries before the last one.
    private bool _isMakingRoom;

    /// <summary>The group's share.delivery.count.limit. Without one, no record is a suspect.</summary>
    public int? DeliveryLimit { get; set; }

    /// <summary>How long a last delivery may run before its answer counts as late; null for no limit.</summary>
    public TimeSpan? LateAfter { get; init; }

    /// <summary>
    /// While this is true, no record runs alone. The application may answer only when it has more jobs. Without them, the last delivery
    /// would reach MaxLockTime, and fail.
    /// </summary>
    public bool IsAnswerLate => LateAfter is { } limit && _lastDeliveries.Values.Any(began => !IsRecent(began, limit));

    public bool IsOneRunning => _runningSuspect is not null && !IsAnswerLate;

    private bool HasWaitedEnough => _waitsSince is not null && !IsRecent(_waitsSince, Patience);

    public bool Includes(Job job) =>
        IsLastDelivery(job) && !IsRecent(_outageSeenAt, OutageTime) && !_failedHere.Contains(job.Key) && !IsAnswerLate;

    /// <summary>True if a suspect cannot begin yet. The member then acquires nothing until one could.</summary>
    /// <param name="otherJobs">How many jobs would run beside it.</param>
    public bool MustMakeRoom(Job suspect, int otherJobs)
    {
        if (IsAnswerLate) return _isMakingRoom = false;
        if (otherJobs > 0) NoteWaiting();
        _isMakingRoom = true;
        return _isMakingRoom = IsMakingRoom(otherJobs) || !turn.TryTake(this, suspect);
    }

    /// <inheritdoc cref="MustMakeRoom" path="/param"/>
    public bool IsMakingRoom(int otherJobs)
    {
        if (!_isMakingRoom || IsAnswerLate) return _isMakingRoom = false;
        if (otherJobs > 0) _waitsSince ??= time.GetTimestamp(); // A job may have begun while another queue had the turn.
        bool isStrict = !IsRecent(_lenientSince, LenientTime);
        if (isStrict && otherJobs > 0 && HasWaitedEnough) _lenientSince = time.GetTimestamp();
        int neighbours = IsRecent(_lenientSince, LenientTime) ? _lastDeliveries.Count : otherJobs;
        return _isMakingRoom = neighbours > 0 || turn.IsWithOtherThan(this);
    }

    /// <summary>True if a suspect should wait for the member's open requests: a crash would cost their records a delivery, too.</summary>
    public bool MayAwaitRequests()
    {
        NoteWaiting();
        return !HasWaitedEnough;
    }

    public void OnBegun(Job job)
    {
        if (IsLastDelivery(job)) _lastDeliveries[job] = time.GetTimestamp();
        if (!job.IsSuspect) return;
        _runningSuspect = job;
        _waitsSince = null;
    }

    /// <summary>The job has ended, is postponed, or has used up its time.</summary>
    public void OnStopped(Job job)
    {
        _lastDeliveries.Remove(job);
        if (_runningSuspect == job) _runningSuspect = null;
        job.IsSuspect = false; // Otherwise each retry of a postponed job would stop the others.
    }

    public void OnDone() => _failuresInRow = 0;

    /// <summary>A job has failed, and the process lives.</summary>
    public void OnFailed(Job job)
    {
        if (DeliveryLimit is not { } limit) return;
        if (_failedHere.Add(job.Key)) _failedInOrder.Enqueue(job.Key);
        if (_failedInOrder.Count > RememberedMax) _failedHere.Remove(_failedInOrder.Dequeue());
        if (job.DeliveryCount >= limit - 1) _lenientSince = time.GetTimestamp();

        // While all jobs fail, nearly every record reaches its last delivery without any crash.
        if (job.DeliveryCount == limit - 1 && ++_failuresInRow >= OutageFailures) _outageSeenAt = time.GetTimestamp();
    }

    private bool IsLastDelivery(Job job) => job.DeliveryCount > 1 && job.DeliveryCount >= DeliveryLimit;

    // A returned suspect may never come back. So a wait that began long ago was for another one.
    private void NoteWaiting()
    {
        if (!IsRecent(_waitsSince, 2 * Patience)) _waitsSince = time.GetTimestamp();
    }

    private bool IsRecent(long? timestamp, TimeSpan age) => timestamp is { } then && time.GetElapsedTime(then) < age;
}
