using Akka.Persistence.Hosting;

namespace Chronik.Journal;

/// <summary>The options of <see cref="ChronikJournalExtensions.WithChronikJournal"/>.</summary>
public sealed class ChronikJournalOptions
{
    /// <summary>How long a write or a read is retried, for example during an election. Then it fails. From 1 second to 1 hour.</summary>
    public TimeSpan Timeout { get; set; } = JournalSettings.DefaultTimeout;

    /// <summary>The number of replicas of new topics. Null for the brokers' default, which grows with the cluster.</summary>
    public short? ReplicationFactor { get; set; }

    /// <summary>Adds event adapters, for example one that tags events.</summary>
    public Action<AkkaPersistenceJournalBuilder>? Adapters { get; set; }

    /// <summary>
    /// The last part of the plugins' ids, such as akka.persistence.journal.chronik-journal, and the name of the health check. Each journal
    /// of an actor system needs its own. Letters, digits, - and _.
    /// </summary>
    public string Identifier { get; set; } = "chronik-journal";

    /// <summary>Whether actors that name no plugin use this journal and its snapshot store.</summary>
    public bool IsDefault { get; set; } = true;

    /// <summary>
    /// Erases deleted events and snapshots, also those that were deleted earlier: the brokers get this time to remove them from all disks
    /// and the backup. At least 1 second. Null lets Kafka consumers read deleted events.
    /// </summary>
    public TimeSpan? EraseWithin { get; set; }

    /// <summary>Kafka offsets of unreadable records in NAME-events. Recoveries and queries treat them as rejected events.</summary>
    public IReadOnlyCollection<long> SkippedOffsets { get; set; } = [];
}
