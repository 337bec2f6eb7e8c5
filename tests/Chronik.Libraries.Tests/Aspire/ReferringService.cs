using Aspire.Hosting;
using Aspire.Hosting.ApplicationModel;
using Chronik.Client;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;

namespace Chronik.Aspire.Tests;

/// <summary>A service whose only configuration is the environment from Aspire. It runs in the test's process, to save a build.</summary>
internal static class ReferringService
{
    /// <summary>Sends a job, and returns the value that the service's own handler gets.</summary>
    public static async Task<string> SendAndHandleAsync(
        IResource resource, DistributedApplicationExecutionContext context, string value, CancellationToken stop)
    {
        IExecutionConfigurationResult given = await ExecutionConfigurationBuilder.Create(resource)
            .WithEnvironmentVariablesConfig().BuildAsync(context, cancellationToken: stop);
        HostApplicationBuilder builder = Host.CreateEmptyApplicationBuilder(settings: null);
        builder.Configuration.AddInMemoryCollection(given.EnvironmentVariables.Select(
            variable => KeyValuePair.Create(variable.Key.Replace("__", ":", StringComparison.Ordinal), (string?)variable.Value)));
        builder.AddChronikClient("events").AddQueue<string, Handler>("jobs", "workers");
        TaskCompletionSource<string> handled = new(TaskCreationOptions.RunContinuationsAsynchronously);
        builder.Services.AddSingleton(handled);

        using IHost host = builder.Build();
        await host.StartAsync(stop);
        await host.Services.GetRequiredService<IChronikClient>().SendAsync("jobs", value, cancellationToken: stop);
        string received = await handled.Task.WaitAsync(stop);
        await host.StopAsync(stop);
        return received;
    }

    private sealed class Handler(TaskCompletionSource<string> handled) : IJobHandler<string>
    {
        public Task HandleAsync(Job<string> job, CancellationToken cancellationToken)
        {
            handled.TrySetResult(job.Value);
            return Task.CompletedTask;
        }
    }
}
