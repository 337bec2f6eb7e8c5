using Microsoft.AspNetCore.Connections;

namespace Chronik.Http;

/// <summary>Limits the connections to an HTTP port, so that clients and partitions can still open files.</summary>
/// <param name="setting">The port's key and its value, for the warning.</param>
/// <param name="openFileLimit">How many files the process may open, for the warning.</param>
internal sealed class HttpConnectionLimit(int maxConnections, string setting, int openFileLimit, Action<string> warn)
{
    private int _open;
    private bool _isFull; // True from the warning until there is room again.

    public ConnectionDelegate Limit(ConnectionDelegate next) => async connection =>
    {
        try
        {
            if (Interlocked.Increment(ref _open) <= maxConnections)
            {
                Volatile.Write(ref _isFull, false);
                await next(connection).ConfigureAwait(false);
                return;
            }

            connection.Abort();
            if (Interlocked.Exchange(ref _isFull, true)) return;
            warn(
                $"closing {connection.RemoteEndPoint}: {maxConnections} connections are open to {setting}, "
                + $"all that ulimit -n = {openFileLimit} allows; logged once until there are fewer");
        }
        finally
        {
            Interlocked.Decrement(ref _open);
        }
    };
}
