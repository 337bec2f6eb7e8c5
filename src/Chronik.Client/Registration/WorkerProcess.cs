using System.Reflection;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;

namespace Chronik.Client;

/// <summary>
/// The process in which a queue runs; our tests register their own. When a background service fails, .NET stops the host and exits with
/// code 0, which a service manager takes for success.
/// </summary>
/// <param name="program">The name of the entry assembly.</param>
internal sealed class WorkerProcess(string? program, Func<int> getExitCode, Action<int> setExitCode)
{
    public static WorkerProcess Of(IServiceProvider services) => services.GetService<WorkerProcess>()
        ?? new(Assembly.GetEntryAssembly()?.GetName().Name, () => Environment.ExitCode, code => Environment.ExitCode = code);

    /// <summary>Sets the exit code, unless a test runs or the application has set one.</summary>
    public void OnQueueFailed(IServiceProvider services)
    {
        // A test may expect the failure. A test runner that returns a code from its Main needs no exception here.
        bool isTest = program?.StartsWith("testhost", StringComparison.Ordinal) == true
            || services.GetService<IHostLifetime>()?.GetType().Namespace is null or "Microsoft.AspNetCore.TestHost";
        if (!isTest && getExitCode() == 0) setExitCode(1);
    }
}
