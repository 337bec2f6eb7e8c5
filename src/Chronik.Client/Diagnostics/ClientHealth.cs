using System.Collections.Concurrent;
using Microsoft.Extensions.Diagnostics.HealthChecks;

namespace Chronik.Client;

/// <summary>The recent failures of an application's writers and readers, for its health checks. Thread-safe.</summary>
/// <remarks>.NET logs the description of a check, so its control characters are escaped.</remarks>
internal sealed class ClientHealth
{
    /// <summary>Retries that last longer than this count as a failure. A leader election takes less time.</summary>
    public static readonly TimeSpan RetryGracePeriod = TimeSpan.FromSeconds(5);

    // Failures expire: an application that is not ready gets no requests, so no write could prove that it works again.
    private static readonly TimeSpan Retention = TimeSpan.FromSeconds(30);

    // Not the client's timeout: a load balancer waits only a few seconds for a health check.
    private static readonly TimeSpan ProbeTimeout = TimeSpan.FromSeconds(3);

    private readonly ConcurrentDictionary<(string Topic, int? Partition), Problem> _writeProblems = new();
    private volatile Problem? _readProblem;
    private Deadline _nextCleaning;

    /// <param name="partition">Null for the whole topic.</param>
    public void OnWriteFailed(string topic, int? partition, string problem)
    {
        _writeProblems[(topic, partition)] = new(TerminalText.Escape(problem));
        if (!_nextCleaning.HasPassed) return;
        _nextCleaning = Deadline.In(Retention);
        foreach (KeyValuePair<(string, int?), Problem> old in _writeProblems.Where(one => one.Value.Expiry.HasPassed))
            _writeProblems.TryRemove(old);
    }

    public void OnWritten(string topic, int partition)
    {
        _writeProblems.TryRemove((topic, partition), out _);
        _writeProblems.TryRemove((topic, null), out _);
    }

    public void OnReadFailed(string problem) => _readProblem = new(TerminalText.Escape(problem));

    /// <param name="topic">Null for any.</param>
    public string? WhyWritesFail(string? topic = null)
    {
        foreach (((string failedTopic, _), Problem problem) in _writeProblems)
        {
            bool isAskedFor = topic is null || failedTopic == topic;
            if (isAskedFor && !problem.Expiry.HasPassed) return problem.Text;
        }

        return null;
    }

    /// <summary>Null if nothing has failed.</summary>
    public HealthCheckResult? FindProblem()
    {
        if (WhyWritesFail() is { } problem) return HealthCheckResult.Unhealthy($"writes fail: {problem}");
        return _readProblem is { Expiry.HasPassed: false } read ? HealthCheckResult.Degraded(read.Text) : null;
    }

    /// <summary>Also tests whether a broker accepts a new connection.</summary>
    public async Task<HealthCheckResult> CheckAsync(IDialer dialer, CancellationToken stop)
    {
        string? problem = await BrokerProbe.FindProblemAsync(dialer, ProbeTimeout + dialer.GetLoginTimeout, stop).ConfigureAwait(false);
        if (problem is not null) return HealthCheckResult.Unhealthy(TerminalText.Escape(problem));
        return FindProblem() ?? HealthCheckResult.Healthy();
    }

    private sealed record Problem(string Text)
    {
        public Deadline Expiry { get; } = Deadline.In(Retention);
    }
}
