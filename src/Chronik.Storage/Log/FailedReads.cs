namespace Chronik.Storage;

/// <summary>Reports the reads of a log that the disk has failed, and finds out whether the errors have passed. Thread-safe.</summary>
internal sealed class FailedReads(PartitionLog log)
{
    private const int ScanBytes = 1 << 20;

    private volatile bool _exist;

    /// <summary>Gets the reason of each failure, on the reader's thread. Must not block.</summary>
    public Action<string>? Report { get; set; }

    /// <summary>True from a failure until <see cref="Retry()"/> meets no error of the disk.</summary>
    public bool Exist => _exist;

    public void Add(string reason)
    {
        _exist = true;
        Report?.Invoke(reason);
    }

    /// <summary>Repeats the last failed read of each segment. May wait long for the disk.</summary>
    /// <returns>True if reads had failed, and the whole log is intact now.</returns>
    public bool Retry()
    {
        if (!Interlocked.Exchange(ref _exist, false)) return false;
        if (Array.TrueForAll(log.Segments, Retry)) return IsLogIntact() && !_exist;
        _exist = true;
        return false;
    }

    /// <summary>The log may have other damage, too. If it passed for intact, the last good replica could be deleted.</summary>
    private bool IsLogIntact()
    {
        try
        {
            using LogScan scan = log.Scan();
            while (!log.IsClosed)
                if (scan.CheckNext(ScanBytes) == 0) return true;
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            if (e is not StorageException { IsDamage: true }) _exist = true; // The next retry may get further.
        }

        return false;
    }

    private static bool Retry(Segment segment)
    {
        if (segment.FailedRead is not { } failed || !segment.TryAcquire()) return true;
        try
        {
            return segment.CanRead(failed) && segment.Forget(failed);
        }
        finally
        {
            segment.Release();
        }
    }
}
