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

    /// <summary>Called without faults: all work must get done, and all promises must hold.</summary>
    void Check();
}
