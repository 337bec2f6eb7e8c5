namespace Chronik.Journal;

/// <summary>The steps of an import, in their order.</summary>
public enum ImportStep
{
    /// <summary>Reads the records of earlier runs.</summary>
    ReadingTarget,

    /// <summary>Reads the source's events, and writes the new ones.</summary>
    CopyingEvents,

    /// <summary>Copies and compares the snapshots, the deletion and the highest sequence number of each actor.</summary>
    CopyingActors,

    /// <summary>Reads the target's records, and compares them with the source's events.</summary>
    Comparing,
}

/// <summary>How far an import is.</summary>
/// <param name="Step">The current step.</param>
/// <param name="Done">The events, records or actors that this step has handled.</param>
/// <param name="Total">Their whole number; null for the source's events, which no query counts.</param>
public readonly record struct ImportProgress(ImportStep Step, long Done, long? Total);
