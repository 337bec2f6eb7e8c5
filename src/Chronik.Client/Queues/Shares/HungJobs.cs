namespace Chronik.Client;

/// <summary>
/// The jobs whose handlers go on after MaxLockTime. Nothing can end such a handler, so it is abandoned: another job gets its place. Use it
/// under the lock of its <see cref="JobQueue"/>.
/// </summary>
internal sealed class HungJobs(ShareOptions options, Action<string> warn)
{
    private const int AbandonedMaxAtLeast = 16;
    private const int HangsPerRecord = 2; // The first hang may be chance, such as a dead connection.

    private static readonly TimeSpan GraceMin = TimeSpan.FromSeconds(2);
    private static readonly TimeSpan GraceMax = TimeSpan.FromSeconds(30);

    private readonly Dictionary<Job, Deadline> _overdue = []; // These have a place, and time to react to their cancellation.
    private readonly List<Job> _abandoned = [];

    public int Abandoned => _abandoned.Count;

    private int AbandonedMax => Math.Max(AbandonedMaxAtLeast, options.MaxJobs);

    private TimeSpan Grace => TimeSpan.FromTicks(Math.Clamp(options.MaxLockTime.Ticks, GraceMin.Ticks, GraceMax.Ticks));

    public void OnOverdue(Job job) => _overdue[job] = Deadline.In(Grace);

    /// <summary>Returns true if the job was abandoned, and so had no place.</summary>
    public bool OnEnded(Job job) => !_overdue.Remove(job) && _abandoned.Remove(job);

    /// <summary>True if another run of the record would only leave another handler behind.</summary>
    public bool HangsAlways(JobKey record) => _abandoned.Count >= HangsPerRecord && CountOf(record) >= HangsPerRecord;

    /// <summary>Abandons the handlers whose grace is over, up to the limit. Returns how many places that frees.</summary>
    public int Abandon()
    {
        int before = _abandoned.Count;
        foreach ((Job job, Deadline graceEnd) in _overdue)
        {
            if (!graceEnd.HasPassed || _abandoned.Count >= AbandonedMax) continue;
            _overdue.Remove(job);
            _abandoned.Add(job);
            warn($"{options.Topic}-{job.Key.Partition}: the handler for offset {job.Key.Offset} ignores its cancellation, so it is "
                + $"abandoned, and another job takes its place ({_abandoned.Count} of at most {AbandonedMax} abandoned handlers)");
        }

        return _abandoned.Count - before;
    }

    public QueueProblem? FindProblem()
    {
        int blocked = _abandoned.Count < AbandonedMax ? 0 : _overdue.Values.Count(graceEnd => graceEnd.HasPassed);
        if (blocked == 0) return null;
        string cause = $"hung handlers block {blocked} of {Words.Count(options.MaxJobs, "place")} (MaxConcurrency), and the limit of "
            + $"{AbandonedMax} abandoned handlers is reached. They ignore their token after MaxLockTime = {options.MaxLockTime}. "
            + "Restart the process";
        return new QueueProblem(cause, IsStopped: blocked >= options.MaxJobs);
    }

    private int CountOf(JobKey record) => _abandoned.Count(job => job.Key == record);
}
