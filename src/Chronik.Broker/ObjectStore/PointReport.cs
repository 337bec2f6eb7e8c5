using Chronik.ObjectStore;

namespace Chronik.Broker.ObjectStore;

/// <summary>The controller's report on restore points, for all nodes.</summary>
/// <param name="Id">The id of the newest restore point in the store.</param>
/// <param name="Time">The time of that point; null without one.</param>
internal sealed record PointReport(PointId Id, DateTimeOffset? Time)
{
    public static readonly PointReport None = new(default, null);

    /// <summary>The longest time for which commits of transactions had to wait for the newest point.</summary>
    public TimeSpan Pause { get; init; }

    /// <summary>Null unless the next point waits for a partition.</summary>
    public PointObstacle? Obstacle { get; init; }

    /// <summary>For how long the next point has been due.</summary>
    public TimeSpan Overdue { get; init; }

    /// <summary>The age of the newest point; without one, the same as <see cref="Overdue"/>.</summary>
    public TimeSpan Age { get; init; }
}

internal sealed record PointObstacle(string Partition, string Cause)
{
    public override string ToString() => $"{Partition}: {Cause}";
}
