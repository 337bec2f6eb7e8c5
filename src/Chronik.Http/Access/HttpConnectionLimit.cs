using Chronik.Server.Configuration;
using Chronik.Server.Logging;
using Chronik.Server.Resources;
using Microsoft.AspNetCore.Connections;

namespace Chronik.Server.Hosting;

/// <summary>Limits the connections to the HTTP port, so that clients and partitions can still open files.</summary>
internal sealed class HttpLimit(ChronikOptions options, OpenFiles files, ILogger log)
{
    private int _open;
    private bool _isFull; // True from the warning until there is room again.

    public ConnectionDelegate Limit(ConnectionDelegate next) => async connection =>
    {
        try
        {
            if (Interlocked.Increment(ref _open) <= files.HttpConnections)
            {
                Volatile.Write(ref _isFull, false);
                await next(connection).ConfigureAwait(false);
                return;
            }

            connection.Abort();
            if (Interlocked.Exchange(ref _isFull, true)) return;
            log.Say(
                LogLevel.Warning,
                $"closing {connection.RemoteEndPoint}: {files.HttpConnections} connections are open to chronik.http = "
                + $"{options.Http.Text}, all that ulimit -n = {files.Limit} allows; logged once until there are fewer");
        }
        finally
        {
            Interlocked.Decrement(ref _open);
        }
    };
}
