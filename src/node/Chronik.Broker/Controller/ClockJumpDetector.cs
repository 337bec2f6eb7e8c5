
namespace Chronik.Broker.Controller;

/// <summary>
/// Detects that the wall clock was changed or the machine was suspended. Records' timestamps depend on it, and so does retention.
/// </summary>
internal sealed class ClockJumpDetector(TimeProvider time)
{
    private static readonly TimeSpan MinJump = TimeSpan.FromSeconds(1);

    private readonly long _start = time.GetTimestamp();
    private DateTimeOffset _startedAt = time.GetUtcNow(); // The start time according to the current wall clock.

    /// <summary>The jump since the last call, or null when there was none.</summary>
    public TimeSpan? DetectJump()
    {
        DateTimeOffset startedAt = time.GetUtcNow() - time.GetElapsedTime(_start);
        TimeSpan jump = startedAt - _startedAt;
        _startedAt = startedAt;
        return jump.Duration() >= MinJump ? jump : null;
    }
}
