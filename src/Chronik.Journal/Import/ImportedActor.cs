namespace Chronik.Journal;

/// <summary>The state of one persistence id during an import.</summary>
/// <remarks>Once this run has read an event, FirstRead ≤ LastRead ≤ HighestInTarget.</remarks>
internal sealed class ImportedActor(string id)
{
    public string Id => id;

    /// <summary>The highest sequence number in the target, with the records that wait in an <see cref="ImportWriter"/>.</summary>
    public long HighestInTarget { get; set; }

    /// <summary>The last event that earlier runs have copied.</summary>
    public (long SequenceNr, long Ticks) LastOfEarlierRuns { get; set; }

    /// <summary>The first event that this run has read from the source; null if there was none.</summary>
    public long? FirstRead { get; set; }

    /// <summary>The last event that this run has read from the source; 0 if there was none.</summary>
    public long LastRead { get; set; }

    /// <summary>The sum of the hashes of the source's events. The import compares it with the same sum for the target.</summary>
    public long SourceDigest { get; set; }

    public long TargetDigest { get; set; }

    public int Snapshots { get; set; }

    /// <summary>True if the actor has written or deleted events in the source during this run, so that another run is needed.</summary>
    public bool IsBehind { get; set; }

    public ChronikJournalException DivergenceError(string difference) =>
        new($"The target is not a copy of the source: {id} {difference}. Import into a journal with a new name.");
}
