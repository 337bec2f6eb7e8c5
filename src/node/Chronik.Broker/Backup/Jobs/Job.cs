namespace Chronik.Broker.Backup;

/// <summary>
/// Work that waits for the object store or for a replica, so it runs on a thread of its own. It changes nothing that the scheduler owns,
/// but returns a result.
/// </summary>
internal sealed record Job(Func<CancellationToken, JobResult> Run)
{
    /// <summary>The memory that the job needs for objects.</summary>
    public long Bytes { get; init; }

    /// <summary>True for housekeeping. Thousands of such jobs must not hold up the uploads.</summary>
    public bool IsChore { get; init; }

    /// <summary>Called on the scheduler's thread before the job runs. For what must be remembered even if the job fails.</summary>
    public Action? Starting { get; init; }
}

/// <param name="HasAdvanced">False if the work could not advance. Its lane then waits for the scheduler's next scan.</param>
/// <param name="Apply">Called on the scheduler's thread.</param>
internal readonly record struct JobResult(bool HasAdvanced, Action? Apply = null)
{
    public static JobResult Waits => new(HasAdvanced: false);

    public static JobResult Done(Action? apply = null) => new(HasAdvanced: true, apply);
}

/// <summary>The threads of a scheduler. The simulator has its own.</summary>
internal interface IJobThreads
{
    /// <summary>Runs work on another thread. The work does not throw, and its token is cancelled when the node stops.</summary>
    void Start(Action<CancellationToken> work);

    /// <summary>Ends the scheduler's pause. Thread-safe.</summary>
    void Wake();
}
