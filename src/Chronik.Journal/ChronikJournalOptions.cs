using Akka.Persistence.Hosting;

namespace Chronik.Journal;

/// <summary>The options of <see cref="ChronikJournalExtensions.WithChronikJournal"/>.</summary>
public sealed class ChronikJournalOptions
{
    /// <summary>How long a write or a read is retried, for example during an election. Then it fails. From 1 second to 1 hour.</summary>
    public TimeSpan Timeout { get; set; } = TimeSpan.FromSeconds(20);

    /// <summary>The number of replicas of new topics. Null for one on each running broker, at most 3.</summary>
    public short? ReplicationFactor { get; set; }

    /// <summary>Adds event adapters, for example one that tags events.</summary>
    public Action<AkkaPersistenceJournalBuilder>? Adapters { get; set; }
}
