namespace Chronik.Client;

/// <summary>Does the jobs of a queue or of a broadcast. A job can come again, for example after a crash.</summary>
/// <typeparam name="T">The type of the values.</typeparam>
public interface IJobHandler<T>
{
    /// <summary>
    /// The job is done when this returns, unless its token was cancelled. After an exception it is tried again, but a
    /// <see cref="Hosting.RejectRecordException"/> makes it a dead letter at once. A broadcast then skips it.
    /// </summary>
    /// <param name="job">The job.</param>
    /// <param name="cancellationToken">Cancelled when the host must stop. In a queue, also after MaxLockTime or a lost lock.</param>
    Task HandleAsync(Job<T> job, CancellationToken cancellationToken);
}
