using System.Net;
using Microsoft.AspNetCore.Connections;

namespace Chronik.Server.Resources;

/// <summary>
/// Closes new connections at once when the process has no files left for them. Each port also has its own limit and logs a reason, but that
/// comes too late in a burst: hundreds of connections are open by then, and the .NET runtime ends a process that cannot open a file.
/// </summary>
/// <param name="inner">Creates the real listeners.</param>
/// <param name="limit">The current limit of connections to all ports together.</param>
internal sealed class BoundedListenerFactory(IConnectionListenerFactory inner, Func<int> limit) : IConnectionListenerFactory
{
    private int _open;

    public async ValueTask<IConnectionListener> BindAsync(EndPoint endpoint, CancellationToken cancellationToken = default) =>
        new Listener(this, await inner.BindAsync(endpoint, cancellationToken).ConfigureAwait(false));

    private async ValueTask<ConnectionContext?> AcceptAsync(IConnectionListener listener, CancellationToken cancellationToken)
    {
        while (await listener.AcceptAsync(cancellationToken).ConfigureAwait(false) is { } connection)
        {
            if (Interlocked.Increment(ref _open) <= limit())
            {
                connection.ConnectionClosed.UnsafeRegister(_ => Interlocked.Decrement(ref _open), null);
                return connection;
            }

            Interlocked.Decrement(ref _open);
            connection.Abort();
            await connection.DisposeAsync().ConfigureAwait(false);
        }

        return null;
    }

    private sealed class Listener(BoundedListenerFactory factory, IConnectionListener inner) : IConnectionListener
    {
        public EndPoint EndPoint => inner.EndPoint;

        public ValueTask<ConnectionContext?> AcceptAsync(CancellationToken cancellationToken = default) =>
            factory.AcceptAsync(inner, cancellationToken);

        public ValueTask UnbindAsync(CancellationToken cancellationToken = default) => inner.UnbindAsync(cancellationToken);

        public ValueTask DisposeAsync() => inner.DisposeAsync();
    }
}
