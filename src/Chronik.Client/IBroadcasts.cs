namespace Chronik.Client;

/// <summary>The broadcasts of a client. <see cref="ChronikClientBuilder.AddBroadcast"/> adds this service. Thread-safe.</summary>
public interface IBroadcasts
{
    /// <summary>
    /// Waits until the broadcasts of a topic have handled all records that were committed before this call. It also waits while the
    /// cluster is away or a handler fails, so pass a token for a time limit. A handler of a broadcast must not await this.
    /// </summary>
    /// <param name="topic">The topic.</param>
    /// <param name="cancellationToken">Ends the wait.</param>
    /// <exception cref="InvalidOperationException">The client has no broadcast of this topic.</exception>
    /// <exception cref="ChronikException">A broadcast has failed, or was stopped.</exception>
    Task CatchUpAsync(string topic, CancellationToken cancellationToken = default);
}
