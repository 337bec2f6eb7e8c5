using Akka.Event;
using Chronik.Broker.Liveness;

namespace Chronik.Broker.Controller;

/// <summary>Logs when the machine's clock jumps, and when it begins or ceases to differ from the clocks of the other nodes.</summary>
internal sealed class ClockLog(TimeProvider time, ILoggingAdapter logger)
{
    private const string Agreed = "this node uses the time on which most nodes last agreed";
    private const string Disputed = "no majority agrees on the time, so records expire and become due by the earliest clock";

    private readonly ClockJumpDetector _jumps = new((time as ClusterClock)?.Machine ?? time);
    private string? _loggedEffect;

    public void Check()
    {
        if (_jumps.DetectJump() is { } jump) logger.Warning("the clock jumped by {0}; record timestamps and retention depend on it", jump);
        if (time is not ClusterClock clock) return;
        TimeSpan offset = clock.Offset;
        string? effect = null;
        if (offset.Duration().TotalMilliseconds > ClusterClock.ToleranceMs) effect = clock.IsAgreed ? Agreed : Disputed;
        if (effect == _loggedEffect) return;
        _loggedEffect = effect;
        string side = offset > TimeSpan.Zero ? "ahead of" : "behind";
        if (effect is null) logger.Warning("the clock no longer differs from other nodes");
        else logger.Warning("the clock is {0} s {1} other nodes: {2}", (long)offset.Duration().TotalSeconds, side, effect);
    }
}
