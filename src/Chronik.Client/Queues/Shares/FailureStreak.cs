namespace Chronik.Client;

/// <summary>The failures of a member since it last finished a job. Use it under the lock of its <see cref="JobQueue"/>.</summary>
internal sealed class FailureStreak(TimeProvider time)
{
    private static readonly TimeSpan LengthMin = TimeSpan.FromSeconds(10); // A few bad records in a row are no outage.

    // A member without work does not know whether its next job would fail.
    private static readonly TimeSpan Retention = TimeSpan.FromMinutes(1);

    private JobKey _firstJob;
    private bool _hasSeveralJobs;
    private bool _isOutdated;
    private long _count;
    private long _firstAt;
    private long _lastAt;
    private string? _lastCause;

    private bool IsLastFailureOld => time.GetElapsedTime(_lastAt) > Retention;

    public void OnDone() => _count = 0;

    /// <summary>A job begins while no other runs.</summary>
    public void OnIdleEnded() => _isOutdated |= _count > 0 && IsLastFailureOld;

    public void OnFailed(JobKey job, string? cause)
    {
        _lastAt = time.GetTimestamp();
        _lastCause = cause;
        _isOutdated = false;
        if (_count++ == 0) (_firstJob, _firstAt, _hasSeveralJobs) = (job, _lastAt, false);
        _hasSeveralJobs |= job != _firstJob;
    }

    /// <param name="hasJobs">Whether the member has jobs. A job that runs into MaxLockTime takes long to fail.</param>
    public QueueProblem? FindProblem(bool hasJobs)
    {
        if (_count == 0 || !_hasSeveralJobs || time.GetElapsedTime(_firstAt, _lastAt) < LengthMin) return null;
        if (_isOutdated || (!hasJobs && IsLastFailureOld)) return null;
        string last = _lastCause is null ? "" : $", the last with {_lastCause}";
        string length = Words.Duration(time.GetElapsedTime(_firstAt));
        string attempts = Words.Count(_count, "attempt");
        return new QueueProblem($"no job has succeeded for {length}, and {attempts} have failed{last}", IsStopped: false);
    }
}
