namespace Chronik.Storage;

/// <summary>
/// Notices when the disk's MB/s are the limit: writes then wait far longer than a sync takes. Direct writes begin earlier on such a disk
/// (docs/decisions/write-once.md). Only the WAL's thread calls the methods.
/// </summary>
/// <remarks>
/// Early direct writes change the waits themselves. So a verdict stands for a fixed time, and then one period without them tests it again.
/// </remarks>
internal sealed class DiskSaturation(TimeProvider time)
{
    private const int WaitInSyncs = 16; // A second sync adds little to such a wait.
    private const int SlowPeriodsNeeded = 3; // A single stall is no saturation.
    private const int EarlySyncsPerPeriod = 250; // A sync takes about three operations, and a cloud disk allows 3,000 a second.

    private static readonly TimeSpan Period = TimeSpan.FromMilliseconds(500);
    private static readonly TimeSpan ShortestSlowWait = TimeSpan.FromMilliseconds(8); // Busy processors cause shorter ones.
    private static readonly TimeSpan VerdictLasts = TimeSpan.FromSeconds(20);

    private long _periodBeganAt = time.GetTimestamp();
    private long _syncStartedAt;
    private long _verdictAt;
    private int _slowPeriods; // In a row.

    // These describe the present period.
    private TimeSpan _waited;
    private int _writes;
    private TimeSpan? _fastestSync;
    private bool _wasThrottled;
    private int _earlySyncs;

    /// <summary>Thread-safe.</summary>
    public bool IsSaturated { get => Volatile.Read(ref field); private set => Volatile.Write(ref field, value); }

    public void OnSyncStarted() => _syncStartedAt = time.GetTimestamp();

    public void OnSyncEnded()
    {
        TimeSpan took = time.GetElapsedTime(_syncStartedAt);
        if (_fastestSync is null || took < _fastestSync) _fastestSync = took;
    }

    /// <summary>Writes have waited for the <see cref="WalThrottle"/>. That says nothing about the disk's MB/s.</summary>
    public void OnThrottled() => _wasThrottled = true;

    /// <summary>Call this when a round of writes has ended.</summary>
    public void RecordRound(List<WalWrite> writes)
    {
        long now = time.GetTimestamp();
        long waited = 0;
        foreach (WalWrite write in writes) waited += now - write.QueuedAt;
        _waited += time.GetElapsedTime(0, waited);
        _writes += writes.Count;
        if (time.GetElapsedTime(_periodBeganAt, now) >= Period) EndPeriod(now);
    }

    /// <summary>True if a segment may get a sync that the usual thresholds would not allow.</summary>
    public bool TryTakeEarlySync() => IsSaturated && _earlySyncs++ < EarlySyncsPerPeriod;

    private void EndPeriod(long now)
    {
        if (IsSaturated)
        {
            IsSaturated = time.GetElapsedTime(_verdictAt, now) < VerdictLasts;
        }
        else
        {
            _slowPeriods = WasSlow(time.GetElapsedTime(_periodBeganAt, now)) ? _slowPeriods + 1 : 0;
            IsSaturated = _slowPeriods >= SlowPeriodsNeeded;
            _verdictAt = now;
        }

        _periodBeganAt = now;
        _waited = TimeSpan.Zero;
        _writes = 0;
        _fastestSync = null;
        _wasThrottled = false;
        _earlySyncs = 0;
    }

    private bool WasSlow(TimeSpan period)
    {
        bool wasMostlyIdle = _waited < period / 2;
        if (wasMostlyIdle || _wasThrottled) return false;
        TimeSpan wait = _waited / _writes;
        return wait >= ShortestSlowWait && wait >= WaitInSyncs * _fastestSync;
    }
}
