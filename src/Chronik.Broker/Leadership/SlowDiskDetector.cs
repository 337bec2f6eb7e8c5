using Chronik.Broker.Transport;

namespace Chronik.Broker.Leadership;

/// <summary>The limits for a slow disk. It is healthy again below half of <see cref="SyncTime"/> or of <see cref="Factor"/>.</summary>
internal sealed record SlowDiskLimits
{
    /// <summary>A slow disk needs at least this long for a sync. Shorter waits are not worth new leaders.</summary>
    public TimeSpan SyncTime { get; init; } = TimeSpan.FromMilliseconds(100);

    /// <summary>It also needs this many times as long as the other nodes' disks. Disks of the same kind differ by less.</summary>
    public int Factor { get; init; } = 10;

    /// <summary>Both must hold for this long, so that one long sync or a pause of the process does not count.</summary>
    public TimeSpan SlowAfter { get; init; } = TimeSpan.FromSeconds(5);

    /// <summary>Both must also hold in this many measurements in a row, because a quiet node has few.</summary>
    public int Measurements { get; init; } = 3;

    /// <summary>A write that is this old counts instead of the syncs that have ended. A younger one may be a single long sync.</summary>
    public TimeSpan StuckAfter { get; init; } = TimeSpan.FromSeconds(1);

    /// <summary>A slow disk must be healthy for this long.</summary>
    public TimeSpan HealthyAfter { get; init; } = TimeSpan.FromSeconds(10);

    /// <summary>
    /// A node without syncs forgets its time after this long. More than <see cref="SlowAfter"/>, because the last write of the other nodes
    /// may be the one that hangs here.
    /// </summary>
    public TimeSpan ForgetAfter { get; init; } = TimeSpan.FromSeconds(15);
}

/// <summary>Decides whether this node's disk is far slower than those of the other nodes. Pure, and not thread-safe.</summary>
internal sealed class SlowDiskDetector(SlowDiskLimits limits, TimeProvider time)
{
    private long _measuredAt;
    private int _differing; // How many measurements in a row have contradicted the report.
    private long _differsSince; // The time of the first of them.

    public DiskReport Report { get; private set; }

    /// <summary>True while the disk is slow or seems so. Without clients, nothing else would show that it is healthy.</summary>
    public bool NeedsProbe => Report.IsSlow || _differing > 0;

    /// <summary>Takes a measurement, and updates <see cref="Report"/>.</summary>
    /// <param name="synced">The median of the syncs since the last call; null without any.</param>
    /// <param name="running">How long the present write has taken so far; zero without one.</param>
    /// <param name="peers">The reports of the reachable nodes; null for an older version.</param>
    public void Check(TimeSpan? synced, TimeSpan running, IReadOnlyList<DiskReport?> peers)
    {
        long now = time.GetTimestamp();
        // A write that has just begun says nothing yet. One that hangs is the only measurement there is.
        bool isStuck = synced is null ? running >= limits.SyncTime : running >= limits.StuckAfter && running > synced;
        TimeSpan? measured = isStuck ? running : synced;
        if (measured is not { } own)
        {
            if (Report.IsSlow || time.GetElapsedTime(_measuredAt, now) < limits.ForgetAfter) return;
            Report = default;
            _differing = 0;
            return;
        }

        _measuredAt = now;
        TimeSpan? others = MedianOf(peers) ?? Report.SlowerThan;
        // An older version would return the leaderships at once.
        bool seemsSlow = !peers.Contains(null) && IsFarSlower(own, others);
        _differing = seemsSlow == Report.IsSlow ? 0 : _differing + 1;
        if (_differing == 1) _differsSince = now;
        TimeSpan minDuration = Report.IsSlow ? limits.HealthyAfter : limits.SlowAfter;
        bool changes = _differing >= limits.Measurements && time.GetElapsedTime(_differsSince, now) >= minDuration;
        if (changes) _differing = 0;
        bool isSlow = changes ? seemsSlow : Report.IsSlow;
        if (!isSlow) Report = new DiskReport(own);
        else if (seemsSlow) Report = new DiskReport(own, others);
    }

    /// <summary>The upper median: when half of the peers are slow, commits wait for a slow disk in any case.</summary>
    private static TimeSpan? MedianOf(IReadOnlyList<DiskReport?> peers)
    {
        List<TimeSpan> times = [.. peers.Select(peer => peer?.SyncTime).OfType<TimeSpan>().Order()];
        return times.Count == 0 ? null : times[times.Count / 2];
    }

    private bool IsFarSlower(TimeSpan own, TimeSpan? others)
    {
        TimeSpan counted = Report.IsSlow ? own * 2 : own; // A disk near the limits must not go back and forth.
        return others is { } usual && counted >= limits.SyncTime && counted / limits.Factor >= usual;
    }
}
