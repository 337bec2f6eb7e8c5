using Aspire.Hosting;
using Aspire.Hosting.ApplicationModel;
using Chronik.Hosting.Tests;
using Microsoft.Extensions.DependencyInjection;
using Xunit.Sdk;

namespace Chronik.Aspire.Tests;

/// <summary>Runs the steps of a test. A failure names its step, with the state and the last lines of a resource and of Aspire.</summary>
internal sealed class AppSteps(DistributedApplication app, IResource resource, KeptLog log)
{
    private const int LinesMax = 15;

    public async Task RunAsync(string step, Func<CancellationToken, Task> run)
    {
        using CancellationTokenSource timeout = new(Eventually.Timeout);
        try
        {
            await run(timeout.Token);
        }
        catch (Exception e)
        {
            string outcome = timeout.IsCancellationRequested ? "hung" : $"failed: {e.Message}";

            // The CI prints only the start of a message, so the newest lines come first.
            throw new XunitException(
                $"The step '{step}' {outcome}. {State()}\nIts log, newest first:\n{Newest(await OutputAsync())}\n"
                + $"The log of Aspire and the client, newest first:\n{Newest(log.Lines)}", e);
        }
    }

    private static string Newest(IEnumerable<string> lines) => string.Join('\n', lines.Reverse().Take(LinesMax));

    private string State()
    {
        if (!app.ResourceNotifications.TryGetCurrentState(resource.Name, out ResourceEvent? now)) return $"{resource.Name} has no state.";
        CustomResourceSnapshot state = now.Snapshot;
        IEnumerable<string> checks = state.HealthReports.Select(check => $"{check.Status} {check.Description}");
        IEnumerable<string> ports = resource.Annotations.OfType<EndpointAnnotation>()
            .Select(endpoint => $"{endpoint.Name} {endpoint.AllocatedEndpoint?.Port}");
        return $"{resource.Name} is {state.State?.Text}, exit code [{state.ExitCode}], health [{string.Join(", ", checks)}], "
            + $"ports [{string.Join(", ", ports)}].";
    }

    private async Task<List<string>> OutputAsync()
    {
        List<string> lines = [];
        try
        {
            await ReadAsync().WaitAsync(Eventually.Timeout);
            return [.. lines.Order(StringComparer.Ordinal)]; // The streams come one after the other. Each line begins with its time.
        }
        catch (Exception e)
        {
            return [$"The orchestrator did not give the log: {e.Message}"];
        }

        async Task ReadAsync()
        {
            await foreach (IReadOnlyList<LogLine> some in app.Services.GetRequiredService<ResourceLoggerService>().GetAllAsync(resource))
                lines.AddRange(some.Select(line => line.Content));
        }
    }
}
