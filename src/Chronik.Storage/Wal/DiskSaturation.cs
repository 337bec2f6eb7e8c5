namespace Chronik.Storage;

/// <summary>
/// Notices when the disk's MB/s are the limit: writes then wait far longer than a sync takes. Direct writes begin earlier on such a disk
/// (docs/decisions/write-once.md). Only the WAL's thread calls the methods.
/// </summary>
internal sealed class DiskSaturation(TimeProvider time)
{
    private const int WaitInSyncs = 16; // A second sync adds little to such a wait.
    private const int SlowPeriodsNeeded = 3; // A single stall is no saturation.
    private const int EarlySyncsPerPeriod = 250; // A sync takes about three operations, and a cloud disk allows 3,000 a second.

    private static readonly TimeSpan Period = TimeSpan.FromMilliseconds(500);
    private static readonly TimeSpan ShortestSlowWait = TimeSpan.FromMilliseconds(8); // Busy processors cause shorter ones.

    // Direct writes may end the waiting. Without them it would begin again.
    private static readonly TimeSpan Lasts = TimeSpan.FromSeconds(5);

    private long _periodBeganAt = time.GetTimestamp();
    private long _syncStartedAt;
    private long _confirmedAt;
    private int _slowPeriods; // In a row.

    // These describe the present period.
    private TimeSpan _waited;
    private int _writes;
    private TimeSpan? _fastestSync;
    private int _earlySyncs;

    /// <summary>Thread-safe.</summary>
    public bool IsSaturated { get => Volatile.Read(ref field); private set => Volatile.Write(ref field, value); }

    public void OnSyncStarted() => _syncStartedAt = time.GetTimestamp();

    public void OnSyncEnded()
    {
        TimeSpan took = time.GetElapsedTime(_syncStartedAt);
        if (_fastestSync is null || took < _fastestSync) _fastestSync = took;
    }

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
        TimeSpan wait = _waited / _writes;
        bool isSlow = wait >= ShortestSlowWait && wait >= WaitInSyncs * _fastestSync;
        _slowPeriods = isSlow ? _slowPeriods + 1 : 0;
        bool isConfirmed = _slowPeriods >= SlowPeriodsNeeded;
        if (isConfirmed) _confirmedAt = now;
        IsSaturated = isConfirmed || (IsSaturated && time.GetElapsedTime(_confirmedAt, now) < Lasts);
        _periodBeganAt = now;
        _waited = TimeSpan.Zero;
        _writes = 0;
        _fastestSync = null;
        _earlySyncs = 0;
    }
}
