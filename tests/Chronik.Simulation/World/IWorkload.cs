namespace Chronik.Simulation.World;

/// <summary>The clients of one feature, with the checks of its promises.</summary>
internal interface IWorkload
{
    void Begin();

    /// <summary>The clients make no more mistakes, and begin no new work.</summary>
    void Stop();

    /// <summary>A standby has taken over.</summary>
    /// <param name="hasLostRecords">False if the standby had every committed entry.</param>
    void TakenOver(bool hasLostRecords)
    {
    }

    /// <summary>The clients make no more mistakes, but go on with new work. Null if they have no measure of progress.</summary>
    ProgressGoal? WatchProgress() => null;

    /// <summary>Called without faults: all work must get done, and all promises must hold.</summary>
    void Check();
}

/// <param name="Work">For the message of a failure.</param>
/// <param name="Needs">The work must get done while all of these groups can take writes.</param>
internal sealed record ProgressGoal(string Work, IReadOnlyList<Group> Needs, Func<bool> IsReached);
