namespace Chronik.Journal;

/// <summary>The state of one persistence id during an import.</summary>
/// <remarks>Once this run has read an event, First ≤ Last ≤ Highest. Earlier is never above Highest.</remarks>
internal sealed class ImportedActor(string id)
{
    public string Id => id;

    /// <summary>The highest sequence number in the target, with the records that wait in an <see cref="ImportWriter"/>.</summary>
    public long Highest { get; set; }

    /// <summary>The last event that earlier runs have copied.</summary>
    public (long SequenceNr, long Ticks) Earlier { get; set; }

    /// <summary>The first event that this run has read from the source; null if there was none.</summary>
    public long? First { get; set; }

    /// <summary>The last event that this run has read from the source; 0 if there was none.</summary>
    public long Last { get; set; }

    public long SourceDigest { get; set; }

    public long TargetDigest { get; set; }

    public int Snapshots { get; set; }

    public bool IsBehind { get; set; }

    public ChronikJournalException Diverged(string difference) =>
        new($"The target is not a copy of the source: {id} {difference}. Import into a journal with a new name.");
}
