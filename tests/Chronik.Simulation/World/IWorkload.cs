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

    /// <summary>Begins to watch for new work that gets done. Null if the clients have no such measure.</summary>
    /// <param name="goesOn">True for a group that must make progress. Work that needs another group is not watched.</param>
    (string Work, Func<bool> IsDone)? WatchProgress(Func<Group, bool> goesOn) => null;

    /// <summary>Called without faults: all work must get done, and all promises must hold.</summary>
    void Check();
}
