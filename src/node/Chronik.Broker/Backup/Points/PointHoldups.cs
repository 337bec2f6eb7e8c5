namespace Chronik.Broker.Backup;

/// <summary>
/// Measures for how long partitions have held restore points back. After chronik.remote.max-point-delay, a partition is "overdue": points
/// leave it out until it can take part again. Only the scheduler's thread calls it.
/// </summary>
internal sealed class PointHoldups(TimeProvider time, TimeSpan limit)
{
    private const int LeastAttempts = 10; // While the store is down, no attempt runs. That time must not count against a partition.

    private Dictionary<string, Holdup> _holding = [];
    private Dictionary<string, long> _stalledAt = [];

    /// <param name="leftOut">The partitions that the last point has left out.</param>
    public AttemptObstacles BeginAttempt(IEnumerable<string> leftOut)
    {
        HashSet<string> overdue = [.. leftOut, .. _holding.Where(entry => entry.Value.Held >= limit).Select(entry => entry.Key)];
        return new AttemptObstacles(overdue, new Dictionary<string, long>(_stalledAt));
    }

    /// <summary>A partition is forgotten once an attempt has passed the stage at which it stood in the way.</summary>
    public void EndAttempt(AttemptObstacles attempt)
    {
        Dictionary<string, Holdup> before = _holding;
        _holding = before.Where(entry => entry.Value.Stage > attempt.Reached).ToDictionary();
        _stalledAt = attempt.StalledAt;
        foreach ((string partition, PointStage stage) in attempt.Found)
            _holding[partition] = new Holdup(stage, time.GetTimestamp(), HeldUntilNow(before.GetValueOrDefault(partition)));
    }

    private TimeSpan HeldUntilNow(Holdup? last) => last is null
        ? TimeSpan.Zero
        : last.Held + TimeSpan.FromTicks(Math.Min(time.GetElapsedTime(last.FoundAt).Ticks, limit.Ticks / LeastAttempts));

    private sealed record Holdup(PointStage Stage, long FoundAt, TimeSpan Held);
}
