using Chronik.Metadata;

namespace Chronik.Broker.Controller;

/// <summary>Estimates how many moves are left. The result may be slightly old.</summary>
internal sealed class RemainingMoves(TimeProvider time)
{
    private BalancerPlan? _plan;
    private long _plannedVersion = -1;
    private long _plannedAt;
    private TimeSpan _planTook;

    /// <summary>
    /// The remaining moves. Counting them takes long in a large, uneven cluster, so the result is reused to limit this work to 10% of the
    /// time. But an empty plan is only returned for the current image.
    /// </summary>
    public BalancerPlan Count(MetadataImage image, BalancerInput input)
    {
        bool isRecent = _plan is { Moves.Count: > 0 } && time.GetElapsedTime(_plannedAt) < 10 * _planTook;
        if (_plan is not null && (_plannedVersion == image.Version || isRecent)) return _plan;
        _plannedVersion = image.Version;
        long began = time.GetTimestamp();
        _plan = Balancer.Plan(image, input);
        _plannedAt = time.GetTimestamp();
        _planTook = time.GetElapsedTime(began, _plannedAt);
        return _plan;
    }
}
