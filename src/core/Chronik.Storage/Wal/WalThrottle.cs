using System.Diagnostics;

namespace Chronik.Storage;

/// <summary>
/// Keeps the WAL below its bound when checkpoints fall behind. The writer pauses so that the remaining room lasts until the oldest file is
/// free. At the bound, clients are refused (docs/decisions/checkpoints.md). Thread-safe, unless a member says otherwise.
/// </summary>
internal sealed class WalThrottle(StorageOptions options, WalIndex index, WalQueue queue, StorageMeters meters)
{
    private const int AveragedRounds = 4;

    // Votes and deletions share the WAL, and checkpoints may depend on them. So the writer never stops altogether.
    private static readonly TimeSpan LongestPause = TimeSpan.FromMilliseconds(500);

    private readonly LogLimiter _warnings = new(TimeProvider.System, TimeSpan.FromMinutes(1));
    private readonly long _usualBytes = SaturatingSum(options.WalMaxBytes, 2 * options.WalFileBytes);
    private readonly Lock _lock = new();
    private TimeSpan _checkpointTime; // A moving average.
    private long _roundBytes; // What the writer's last round has written.
    private long _roundEndedAt; // A timestamp, after any pause.

    /// <summary>Raised with the reason while writes are slowed down, at most once a minute.</summary>
    public event Action<string>? Throttled;

    /// <summary>Twice the configured size. A small WAL gets room for four files, because it can only free whole ones.</summary>
    public long BoundBytes { get; } = SaturatingSum(options.WalMaxBytes, Math.Max(options.WalMaxBytes, 4 * options.WalFileBytes));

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

    /// <summary>Only the WAL's thread calls this.</summary>
    public void RecordWrite(long bytes) => _roundBytes = bytes;

    /// <summary>Only the WAL's thread calls this, after each round of writes. True if it has paused.</summary>
    public bool PauseIfNeeded()
    {
        TimeSpan pause = TimeFor(_roundBytes) - Stopwatch.GetElapsedTime(_roundEndedAt);
        if (pause > TimeSpan.Zero)
        {
            pause = TimeSpan.FromMilliseconds(Math.Ceiling(pause.TotalMilliseconds)); // A wait would drop the fraction.
            meters.RecordThrottle(pause);
            if (_warnings.Allows()) Throttled?.Invoke(Reason);
            queue.Pause(pause);
        }

        _roundBytes = 0;
        _roundEndedAt = Stopwatch.GetTimestamp();
        return pause > TimeSpan.Zero;
    }

    private static long SaturatingSum(long a, long b) => long.CreateSaturating((Int128)a + b);
}
