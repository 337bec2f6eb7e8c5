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

    /// <summary>The partitions that the newest point leaves out, because they held it back for too long; null if there are none.</summary>
    public IReadOnlyList<PointObstacle>? LeftOut { get; init; }

    /// <summary>For how long the next point has been due.</summary>
    public TimeSpan Overdue { get; init; }

    /// <summary>The age of the newest point; without one, the same as <see cref="Overdue"/>.</summary>
    public TimeSpan Age { get; init; }

    /// <summary>For the status and for a verification; null if the point leaves nothing out.</summary>
    public string? DescribeLeftOut()
    {
        if (LeftOut is not [var first, ..]) return null;
        string others = LeftOut.Count > 1 ? $" and {LeftOut.Count - 1} more" : "";
        return $"the restore point leaves out {first.Partition}{others}, after chronik.remote.max-point-delay: {first.Cause}. A restore "
            + "may bring its transactions back in part.";
    }
}

internal sealed record PointObstacle(string Partition, string Cause)
{
    public override string ToString() => $"{Partition}: {Cause}";
}
