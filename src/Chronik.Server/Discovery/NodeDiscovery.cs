using Chronik.Server.Configuration;
using Chronik.Server.Logging;

namespace Chronik.Server.Discovery;

/// <summary>
/// Finds nodes through SRV records. Asks DNS again when the records expire, and sooner after a failure. A failure changes nothing: the node
/// continues with its seed nodes and the last answer.
/// </summary>
/// <param name="ask">Asks DNS once.</param>
/// <param name="found">Receives the addresses of the nodes after each answer.</param>
internal sealed class NodeDiscovery(
    DiscoverySettings settings, bool hasSeeds, Func<CancellationToken, Task<SrvAnswer>> ask, Action<IReadOnlyList<string>> found,
    ILogger log, TimeProvider time)
{
    private static readonly TimeSpan MinInterval = TimeSpan.FromSeconds(1); // Also for records that expire at once.
    private static readonly TimeSpan MaxBackoff = TimeSpan.FromSeconds(30);
    private static readonly TimeSpan MaxInterval = TimeSpan.FromDays(1);

    private IReadOnlyList<string> _nodes = [];
    private int _failures;
    private string? _problem; // The last one logged; null after an answer.

    /// <summary>Runs until it is cancelled.</summary>
    public async Task RunAsync(CancellationToken stop)
    {
        try
        {
            while (true)
            {
                SrvAnswer answer = await ask(stop).ConfigureAwait(false);
                await Task.Delay(HandleAnswer(answer), time, stop).ConfigureAwait(false);
            }
        }
        catch (OperationCanceledException)
        {
            // The node is stopping.
        }
    }

    /// <summary>Handles an answer. Returns the time to wait before the next query.</summary>
    internal TimeSpan HandleAnswer(SrvAnswer answer)
    {
        if (answer.Problem is { } problem)
        {
            if (problem != _problem) log.LogLine(LogLevel.Warning, $"{Key}: {problem}; the node {Fallback}, and keeps asking");
            _problem = problem;
            return ExponentialBackoff.After(++_failures, MinInterval, MaxBackoff);
        }

        if (_problem is not null || !answer.Nodes.SequenceEqual(_nodes))
            log.LogLine(LogLevel.Information, $"{Key}: DNS names {string.Join(", ", answer.Nodes)}");
        _nodes = answer.Nodes;
        _problem = null;
        _failures = 0;
        found([.. _nodes.Select(ClusterSettings.AddressOf)]);
        return TimeSpan.FromTicks(Math.Clamp(answer.Ttl.Ticks, MinInterval.Ticks, MaxInterval.Ticks));
    }

    private string Key => $"{DiscoverySettings.NameKey} = {settings.Name}";

    private string Fallback => (hasSeeds, _nodes.Count > 0) switch
    {
        (true, true) => $"uses its seed nodes and the last answer, {string.Join(", ", _nodes)}",
        (true, false) => "uses its seed nodes",
        (false, true) => $"uses the last answer, {string.Join(", ", _nodes)}",
        (false, false) => "knows no other nodes",
    };
}
