using Chronik.Broker.Liveness;

namespace Chronik.Broker.Fitness;

/// <summary>The limits by which a node judges itself. docs/decisions/fitness.md explains them.</summary>
internal sealed record FitnessLimits
{
    /// <summary>Work is stalled after so long without progress, unless the other nodes' work waits, too.</summary>
    public TimeSpan StalledAfter { get; init; } = TimeSpan.FromSeconds(1.5);

    /// <summary>It must also have waited this many times as long as the other nodes' work. Under overload, all of them wait.</summary>
    public int StallFactor { get; init; } = 5;

    /// <summary>After so long, work is stalled even if the other nodes wait, too. A single node has only this limit.</summary>
    public TimeSpan AlwaysStalledAfter { get; init; } = TimeSpan.FromSeconds(10);

    /// <summary>A node reports its longest wait for at least this long, and at most twice as long.</summary>
    public TimeSpan WaitsRememberedFor { get; init; } = TimeSpan.FromSeconds(15);

    /// <summary>A node is cut off when it has missed the majority for so long. A connection that only broke is back by then.</summary>
    public TimeSpan CutOffAfter { get; init; } = TimeSpan.FromSeconds(0.5);

    /// <summary>A stall or a full disk must have been over for this long.</summary>
    public TimeSpan FitAfter { get; init; } = TimeSpan.FromSeconds(10);

    /// <summary>How often the node measures the speed of its disk and the free space, and looks for its data folder.</summary>
    public TimeSpan InspectionInterval { get; init; } = TimeSpan.FromSeconds(2);

    public SlowDiskLimits SlowDisk { get; init; } = new();

    /// <summary>An operator who gives leaders more time to answer also gives them more time to stall.</summary>
    public static FitnessLimits For(TimeSpan electionTimeout)
    {
        FitnessLimits usual = new();
        double scale = Math.Max(1, electionTimeout / LivenessOptions.Default.ElectionTimeout);
        return usual with
        {
            StalledAfter = usual.StalledAfter * scale,
            AlwaysStalledAfter = usual.AlwaysStalledAfter * scale,
            CutOffAfter = usual.CutOffAfter * scale,
        };
    }
}
