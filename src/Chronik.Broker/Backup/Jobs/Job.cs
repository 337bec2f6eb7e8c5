namespace Chronik.Broker.Backup;

/// <summary>Work that waits for the object store or for a replica, so it runs on a thread of its own.</summary>
/// <param name="Run">Returns false if the work could not advance. Its lane then waits for the scheduler's next scan.</param>
internal sealed record Job(Func<CancellationToken, bool> Run)
{
    /// <summary>The memory that the job needs for objects.</summary>
    public long Bytes { get; init; }

    /// <summary>True for housekeeping. Thousands of such jobs must not hold up the uploads.</summary>
    public bool IsChore { get; init; }

    /// <summary>Called on the scheduler's thread after <see cref="Run"/> has returned true.</summary>
    public Action? Succeeded { get; init; }
}

/// <summary>The threads of a scheduler. The simulator has its own.</summary>
internal interface IJobThreads
{
    /// <summary>Runs work on another thread. The work does not throw, and its token is cancelled when the node stops.</summary>
    void Start(Action<CancellationToken> work);

    /// <summary>Ends the scheduler's pause. Thread-safe.</summary>
    void Wake();
}
