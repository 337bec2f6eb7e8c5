using Chronik.Broker.ObjectStore;
using Chronik.ObjectStore;

namespace Chronik.Broker.Partitions;

/// <summary>The object store of a node.</summary>
/// <param name="Store">The caller closes the store after the node has stopped.</param>
internal sealed record ObjectStoreOptions(IObjectStore Store)
{
    internal const int UsualRequests = 32;

    /// <summary>The longest time that committed records wait to be uploaded while they do not yet fill an object.</summary>
    public TimeSpan UploadInterval { get; init; } = TimeSpan.FromMinutes(10);

    /// <summary>Memory for records that clients read from the store.</summary>
    public long CacheBytes { get; init; } = 128L << 20;

    /// <summary>How long the store keeps objects that are no longer needed, so that a mistake does not destroy the backup.</summary>
    public TimeSpan KeepDeleted { get; init; } = TimeSpan.FromDays(1);

    /// <summary>How long a stop and a topic's deletion wait for the last records to be copied.</summary>
    internal TimeSpan FlushTimeout { get; init; } = TimeSpan.FromSeconds(10);

    /// <summary>For how long one partition may hold the next restore point back.</summary>
    internal TimeSpan MaxPointDelay { get; init; } = TimeSpan.FromMinutes(30);

    /// <inheritdoc cref="TransferLimits.Transfers"/>
    internal int Transfers { get; init; } = new TransferLimits().Transfers;

    /// <inheritdoc cref="TransferLimits.MemoryBytes"/>
    internal long TransferBytes { get; init; } = new TransferLimits().MemoryBytes;

    internal TransferLimits Limits => new()
    {
        Transfers = Transfers,
        MemoryBytes = TransferBytes,
        FirstBackoff = CheckInterval,
        PauseAfterFailure = PauseAfterFailure,
    };

    /// <summary>How long a verification waits for uploads that do not advance.</summary>
    internal TimeSpan UploadPatience { get; init; } = TimeSpan.FromSeconds(20);

    /// <summary>For how long an operator's command repeats a request that a busy store refuses.</summary>
    internal TimeSpan BusyPatience { get; init; } = PatientStore.UsualPatience;

    /// <summary>How long a stop and a verification wait for a restore point that does not advance.</summary>
    internal TimeSpan PointPatience { get; init; } = TimeSpan.FromSeconds(4);

    /// <summary>How often the controller shows in the store that its cluster runs.</summary>
    internal TimeSpan HeartbeatInterval { get; init; } = TimeSpan.FromSeconds(10);

    /// <summary>The time limit for reading one object for clients.</summary>
    internal TimeSpan ReadDeadline { get; init; } = TimeSpan.FromSeconds(30);

    /// <summary>The size at which gathered records are uploaded without waiting for <see cref="UploadInterval"/>.</summary>
    internal int RangeBytes { get; init; } = 16 << 20;

    /// <summary>How many small objects are joined at least, unless they fill an object.</summary>
    internal int JoinedParts { get; init; } = 32;

    /// <summary>The largest size of a joined object; null for <see cref="RangeBytes"/>.</summary>
    internal int? JoinedBytes { get; init; }

    /// <summary>How many requests a job for one partition may have under way.</summary>
    internal int RequestsOfJob { get; init; } = UsualRequests;

    internal TimeSpan PauseAfterFailure { get; init; } = TimeSpan.FromSeconds(30);

    /// <summary>Objects of a deleted topic are kept this long, because leaders may still be writing to it.</summary>
    internal TimeSpan CleaningDelay { get; init; } = TimeSpan.FromMinutes(1);

    /// <summary>The longest time that a request can be under way. A deleted object's name is not used again within it.</summary>
    internal TimeSpan LateRequests { get; init; } = TimeSpan.FromMinutes(1);

    /// <summary>How often leaders compare the store with their logs, and copy missing objects again.</summary>
    internal TimeSpan ComparisonInterval { get; init; } = TimeSpan.FromHours(1);

    internal TimeSpan CheckInterval { get; init; } = TimeSpan.FromSeconds(1);

    internal BackupFault PlantedFault { get; init; }
}
