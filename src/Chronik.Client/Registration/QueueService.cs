using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;

namespace Chronik.Client;

/// <summary>Runs a queue or a broadcast while the host runs. An error that no retry cures fails the service, and so the host.</summary>
internal sealed class QueueService(IServiceProvider services, IWorker worker) : BackgroundService
{
    private readonly CancellationTokenSource _abort = new();

    /// <summary>Work that the host's start waits for.</summary>
    public Func<CancellationToken, Task> BeforeStart { get; init; } = _ => Task.CompletedTask;

    private IWorker Worker => worker;

    public static IServiceCollection Add(
        IServiceCollection services, Func<IServiceProvider, QueueService> create, string healthCheck = QueueHealth.OfQueues)
    {
        QueueHealth.AddOnce(services, healthCheck);
        return services.AddSingleton<IHostedService>(provider => // AddHostedService would drop a second queue.
        {
            // A service that starts earlier may already serve the health checks.
            QueueService service = create(provider);
            provider.GetRequiredKeyedService<QueueHealth>(healthCheck).Watch(service.Worker.FindProblem);
            return service;
        });
    }

    public override async Task StartAsync(CancellationToken cancellationToken)
    {
        await BeforeStart(cancellationToken);
        await base.StartAsync(cancellationToken);
    }

    /// <summary>Waits for the running jobs. Cancels them when the host's time is over, but still sends the answers.</summary>
    public override async Task StopAsync(CancellationToken cancellationToken)
    {
        await using CancellationTokenRegistration abortOnTimeout = cancellationToken.Register(_abort.Cancel);
        await base.StopAsync(CancellationToken.None);
    }

    public override void Dispose()
    {
        base.Dispose();
        if (!_abort.IsCancellationRequested) _abort.Cancel();
        _abort.Dispose();
    }

    protected override async Task ExecuteAsync(CancellationToken stoppingToken)
    {
        // A host stops its services one after the other. No queue should begin jobs while it waits for its turn.
        CancellationToken stopping = services.GetService<IHostApplicationLifetime>()?.ApplicationStopping ?? default;
        using CancellationTokenSource stop = CancellationTokenSource.CreateLinkedTokenSource(stoppingToken, stopping);
        await worker.RunAsync(stop.Token, _abort.Token);
    }
}
