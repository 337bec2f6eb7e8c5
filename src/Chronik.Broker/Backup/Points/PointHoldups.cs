namespace Chronik.Broker.Backup;

/// <summary>
/// Measures for how long partitions have held restore points back. After chronik.remote.max-point-delay, a partition is "overdue": points
/// leave it out until it can take part again. Only the scheduler's thread calls it.
/// </summary>
internal sealed class PointHoldups(TimeProvider time, TimeSpan limit)
{
    private Dictionary<string, Holdup> _holding = [];

    /// <param name="leftOut">The partitions that the last point has left out.</param>
    public HashSet<string> FindOverdue(IEnumerable<string> leftOut) =>
        [.. leftOut, .. _holding.Where(entry => time.GetElapsedTime(entry.Value.Since) >= limit).Select(entry => entry.Key)];

    /// <summary>A partition is forgotten once an attempt has passed the stage at which it stood in the way.</summary>
    public void Update(AttemptObstacles attempt)
    {
        Dictionary<string, Holdup> before = _holding;
        _holding = before.Where(entry => entry.Value.Stage > attempt.Reached).ToDictionary();
        foreach ((string partition, PointStage stage) in attempt.Found)
            _holding[partition] = new(stage, before.TryGetValue(partition, out Holdup? known) ? known.Since : time.GetTimestamp());
    }

    private sealed record Holdup(PointStage Stage, long Since);
}
