namespace Chronik.Client;

/// <summary>Does the jobs of a queue. A job can come again, for example after a crash.</summary>
/// <typeparam name="T">The type of the values.</typeparam>
public interface IJobHandler<T>
{
    /// <summary>
    /// The job is done when this returns, unless its token was cancelled. After an exception it is tried again, but a
    /// <see cref="Hosting.RejectRecordException"/> makes it a dead letter at once.
    /// </summary>
    /// <param name="job">The job.</param>
    /// <param name="cancellationToken">Cancelled after MaxLockTime, if the job's lock is lost, and when the host must stop.</param>
    Task HandleAsync(Job<T> job, CancellationToken cancellationToken);
}
