using System.Collections.ObjectModel;

namespace Chronik.Client;

/// <summary>The settings of a <see cref="QueueMember"/>.</summary>
/// <param name="MaxJobs">How many jobs may run at once.</param>
/// <param name="MaxLockTime">How long the lock of a running job is renewed.</param>
internal sealed record ShareOptions(string Topic, string Group, int MaxJobs, TimeSpan MaxLockTime)
{
    public static readonly TimeSpan DefaultMaxLockTime = TimeSpan.FromMinutes(5);

    /// <summary>How many records the member acquires in all; null for no limit.</summary>
    public long? MaxTotal { get; init; }

    /// <summary>True if the application's code runs the jobs, and so may fail them, or crash the process.</summary>
    public bool HasHandler { get; init; }

    /// <summary>The name of the handler's type if the records may have its siblings; otherwise null.</summary>
    public string? DerivedType { get; init; }

    public bool ConfiguresGroup { get; init; } = true;

    /// <summary>The application's settings for the group, which replace the defaults.</summary>
    public IReadOnlyDictionary<string, string> GroupSettings { get; init; } = ReadOnlyDictionary<string, string>.Empty;

    /// <summary>Null unless the application relies on each key's order. The member then joins only a group that keeps it.</summary>
    public GroupOrder? Order { get; init; }

    /// <summary>Creates the topic if it is missing at the start; null to wait for someone else to do that.</summary>
    public Func<KafkaCluster, Task>? CreateTopic { get; init; }

    /// <summary>Creates the topic again after it was deleted; null to wait for someone else to do that.</summary>
    public Func<CancellationToken, Task>? RecreateTopic { get; init; }

    /// <summary>True if the application may hold its answers back until it has more jobs, as an actor can.</summary>
    public bool MayCollectJobs { get; init; }

    /// <summary>The beginning of the member's id; null for the machine and the process.</summary>
    public string? WorkerName { get; init; }

    /// <summary>For the commands in an error; null if it is unknown.</summary>
    public string? User { get; init; }
}
