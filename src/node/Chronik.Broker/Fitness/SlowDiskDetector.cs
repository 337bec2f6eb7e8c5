namespace Chronik.Broker.Fitness;

/// <summary>The limits for a slow disk. It is healthy again below half of <see cref="SyncTime"/> or of <see cref="Factor"/>.</summary>
internal sealed record SlowDiskLimits
{
    /// <summary>A slow disk needs at least this long for a sync. Shorter waits are not worth new leaders.</summary>
    public TimeSpan SyncTime { get; init; } = TimeSpan.FromMilliseconds(100);

    /// <summary>It also needs this many times as long as the other nodes' disks. Disks of the same kind differ by less.</summary>
    public int Factor { get; init; } = 10;

    /// <summary>Both limits above must be reached for this long, so that one long sync or a pause of the process does not count.</summary>
    public TimeSpan SlowAfter { get; init; } = TimeSpan.FromSeconds(5);

    /// <summary>Both limits must also be reached in this many measurements in a row, because a quiet node has few.</summary>
    public int Measurements { get; init; } = 3;

    /// <summary>A write that is this old counts instead of the syncs that have ended. A younger one may be a single long sync.</summary>
    public TimeSpan StuckAfter { get; init; } = TimeSpan.FromSeconds(1);

    /// <summary>A slow disk must be healthy for this long.</summary>
    public TimeSpan HealthyAfter { get; init; } = TimeSpan.FromSeconds(10);

    /// <summary>
    /// A node without syncs forgets its sync time after this long. More than <see cref="SlowAfter"/>, because the last write of the other
    /// nodes may be the one that hangs here.
    /// </summary>
    public TimeSpan ForgetAfter { get; init; } = TimeSpan.FromSeconds(15);
}

/// <summary>Decides whether this node's disk is far slower than those of the other nodes. Pure, and not thread-safe.</summary>
internal sealed class SlowDiskDetector(SlowDiskLimits limits, TimeProvider time)
{
    private long _measuredAt;
    private int _contradictions; // How many measurements in a row have contradicted the report.
    private long _contradictedSince; // The time of the first of them.

    public DiskReport Report { get; private set; }

    /// <summary>
    /// True while the disk is slow or seems so. The caller must then cause a sync, because a node without clients has none to measure.
    /// </summary>
    public bool NeedsProbe => Report.IsSlow || _contradictions > 0;

    /// <summary>Takes a measurement, and updates <see cref="Report"/>.</summary>
    /// <param name="synced">The median of the syncs since the last call; null without any.</param>
    /// <param name="running">How long the present write has taken so far; zero without one.</param>
    /// <param name="peers">The reports of the reachable nodes; null for one that has not reported yet.</param>
    public void Check(TimeSpan? synced, TimeSpan running, IReadOnlyList<DiskReport?> peers)
    {
        long now = time.GetTimestamp();
        // A write that has just begun says nothing yet. One that hangs is the only measurement there is.
        bool isStuck = synced is null ? running >= limits.SyncTime : running >= limits.StuckAfter && running > synced;
        TimeSpan? measured = isStuck ? running : synced;
        if (measured is not { } ownTime)
        {
            if (Report.IsSlow || time.GetElapsedTime(_measuredAt, now) < limits.ForgetAfter) return;
            Report = default;
            _contradictions = 0;
            return;
        }

        _measuredAt = now;
        TimeSpan? peersTime = MedianOf(peers) ?? Report.SlowerThan;
        bool seemsSlow = IsFarSlower(ownTime, peersTime);
        _contradictions = seemsSlow == Report.IsSlow ? 0 : _contradictions + 1;
        if (_contradictions == 1) _contradictedSince = now;
        TimeSpan minDuration = Report.IsSlow ? limits.HealthyAfter : limits.SlowAfter;
        bool verdictFlips = _contradictions >= limits.Measurements && time.GetElapsedTime(_contradictedSince, now) >= minDuration;
        if (verdictFlips) _contradictions = 0;
        bool isSlow = verdictFlips ? seemsSlow : Report.IsSlow;
        // A report with the peers' time says "slow". A slow disk that only seems healthy so far keeps its last report.
        if (!isSlow) Report = new DiskReport(ownTime);
        else if (seemsSlow) Report = new DiskReport(ownTime, peersTime);
    }

    /// <summary>The upper median: when half of the peers are slow, commits wait for a slow disk in any case.</summary>
    private static TimeSpan? MedianOf(IReadOnlyList<DiskReport?> peers)
    {
        List<TimeSpan> times = [.. peers.Select(peer => peer?.SyncTime).OfType<TimeSpan>().Order()];
        return times.Count == 0 ? null : times[times.Count / 2];
    }

    private bool IsFarSlower(TimeSpan ownTime, TimeSpan? peersTime)
    {
        // A slow disk's time counts double, so the disk must fall below half of a limit. Otherwise the verdict would go back and forth.
        TimeSpan counted = Report.IsSlow ? ownTime * 2 : ownTime;
        return peersTime is { } usual && counted >= limits.SyncTime && counted / limits.Factor >= usual;
    }
}
