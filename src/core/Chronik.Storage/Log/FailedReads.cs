using Chronik.Model;

namespace Chronik.Storage;

internal enum LogCondition
{
    Unknown, // The check lacked file handles, or the log was closed.
    Damaged,
    Intact,
}

/// <summary>Reports the reads of a log that the disk has failed, and finds out whether the errors have passed. Thread-safe.</summary>
internal sealed class FailedReads(PartitionLog log)
{
    private const int ScanBytes = 1 << 20;

    private volatile bool _exist;
    private volatile bool _hasNewDamage;

    /// <summary>Gets the reason of each failure, on the reader's thread. Must not block.</summary>
    public Action<string>? Report { get; set; }

    /// <summary>True from a failure until <see cref="Retry()"/> meets no error of the disk.</summary>
    public bool Exist => _exist;

    /// <summary>True if a reader has met an error or wrong bytes since the last retry, perhaps behind a running check.</summary>
    public bool HasNewFindings => _exist || _hasNewDamage;

    public void OnDamageFound() => _hasNewDamage = true;

    /// <summary>Makes the next <see cref="Retry()"/> run again, after a retry or a check that has proved nothing.</summary>
    public void KeepForRetry() => _exist = true;

    public void Add(string reason)
    {
        _exist = true;
        Report?.Invoke(reason);
    }

    /// <summary>Repeats the last failed read of each segment. May wait long for the disk.</summary>
    /// <returns>True if reads had failed, and succeed now. The log counts as intact only after <see cref="CheckLog"/>.</returns>
    /// <exception cref="StorageException">File handles are short. Call <see cref="KeepForRetry"/> then.</exception>
    public bool Retry()
    {
        if (!Interlocked.Exchange(ref _exist, false)) return false;
        _hasNewDamage = false;
        if (Array.TrueForAll(log.Segments, Retry)) return true;
        _exist = true;
        return false;
    }

    /// <summary>Reads the whole log. If other damage in it went unnoticed, the last good replica could be deleted.</summary>
    /// <param name="progress">Gets the bytes checked so far, after each piece. It may block, to slow the check down.</param>
    public LogCondition CheckLog(Action<long> progress)
    {
        try
        {
            using LogScan scan = log.Scan();
            KafkaOffset end = log.NextOffset; // Producers may be faster than the check.
            long done = 0;
            while (!log.IsClosed)
            {
                int bytes = scan.CheckNext(ScanBytes);
                done += bytes;
                progress(done);
                if (HasNewFindings)
                {
                    KeepForRetry(); // The finding may be a late one of the error that has passed.
                    return LogCondition.Damaged;
                }

                if (bytes == 0 || scan.Next >= end) return LogCondition.Intact;
            }

            return LogCondition.Unknown;
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            if (e is not StorageException { IsDamage: true }) KeepForRetry();
            return e is StorageException { IsShortage: true } ? LogCondition.Unknown : LogCondition.Damaged;
        }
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
