using System.Collections.Concurrent;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;

namespace Chronik.Client;

/// <summary>One health check for all queues of a host, and one for its broadcasts. It sends no request. Thread-safe.</summary>
internal sealed class QueueHealth : IHealthCheck
{
    public const string OfQueues = "chronik-queues";
    public const string OfBroadcasts = "chronik-broadcasts";

    private readonly ConcurrentQueue<Func<QueueProblem?>> _queues = new();

    /// <summary>The check runs only if the application calls AddHealthChecks, before or after this.</summary>
    public static void AddOnce(IServiceCollection services, string name)
    {
        if (services.Any(service => service.ServiceType == typeof(QueueHealth) && name.Equals(service.ServiceKey))) return;
        services.AddKeyedSingleton<QueueHealth>(name).Configure<HealthCheckServiceOptions>(options => options.Registrations.Add(
            new(name, provider => provider.GetRequiredKeyedService<QueueHealth>(name), failureStatus: null, ["ready"])));
    }

    /// <param name="findProblem">Returns null while the queue is read, and its jobs get done.</param>
    public void Watch(Func<QueueProblem?> findProblem) => _queues.Enqueue(findProblem);

    public Task<HealthCheckResult> CheckHealthAsync(HealthCheckContext context, CancellationToken cancellationToken = default)
    {
        QueueProblem[] problems = [.. _queues.Select(findProblem => findProblem()).OfType<QueueProblem>()];
        if (problems.Length == 0) return Task.FromResult(HealthCheckResult.Healthy());

        // Failing jobs usually have their cause elsewhere. A service that still takes requests must not lose them for that.
        HealthStatus status = problems.Any(problem => problem.IsStopped) ? context.Registration.FailureStatus : HealthStatus.Degraded;

        // .NET logs the description, and a cause may quote a record.
        string causes = TerminalText.Escape(string.Join("; ", problems.Select(problem => problem.Cause)));
        return Task.FromResult(new HealthCheckResult(status, causes));
    }
}
