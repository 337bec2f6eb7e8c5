using Chronik.Model;

namespace Chronik.Broker.Controller;

/// <summary>
/// Detects that the cluster has had no controller for longer than an election takes, and that it has one again. One thread calls
/// <see cref="UpdateProblem"/>; any thread may read <see cref="Problem"/>.
/// </summary>
/// <param name="time">The clock.</param>
/// <param name="timeout">How long an election may take.</param>
internal sealed class ControllerMonitor(TimeProvider time, TimeSpan timeout)
{
    private long? _missingSince;
    private volatile string? _problem;

    /// <summary>The reason why nothing can be created or changed, for people; null while there is a controller.</summary>
    public string? Problem => _problem;

    /// <summary>Returns true when <see cref="Problem"/> has changed between null and a text.</summary>
    /// <param name="hasController">True when this node knows a controller.</param>
    /// <param name="voters">The nodes that elect the controller.</param>
    /// <param name="isReachable">True for nodes that this one is in contact with.</param>
    public bool UpdateProblem(bool hasController, IReadOnlyList<NodeId> voters, Func<NodeId, bool> isReachable)
    {
        bool hadProblem = _problem is not null;
        if (hasController)
        {
            _missingSince = null;
            _problem = null;
            return hadProblem;
        }

        _missingSince ??= time.GetTimestamp();
        if (time.GetElapsedTime(_missingSince.Value) < timeout) return false;
        NodeId[] missing = [.. voters.Where(voter => !isReachable(voter))];
        string reason = missing.Length == 0
            ? ""
            : $" It is elected by a majority of the nodes {string.Join(", ", voters)}; "
              + $"this node cannot reach {string.Join(", ", missing)}.";
        _problem = $"No controller is known: nothing can be created or changed.{reason}";
        return !hadProblem;
    }
}
