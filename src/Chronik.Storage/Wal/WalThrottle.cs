namespace Chronik.Storage;

/// <summary>
/// Keeps the WAL below its bound when checkpoints fall behind. The writer pauses so that the remaining room lasts until the oldest file is
/// free. At the bound, clients are refused (docs/decisions/checkpoints.md). Thread-safe.
/// </summary>
internal sealed class WalThrottle(StorageOptions options, WalIndex index)
{
    private const int AveragedRounds = 4;

    // Votes and deletions share the WAL, and checkpoints may depend on them. So the writer never stops altogether.
    private static readonly TimeSpan LongestPause = TimeSpan.FromMilliseconds(500);

    private readonly long _usualBytes = options.WalMaxBytes + (2 * options.WalFileBytes);
    private readonly Lock _lock = new();
    private TimeSpan _checkpointTime; // A moving average.

    /// <summary>Twice the configured size. A small WAL gets room for four files, because it can only free whole ones.</summary>
    public long BoundBytes { get; } = options.WalMaxBytes + Math.Max(options.WalMaxBytes, 4 * options.WalFileBytes);

    public bool IsAtBound => index.SizeBytes >= BoundBytes && index.CountAwaitedCheckpoints() > 0;

    public string Reason => $"checkpoints are behind, and the write-ahead log has {index.SizeBytes} of at most {BoundBytes} bytes "
        + $"(chronik.storage.wal-max-bytes = {options.WalMaxBytes})";

    public void RecordCheckpoints(int count, TimeSpan time)
    {
        lock (_lock) _checkpointTime += ((time / count) - _checkpointTime) / AveragedRounds;
    }

    /// <summary>How long a write of this size must take, including the pause after it.</summary>
    public TimeSpan TimeFor(long bytes)
    {
        long size = index.SizeBytes;
        if (size <= _usualBytes) return TimeSpan.Zero;
        int awaited = index.CountAwaitedCheckpoints();
        TimeSpan untilFree;
        lock (_lock) untilFree = awaited * _checkpointTime;

        // Half a file stays in reserve for a wrong estimate, and for writes that are queued already.
        long room = Math.Max(BoundBytes - size - (options.WalFileBytes / 2), options.WalFileBytes / 16);
        TimeSpan time = untilFree * bytes / room;
        return time < LongestPause ? time : LongestPause;
    }
}
