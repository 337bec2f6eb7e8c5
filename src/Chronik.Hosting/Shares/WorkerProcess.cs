using System.Reflection;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Options;

namespace Chronik.Hosting;

/// <summary>
/// The process in which a queue runs; our tests register their own. When a background service fails, .NET stops the host and exits with
/// code 0, which a service manager takes for success.
/// </summary>
/// <param name="program">The name of the entry assembly.</param>
internal sealed class WorkerProcess(string? program, Func<int> getExitCode, Action<int> setExitCode)
{
    public static WorkerProcess Of(IServiceProvider services) => services.GetService<WorkerProcess>()
        ?? new(Assembly.GetEntryAssembly()?.GetName().Name, () => Environment.ExitCode, code => Environment.ExitCode = code);

    /// <summary>Sets the exit code, if the failure ends the process and the application has not set one.</summary>
    public void OnQueueFailed(IServiceProvider services)
    {
        bool stopsHost = services.GetService<IOptions<HostOptions>>()?.Value.BackgroundServiceExceptionBehavior
            is BackgroundServiceExceptionBehavior.StopHost;

        // A test may expect the failure. A test runner that returns a code from its Main needs no exception here.
        bool isTest = program?.StartsWith("testhost", StringComparison.Ordinal) == true
            || services.GetService<IHostLifetime>()?.GetType().Namespace is null or "Microsoft.AspNetCore.TestHost";
        if (stopsHost && !isTest && getExitCode() == 0) setExitCode(1);
    }
}
