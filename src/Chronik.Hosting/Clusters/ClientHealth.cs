using System.Collections.Concurrent;
using Chronik.Clients;
using Microsoft.Extensions.Diagnostics.HealthChecks;

namespace Chronik.Hosting;

/// <summary>The recent failures of an application's writers and readers, for its health checks. Thread-safe.</summary>
internal sealed class ClientHealth
{
    /// <summary>Retries for this long count as a failure. An election is shorter.</summary>
    public static readonly TimeSpan Patience = TimeSpan.FromSeconds(5);

    // Failures expire: an application that is not ready gets no requests, so no write could prove that it works again.
    private static readonly TimeSpan Retention = TimeSpan.FromSeconds(30);

    private readonly ConcurrentDictionary<(string Topic, int? Partition), Problem> _writes = new();
    private volatile Problem? _read;

    /// <param name="partition">Null for the whole topic.</param>
    public void WriteFailed(string topic, int? partition, string problem) => _writes[(topic, partition)] = new(problem);

    public void Written(string topic, int partition)
    {
        _writes.TryRemove((topic, partition), out _);
        _writes.TryRemove((topic, null), out _);
    }

    public void ReadFailed(string problem) => _read = new(problem);

    /// <param name="topic">Null for any.</param>
    public string? WhyWritesFail(string? topic = null)
    {
        foreach (((string failedTopic, _), Problem problem) in _writes)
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
        return _read is { Expiry.HasPassed: false } read ? HealthCheckResult.Degraded(read.Text) : null;
    }

    private sealed record Problem(string Text)
    {
        public Deadline Expiry { get; } = Deadline.In(Retention);
    }
}
