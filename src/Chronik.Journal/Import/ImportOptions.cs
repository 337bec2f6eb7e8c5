using Akka.Persistence.Query;

namespace Chronik.Journal;

/// <summary>The source and the target of an import. All plugins belong to the actor system that runs it.</summary>
public sealed record ImportOptions
{
    /// <summary>The plugin id of the source's journal, such as akka.persistence.journal.sql.</summary>
    public required string Journal { get; init; }

    /// <summary>The plugin id of the source's snapshot store; null to copy no snapshots.</summary>
    public required string? SnapshotStore { get; init; }

    /// <summary>
    /// The source's read journal; null if it has none. CurrentPersistenceIds gives the actors, and CurrentAllEvents the order, the tags and
    /// the offsets. Without CurrentAllEvents, the import copies one actor after the other.
    /// </summary>
    public required IReadJournal? Queries { get; init; }

    /// <summary>
    /// The persistence ids that the queries may omit. Akka.Persistence.Sql omits each actor that has deleted all its events, and the import
    /// has no other way to find it. The list may include any other ids.
    /// </summary>
    public required IEnumerable<string> UnlistedIds { get; init; }

    /// <summary>Adds tags to a stored event. Set it if the source's CurrentAllEvents delivers no tags.</summary>
    public Func<object, IEnumerable<string>>? TagsOf { get; init; }

    /// <summary>The <see cref="ChronikJournalOptions.Identifier"/> of the journal that receives the events.</summary>
    public string Target { get; init; } = ChronikImport.DefaultTarget;

    /// <summary>How long the import waits for one answer of a plugin.</summary>
    public TimeSpan Timeout { get; init; } = TimeSpan.FromMinutes(5);
}
