namespace Chronik.Client;

/// <summary>Runs a handler for the records of a queue or of a broadcast.</summary>
internal interface IWorker
{
    /// <summary>Null while the records are read, and get handled. Thread-safe.</summary>
    QueueProblem? FindProblem();

    /// <summary>Ends when it is stopped, or throws an error that no retry cures.</summary>
    /// <param name="stop">Lets no more jobs begin.</param>
    /// <param name="abort">Cancels the running jobs.</param>
    Task RunAsync(CancellationToken stop, CancellationToken abort);
}
