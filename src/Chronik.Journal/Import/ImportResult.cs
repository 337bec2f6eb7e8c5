namespace Chronik.Journal;

/// <summary>The totals of an import. All these events and snapshots are equal on both sides.</summary>
public sealed record ImportResult
{
    /// <summary>True if no actor is <see cref="Behind"/>. Nothing is then missing, if the source's application had stopped.</summary>
    public bool IsComplete => Behind.Count == 0;

    /// <summary>The number of persistence ids.</summary>
    public int Actors { get; internal init; }

    /// <summary>The source's events, without deleted ones.</summary>
    public long Events { get; internal init; }

    /// <summary>The events that this run has written.</summary>
    public long NewEvents { get; internal init; }

    /// <summary>The events with at least one tag.</summary>
    public long TaggedEvents { get; internal init; }

    /// <summary>The snapshots, also those of earlier runs.</summary>
    public long Snapshots { get; internal init; }

    /// <summary>The actors that have written or deleted events in the source during the import. Another run catches up.</summary>
    public IReadOnlyList<string> Behind { get; internal init; } = [];
}
