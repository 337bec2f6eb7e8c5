using System.CommandLine;

namespace Chronik.Cli;

/// <summary>Chooses the HTTP port that a command asks.</summary>
/// <param name="security">The command's login and TLS; null for neither.</param>
internal sealed class NodeChoice(ParseResult parsed, CommonOptions common, Terminal terminal, ClientSecurity? security)
{
    public const string DefaultHttp = "127.0.0.1:9644";

    private static readonly TimeSpan ShortestTimeout = TimeSpan.FromSeconds(1); // A healthy node needs a moment, too.
    private static readonly TimeSpan ComparisonTimeout = TimeSpan.FromSeconds(10);

    /// <param name="http">The value of --http; null without one.</param>
    /// <param name="timeout">The value of --timeout; null without one.</param>
    public async Task<ClusterClient> OpenAsync(string? http, TimeSpan? timeout, CancellationToken stop)
    {
        if (timeout < ShortestTimeout) timeout = ShortestTimeout;
        TimeSpan comparison = timeout < ComparisonTimeout ? timeout.Value : ComparisonTimeout;
        ClusterChoice choice = new(parsed, common, terminal, security);
        await choice.CheckAsync(http, comparison, stop);
        ClusterClient client = await FindAsync(http, timeout, stop);
        client.Timeout = timeout;
        client.Warn = terminal.Warn;
        try
        {
            bool hasTwoAddresses = http is not null && parsed.GetValue(common.Brokers) is not null;
            if (hasTwoAddresses) await choice.RequireSameAsync(client, comparison, stop);
            return client;
        }
        catch
        {
            client.Dispose();
            throw;
        }
    }

    private async Task<ClusterClient> FindAsync(string? http, TimeSpan? timeout, CancellationToken stop)
    {
        if ((http ?? common.HttpOf(parsed)) is { } named) return new ClusterClient(named, security);
        if (common.BrokersOf(parsed) is not { } brokers) return new ClusterClient(DefaultHttp, security);
        // Disposing the dialer would release the keys that the command still needs.
        SocketDialer dialer = new(brokers, security) { Profile = common.ProfileOf(parsed) };
        using CancellationTokenSource limit = CancellationTokenSource.CreateLinkedTokenSource(stop);
        limit.CancelAfter(timeout ?? Timeout.InfiniteTimeSpan);
        try
        {
            return await HttpFinder.OpenAsync(dialer, security, limit.Token);
        }
        catch (OperationCanceledException) when (!stop.IsCancellationRequested)
        {
            throw new CommandException($"{brokers} or its HTTP port does not answer within {timeout?.TotalSeconds} s (--timeout)");
        }
    }
}
