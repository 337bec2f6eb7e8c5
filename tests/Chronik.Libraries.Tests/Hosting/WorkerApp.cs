using Chronik.Client;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;

namespace Chronik.Hosting.Tests;

/// <summary>An application with health checks, whose log is kept.</summary>
internal sealed class WorkerApp(IHost host, KeptLog log) : IAsyncDisposable
{
    public KeptLog Log => log;

    public IServiceProvider Services => host.Services;

    /// <summary>Ends with the application's only queue.</summary>
    public Task Queue => host.Services.GetServices<IHostedService>().OfType<QueueService>().Single().ExecuteTask!;

    public static async Task<WorkerApp> StartAsync(Action<IServiceCollection> register)
    {
        KeptLog log = new();
        HostApplicationBuilder builder = Host.CreateEmptyApplicationBuilder(new());
        builder.Logging.AddProvider(log);
        register(builder.Services);
        builder.Services.AddHealthChecks();
        IHost host = builder.Build();
        await host.StartAsync();
        return new WorkerApp(host, log);
    }

    public Task<HealthReport> CheckHealthAsync() => host.Services.GetRequiredService<HealthCheckService>().CheckHealthAsync();

    public Task<HealthReport> AwaitHealthAsync(HealthStatus status) => Eventually.GetAsync(CheckHealthAsync, one => one.Status == status);

    public async ValueTask DisposeAsync()
    {
        await host.StopAsync();
        host.Dispose();
    }
}
