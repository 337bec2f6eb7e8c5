namespace Chronik.Client;

/// <summary>The settings of a <see cref="ShareConsumer"/>.</summary>
/// <param name="MaxJobs">How many jobs may run at once.</param>
/// <param name="MaxLockTime">How long the lock of a running job is renewed.</param>
internal sealed record ShareOptions(string Topic, string Group, int MaxJobs, TimeSpan MaxLockTime)
{
    public static readonly TimeSpan DefaultMaxLockTime = TimeSpan.FromMinutes(5);

    /// <summary>
    /// How many records the member acquires in all; null for no limit. A record that is acquired but not processed would use up one of its
    /// delivery attempts.
    /// </summary>
    public long? MaxTotal { get; init; }

    /// <summary>Whether the member gives its group read_committed, if the group has not chosen a level, and the user may.</summary>
    public bool AddsIsolation { get; init; }

    /// <summary>Null unless the application relies on each key's order. The member then joins only a group that keeps it.</summary>
    public GroupOrder? Order { get; init; }

    /// <summary>Creates the topic again after it was deleted; null to wait for someone else to do that.</summary>
    public Func<CancellationToken, Task>? RecreateTopic { get; init; }

    /// <summary>True if the application may hold its answers back until it has more jobs, as an actor can.</summary>
    public bool MayCollectJobs { get; init; }

    /// <summary>The beginning of the member's id; null for the machine and the process.</summary>
    public string? WorkerName { get; init; }
}
