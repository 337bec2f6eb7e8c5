using Chronik.Broker.Transport;

namespace Chronik.Broker.Leadership;

/// <summary>When a disk is slow. It is well again below half of <see cref="SyncTime"/> or of <see cref="Factor"/>.</summary>
internal sealed record SlowDiskLimits
{
    /// <summary>A slow disk needs at least this long for a sync. Shorter waits are not worth new leaders.</summary>
    public TimeSpan SyncTime { get; init; } = TimeSpan.FromMilliseconds(100);

    /// <summary>It also needs this many times as long as the other nodes' disks. Disks of the same kind differ by less.</summary>
    public int Factor { get; init; } = 10;

    /// <summary>Both must hold for this long, so that one long sync or a pause of the process does not count.</summary>
    public TimeSpan SlowAfter { get; init; } = TimeSpan.FromSeconds(5);

    /// <summary>A slow disk must be well for this long.</summary>
    public TimeSpan WellAfter { get; init; } = TimeSpan.FromSeconds(10);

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
    private long? _differsSince; // Since when every measurement has contradicted the report.

    public DiskReport Report { get; private set; }

    /// <summary>Takes a measurement, and updates <see cref="Report"/>.</summary>
    /// <param name="synced">The median of the syncs since the last call; null without any.</param>
    /// <param name="running">How long the present write has taken so far; zero without one.</param>
    /// <param name="peers">The reports of the reachable nodes; null for an older version.</param>
    public void Look(TimeSpan? synced, TimeSpan running, IReadOnlyList<DiskReport?> peers)
    {
        long now = time.GetTimestamp();
        // A write that has just begun says nothing yet. One that hangs is the only measurement there is.
        bool isStuck = running >= limits.SyncTime && running > synced.GetValueOrDefault();
        if ((isStuck ? running : synced) is not { } own)
        {
            if (!Report.IsSlow && time.GetElapsedTime(_measuredAt, now) >= limits.ForgetAfter) (Report, _differsSince) = (default, null);
            return;
        }

        _measuredAt = now;
        TimeSpan? others = MedianOf(peers) ?? Report.SlowerThan;
        // An older version would return the leaderships at once.
        bool seemsSlow = !peers.Contains(null) && IsFarSlower(own, others);
        _differsSince = seemsSlow == Report.IsSlow ? null : _differsSince ?? now;
        TimeSpan patience = Report.IsSlow ? limits.WellAfter : limits.SlowAfter;
        bool changes = _differsSince is { } since && time.GetElapsedTime(since, now) >= patience;
        if (changes) _differsSince = null;
        bool isSlow = changes ? seemsSlow : Report.IsSlow;
        if (!isSlow) Report = new DiskReport(own);
        else if (seemsSlow) Report = new DiskReport(own, others);
    }

    /// <summary>Of two in the middle the slower one: when half of the others are slow, commits wait for a slow disk in any case.</summary>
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
