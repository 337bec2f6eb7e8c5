namespace Chronik.Client;

/// <summary>The broadcasts of a client. <see cref="ChronikClientBuilder.AddBroadcast"/> adds this service. Thread-safe.</summary>
public interface IBroadcasts
{
    /// <summary>
    /// Waits until the broadcasts of a topic have handled all records that were committed before this call. It also waits for open
    /// transactions, an absent cluster and a failing handler, so pass a token for a time limit. A broadcast's handler must not await this.
    /// </summary>
    /// <param name="topic">The topic.</param>
    /// <param name="cancellationToken">Ends the wait.</param>
    /// <exception cref="InvalidOperationException">The client has no broadcast of this topic.</exception>
    /// <exception cref="ChronikException">A broadcast has failed, was stopped, or lacks a record that it cannot read.</exception>
    Task CatchUpAsync(string topic, CancellationToken cancellationToken = default);
}
