using Chronik.Gateway;
using Chronik.Server.Configuration;
using Chronik.Server.Logging;
using Chronik.Server.Resources;
using Microsoft.AspNetCore.Connections;

namespace Chronik.Server.Hosting;

/// <summary>
/// Lets Kafka clients wait that connect while the node is starting. Most starts are shorter than the timeouts of clients. A node that needs
/// other nodes may take for ever, so waiting connections are closed after a while, and the client asks another node.
/// </summary>
internal sealed class WaitingClients(ChronikOptions options, OpenFiles files, ILogger log)
{
    private static readonly TimeSpan MaxWait = TimeSpan.FromSeconds(5);

    private readonly TaskCompletionSource<KafkaConnectionHandler> _handler = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private int _waiting;
    private bool _hasWarned; // The warning about too many waiting clients is logged only once.

    /// <summary>The node is ready: serves the waiting clients, and all later ones at once.</summary>
    public void Admit(KafkaConnectionHandler handler) => _handler.SetResult(handler);

    /// <summary>The node is stopping: closes the waiting connections.</summary>
    public void Dismiss() => _handler.TrySetCanceled();

    /// <summary>Serves a connection until it ends.</summary>
    public async Task ServeAsync(ConnectionContext connection)
    {
        if (await HandlerAsync(connection).ConfigureAwait(false) is { } handler)
            await handler.OnConnectedAsync(connection).ConfigureAwait(false);
    }

    /// <summary>Waits until the node is ready. Returns null if that takes too long, or if too many clients wait.</summary>
    private async Task<KafkaConnectionHandler?> HandlerAsync(ConnectionContext connection)
    {
        if (_handler.Task.IsCompletedSuccessfully) return await _handler.Task.ConfigureAwait(false);
        try
        {
            int most = Math.Min(files.ForClients, options.Gateway.Limits.MaxConnections);
            if (Interlocked.Increment(ref _waiting) <= most)
                return await _handler.Task.WaitAsync(MaxWait, connection.ConnectionClosed).ConfigureAwait(false);
            if (!Interlocked.Exchange(ref _hasWarned, true))
            {
                log.LogLine(
                    LogLevel.Warning,
                    $"closing {connection.RemoteEndPoint}: {most} connections wait for this node to start, all that ulimit -n = "
                    + $"{files.Limit} and chronik.gateway.max-connections = {options.Gateway.Limits.MaxConnections} allow; logged once");
            }

            return null;
        }
        catch (Exception e) when (e is OperationCanceledException or TimeoutException)
        {
            return null;
        }
        finally
        {
            Interlocked.Decrement(ref _waiting);
        }
    }
}
