using System.Collections.Concurrent;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;

namespace Chronik.Client;

/// <summary>One health check for all queues of a host. It sends no request. Thread-safe.</summary>
internal sealed class QueueHealth : IHealthCheck
{
    private const string Name = "chronik-queues";

    private readonly ConcurrentQueue<Func<QueueProblem?>> _queues = new();

    /// <summary>The check runs only if the application calls AddHealthChecks, before or after this.</summary>
    public static void AddOnce(IServiceCollection services)
    {
        if (services.Any(service => service.ServiceType == typeof(QueueHealth))) return;
        services.AddSingleton<QueueHealth>().Configure<HealthCheckServiceOptions>(options =>
            options.Registrations.Add(new(Name, provider => provider.GetRequiredService<QueueHealth>(), failureStatus: null, ["ready"])));
    }

    /// <param name="findProblem">Returns null while the queue is read, and its jobs get done.</param>
    public void Watch(Func<QueueProblem?> findProblem) => _queues.Enqueue(findProblem);

    public Task<HealthCheckResult> CheckHealthAsync(HealthCheckContext context, CancellationToken cancellationToken = default)
    {
        QueueProblem[] problems = [.. _queues.Select(findProblem => findProblem()).OfType<QueueProblem>()];
        if (problems.Length == 0) return Task.FromResult(HealthCheckResult.Healthy());

        // Failing jobs usually have their cause elsewhere. A service that still takes requests must not lose them for that.
        HealthStatus status = problems.Any(problem => problem.IsStopped) ? context.Registration.FailureStatus : HealthStatus.Degraded;
        return Task.FromResult(new HealthCheckResult(status, string.Join("; ", problems.Select(problem => problem.Cause))));
    }
}
