using Chronik.Broker.ObjectStore;

namespace Chronik.Broker.Backup;

/// <summary>How far an attempt has come, in this order.</summary>
internal enum PointStage
{
    Positions,
    Hold,
    Ends,
    Release,
    Stored,
}

/// <summary>The partitions that stand in the way of one attempt to make a restore point. Only its job's thread calls it.</summary>
/// <param name="overdue">The partitions that have held points back for too long. The attempt goes on without them.</param>
internal sealed class AttemptObstacles(IReadOnlySet<string> overdue, Dictionary<string, long> stalledAt)
{
    public IReadOnlySet<string> Overdue => overdue;

    /// <summary>For partitions that a point has stopped waiting for: where their copy ended then. Later attempts take it over.</summary>
    public Dictionary<string, long> StalledAt => stalledAt;

    /// <summary>The last stage that was tried.</summary>
    public PointStage Reached { get; private set; }

    /// <summary>All partitions that stood in the way, each with the stage at which it did.</summary>
    public Dictionary<string, PointStage> Found { get; } = [];

    /// <summary>The partitions that the point leaves out, each with the cause.</summary>
    public SortedDictionary<string, string> LeftOut { get; } = new(StringComparer.Ordinal);

    /// <summary>Why the attempt has failed; null if it has not.</summary>
    public PointObstacle? Failure { get; private set; }

    /// <summary>Takes the obstacles of a stage. False if the attempt has failed, now or before.</summary>
    public bool TryPass(PointStage stage, IEnumerable<PointObstacle> obstacles)
    {
        if (Failure is not null) return false;
        Reached = stage;
        foreach (PointObstacle obstacle in obstacles.Where(obstacle => !LeftOut.ContainsKey(obstacle.Partition)))
        {
            Found.TryAdd(obstacle.Partition, stage);
            if (overdue.Contains(obstacle.Partition)) LeaveOut(obstacle);
            else Fail(obstacle);
        }

        return Failure is null;
    }

    public void LeaveOut(PointObstacle obstacle) => LeftOut.TryAdd(obstacle.Partition, obstacle.Cause);

    /// <summary>For a cause that no point can do without.</summary>
    public void Fail(PointObstacle obstacle) => Failure ??= obstacle;
}
