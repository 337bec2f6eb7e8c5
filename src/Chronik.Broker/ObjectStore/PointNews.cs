using Chronik.ObjectStore;

namespace Chronik.Broker.ObjectStore;

/// <summary>The controller's report on restore points, for all nodes.</summary>
/// <param name="Id">Of the newest point in the store.</param>
/// <param name="Time">Of that point; null without one.</param>
internal sealed record PointNews(PointId Id, DateTimeOffset? Time)
{
    public static readonly PointNews None = new(default, null);

    /// <summary>For how long that point has held commits, at most.</summary>
    public TimeSpan Pause { get; init; }

    /// <summary>Null unless the next point waits for a partition.</summary>
    public PointObstacle? Obstacle { get; init; }

    /// <summary>For how long the next point has been due.</summary>
    public TimeSpan Overdue { get; init; }

    /// <summary>Of the newest point; without one, the same as <see cref="Overdue"/>.</summary>
    public TimeSpan Age { get; init; }
}

internal sealed record PointObstacle(string Partition, string Cause)
{
    public override string ToString() => $"{Partition}: {Cause}";
}
