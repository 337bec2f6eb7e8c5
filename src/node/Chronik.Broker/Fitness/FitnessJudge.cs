namespace Chronik.Broker.Fitness;

/// <summary>
/// Decides whether this node is fit to lead, and why not. No other code does. Pure, so the node and the simulator step the same class. Not
/// thread-safe.
/// </summary>
/// <remarks>
/// A wrong verdict costs elections, never a record or an old read: leases and commits do not depend on it.
/// </remarks>
internal sealed class FitnessJudge(FitnessLimits limits, TimeProvider time)
{
    private const int ReserveMarginDivisor = 8; // A full disk has room again when an eighth more than its reserve is free.

    private readonly SlowDiskDetector _disk = new(limits.SlowDisk, time);
    private readonly RecentMaximum _longestWait = new(limits.WaitsRememberedFor, time);
    private (string Problem, long SeenAt)? _stall;
    private (string Problem, long SeenAt)? _fullDisk;
    private long? _missingSince;
    private TimeSpan _lastWait;
    private TimeSpan _longestEarlierWait; // The report's longest wait, before the present wait began.
    private bool _isStalledAlone; // The present stall began while the peers' work went on.

    public FitnessReport Report { get; private set; } = FitnessReport.Fit;

    /// <inheritdoc cref="SlowDiskDetector.NeedsProbe"/>
    public bool NeedsProbe => _disk.NeedsProbe;

    /// <summary>Takes a measurement of the disk's speed. The next <see cref="Judge"/> uses it.</summary>
    /// <param name="synced">The median time of the writes since the last call; null without any.</param>
    /// <param name="running">How long the present write has taken so far; zero without one.</param>
    /// <param name="peers">The reports of the reachable nodes.</param>
    public void MeasureDisk(TimeSpan? synced, TimeSpan running, IReadOnlyList<FitnessReport> peers) =>
        _disk.Check(synced, running, [.. peers.Select(peer => peer.Disk)]);

    /// <summary>Updates <see cref="Report"/>.</summary>
    /// <param name="peers">The reports of the reachable nodes.</param>
    public void Judge(in FitnessEvidence evidence, IReadOnlyList<FitnessReport> peers)
    {
        long now = time.GetTimestamp();
        bool isStalled = IsStalled(evidence.LongestWait, peers);
        ForgetEndedStall(evidence.LongestWait.Time, isStalled, peers);
        _stall = isStalled ? (DescribeStall(evidence), now) : Lingering(_stall, now);
        _fullDisk = DescribeFullDisk(evidence) is { } full ? (full, now) : Lingering(_fullDisk, now);
        _missingSince = evidence.Missing is null ? null : _missingSince ?? now;

        (UnfitReason reason, string? problem) = FindWorstProblem(evidence, isStalled, now);
        Report = new FitnessReport(reason, problem)
        {
            IsStalled = isStalled || reason == UnfitReason.FailedStorage,
            IsWaiting = evidence.LongestWait.Time >= limits.StalledAfter,
            Disk = _disk.Report,
            LongestWait = _longestWait.Add(evidence.LongestWait.Time),
        };
    }

    private (UnfitReason Reason, string? Problem) FindWorstProblem(in FitnessEvidence evidence, bool isStalled, long now)
    {
        if (evidence.StorageFailure is { } failure) return (UnfitReason.FailedStorage, $"the storage has failed: {failure}");
        if (isStalled) return (UnfitReason.Stalled, $"work is stalled: {_stall!.Value.Problem}");
        if (_missingSince is { } since && time.GetElapsedTime(since, now) >= limits.CutOffAfter)
            return (UnfitReason.CutOff, $"it is cut off from the cluster: it cannot reach {evidence.Missing}");
        if (_stall is { } ended) return (UnfitReason.Stalled, $"work was stalled a moment ago: {ended.Problem}");
        if (_fullDisk is { } full) return (UnfitReason.FullDisk, $"the disk is full: {full.Problem}");
        if (_disk.Report.Problem is { } slow) return (UnfitReason.SlowDisk, slow);
        return evidence.IsDemoted ? (UnfitReason.Demoted, "an operator has demoted it") : (UnfitReason.None, null);
    }

    private bool IsStalled(WorkWait wait, IReadOnlyList<FitnessReport> peers)
    {
        if (wait.Time < limits.StalledAfter) return false;
        if (Report.IsStalled || wait.Time >= limits.AlwaysStalledAfter) return true; // Only progress ends a stall.
        return IsFarLonger(wait.Time, peers);
    }

    private bool IsFarLonger(TimeSpan wait, IReadOnlyList<FitnessReport> peers)
    {
        if (peers.Count == 0) return false;

        // The upper median: while half of the peers wait as well, no majority could do better.
        TimeSpan usual = peers.Select(peer => peer.LongestWait).Order().ElementAt(peers.Count / 2);
        return wait / limits.StallFactor >= usual;
    }

    /// <summary>
    /// The peers take this node's longest wait for a usual one, and of two peers the longer wait counts. A stall of this node alone was not
    /// usual. If it stayed in the report after its end, it would excuse the next node that hangs.
    /// </summary>
    private void ForgetEndedStall(TimeSpan wait, bool isStalled, IReadOnlyList<FitnessReport> peers)
    {
        if (_isStalledAlone && !isStalled) _longestWait.LimitTo(_longestEarlierWait);
        else if (!isStalled && wait <= _lastWait) _longestEarlierWait = Report.LongestWait;
        _isStalledAlone = isStalled && (Report.IsStalled ? _isStalledAlone : IsFarLonger(wait, peers));
        _lastWait = wait;
    }

    private static string DescribeStall(in FitnessEvidence evidence)
    {
        string wait = $"{evidence.LongestWait.Work} has made no progress for {(long)evidence.LongestWait.Time.TotalSeconds} s";
        return evidence.WalShortage is { } shortage ? $"{wait} ({shortage})" : wait;
    }

    private string? DescribeFullDisk(in FitnessEvidence evidence)
    {
        if (evidence.WalShortage is { } shortage) return shortage;
        long margin = _fullDisk is null ? 0 : evidence.ReserveBytes / ReserveMarginDivisor;
        if (evidence.FreeBytes - margin > evidence.ReserveBytes) return null;
        string problem = $"{evidence.FreeBytes} bytes are free, chronik.storage.reserve-bytes = {evidence.ReserveBytes}";
        return evidence.FreeBytes > evidence.ReserveBytes ? $"{problem}; to lead again, it needs {margin} above that reserve" : problem;
    }

    /// <summary>A problem that has ended still counts for a while, so that leaderships do not go back and forth.</summary>
    private (string Problem, long SeenAt)? Lingering((string Problem, long SeenAt)? last, long now) =>
        last is { } problem && time.GetElapsedTime(problem.SeenAt, now) < limits.FitAfter ? last : null;
}
