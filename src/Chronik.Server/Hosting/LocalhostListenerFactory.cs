using System.Net;
using System.Net.Sockets;
using Microsoft.AspNetCore.Connections;

namespace Chronik.Server.Hosting;

/// <summary>
/// Lets each port that answers at 127.0.0.1 also answer at ::1. On many machines localhost means both, and some clients try only ::1.
/// </summary>
/// <remarks>
/// These clients count as clients of 127.0.0.1. So ACLs, limits and the address in the metadata do not depend on how a name was resolved.
/// </remarks>
/// <param name="configured">The addresses of all listeners. One that asks for ::1 itself gets it.</param>
internal sealed class LocalhostListenerFactory(IConnectionListenerFactory inner, IPEndPoint[] configured, Action<string> warn)
    : IConnectionListenerFactory
{
    public async ValueTask<IConnectionListener> BindAsync(EndPoint endpoint, CancellationToken cancellationToken = default)
    {
        IConnectionListener first = await inner.BindAsync(endpoint, cancellationToken).ConfigureAwait(false);
        if (first.EndPoint is not IPEndPoint bound || !NeedsSecond(bound)) return first;
        IPEndPoint second = new(IPAddress.IPv6Loopback, bound.Port);
        try
        {
            return new Pair(first, await inner.BindAsync(second, cancellationToken).ConfigureAwait(false));
        }
        catch (AddressInUseException)
        {
            warn($"another program listens at {second}, and clients of localhost may reach it. Give them 127.0.0.1:{bound.Port}");
            return first;
        }
        catch (SocketException)
        {
            return first; // The machine has no IPv6.
        }
    }

    private bool NeedsSecond(IPEndPoint bound)
    {
        bool answersAtLoopback = bound.Address.Equals(IPAddress.Loopback) || bound.Address.Equals(IPAddress.Any);
        return answersAtLoopback && !configured.Any(other => other.Port == bound.Port && CoversV6Loopback(other.Address));

        static bool CoversV6Loopback(IPAddress address) => address.Equals(IPAddress.IPv6Loopback) || address.Equals(IPAddress.IPv6Any);
    }

    /// <summary>Accepts from both listeners. It needs no lock, because Kestrel accepts one connection at a time.</summary>
    private sealed class Pair(IConnectionListener v4, IConnectionListener v6) : IConnectionListener
    {
        private Task<ConnectionContext?>? _nextV4;
        private Task<ConnectionContext?>? _nextV6;

        public EndPoint EndPoint => v4.EndPoint;

        public async ValueTask<ConnectionContext?> AcceptAsync(CancellationToken cancellationToken = default)
        {
            _nextV4 ??= v4.AcceptAsync(cancellationToken).AsTask();
            _nextV6 ??= AcceptV6Async(cancellationToken);
            Task<ConnectionContext?> done = await Task.WhenAny(_nextV6, _nextV4).ConfigureAwait(false);

            // After the end of one listener, the other may still hold a connection.
            if (await done.ConfigureAwait(false) is null) done = done == _nextV4 ? _nextV6 : _nextV4;
            if (done == _nextV4) _nextV4 = null;
            else _nextV6 = null;
            return await done.ConfigureAwait(false);
        }

        public async ValueTask UnbindAsync(CancellationToken cancellationToken = default)
        {
            await v4.UnbindAsync(cancellationToken).ConfigureAwait(false);
            await v6.UnbindAsync(cancellationToken).ConfigureAwait(false);
        }

        public async ValueTask DisposeAsync()
        {
            await v4.DisposeAsync().ConfigureAwait(false);
            await v6.DisposeAsync().ConfigureAwait(false);
        }

        private static EndPoint? AsV4(EndPoint? end) =>
            end is IPEndPoint ip && IPAddress.IsLoopback(ip.Address) ? new IPEndPoint(IPAddress.Loopback, ip.Port) : end;

        private async Task<ConnectionContext?> AcceptV6Async(CancellationToken cancellationToken)
        {
            if (await v6.AcceptAsync(cancellationToken).ConfigureAwait(false) is not { } connection) return null;
            connection.LocalEndPoint = AsV4(connection.LocalEndPoint);
            connection.RemoteEndPoint = AsV4(connection.RemoteEndPoint);
            return connection;
        }
    }
}
