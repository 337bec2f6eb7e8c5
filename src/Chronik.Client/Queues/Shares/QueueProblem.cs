namespace Chronik.Client;

/// <summary>Why a queue is not Healthy.</summary>
/// <param name="IsStopped">True if the worker can begin no job. False if it begins jobs, but too few of them succeed.</param>
internal sealed record QueueProblem(string Cause, bool IsStopped)
{
    /// <summary>The problem as a health check shows it.</summary>
    public QueueProblem In(ShareOptions queue) => this with { Cause = $"{queue.Topic} is held up in the group {queue.Group}: {Cause}" };
}
