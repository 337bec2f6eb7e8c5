using Chronik.Client;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;

namespace Chronik.Hosting.Tests;

/// <summary>An application with health checks, whose log is kept.</summary>
internal sealed class WorkerApp(IHost host, KeptLog log) : IAsyncDisposable
{
    private bool _hasFailed;

    public KeptLog Log => log;

    public IServiceProvider Services => host.Services;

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

    /// <summary>Returns the message with which the application's only queue fails.</summary>
    public async Task<string> AwaitFailureAsync()
    {
        Task queue = host.Services.GetServices<IHostedService>().OfType<QueueService>().Single().ExecuteTask!;
        ClientException failure = await Assert.ThrowsAsync<ClientException>(() => queue.WaitAsync(Eventually.Timeout));
        _hasFailed = true;
        return failure.Message;
    }

    public async ValueTask DisposeAsync()
    {
        using (host)
        {
            // A host repeats the failure of a service when it stops.
            if (_hasFailed) await Record.ExceptionAsync(() => host.StopAsync());
            else await host.StopAsync();
        }
    }
}
