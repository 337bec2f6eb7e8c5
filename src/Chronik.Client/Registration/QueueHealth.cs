using System.Collections.Concurrent;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;

namespace Chronik.Client;

/// <summary>One health check for all queues of a host. It sends no request. Thread-safe.</summary>
internal sealed class QueueHealth : IHealthCheck
{
    private const string Name = "chronik-queues";

    private readonly ConcurrentQueue<Func<string?>> _queues = new();

    /// <summary>The check runs only if the application calls AddHealthChecks, before or after this.</summary>
    public static void AddOnce(IServiceCollection services)
    {
        if (services.Any(service => service.ServiceType == typeof(QueueHealth))) return;
        services.AddSingleton<QueueHealth>().Configure<HealthCheckServiceOptions>(options =>
            options.Registrations.Add(new(Name, provider => provider.GetRequiredService<QueueHealth>(), failureStatus: null, ["ready"])));
    }

    /// <param name="findProblem">Returns null while the queue is read.</param>
    public void Watch(Func<string?> findProblem) => _queues.Enqueue(findProblem);

    public Task<HealthCheckResult> CheckHealthAsync(HealthCheckContext context, CancellationToken cancellationToken = default)
    {
        string problems = string.Join("; ", _queues.Select(findProblem => findProblem()).OfType<string>());
        return Task.FromResult(problems.Length == 0 ? HealthCheckResult.Healthy() : new(context.Registration.FailureStatus, problems));
    }
}
