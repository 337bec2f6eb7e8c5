using System.Diagnostics;
using System.Text;

namespace Chronik.EndToEnd.Tests;

internal static class Shell
{
    public static readonly TimeSpan DefaultTimeout = 2 * Eventually.Timeout;

    /// <summary>The repository of this build.</summary>
    public static string Repository { get; } = FindRepository();

    /// <summary>The executable: the one in CHRONIK_BUILD, such as that of a release, or else the one that `dotnet run` starts.</summary>
    public static string Chronik { get; } = Environment.GetEnvironmentVariable("CHRONIK_BUILD") ?? FindBuild();

    /// <summary>The program of the benchmarks that uses Chronik.Client, from the same build as the tests.</summary>
    public static string Applications => Path.Combine(
        Repository, "bench", "Chronik.Applications",
        Path.GetRelativePath(Path.Combine(Repository, "tests", "Chronik.EndToEnd.Tests"), AppContext.BaseDirectory), "applications");

    /// <summary>Runs a command, and returns its output; fails with the output when the command fails.</summary>
    public static Task<string> RunAsync(string file, params string[] arguments) => RunAsync(file, arguments, input: null);

    /// <inheritdoc cref="RunAsync(string, string[])"/>
    public static async Task<string> RunAsync(string file, string[] arguments, string? input = null, TimeSpan? limit = null)
    {
        (int code, string output, string error) = await ResultOfAsync(file, arguments, input, limit);
        return code == 0
            ? output
            : throw new InvalidOperationException($"{file} {string.Join(' ', arguments)}: exit code {code}\n{output}\n{error}");
    }

    /// <summary>Runs a command that may fail.</summary>
    public static async Task<(int Code, string Output, string Error)> ResultOfAsync(
        string file, string[] arguments, string? input, TimeSpan? limit)
    {
        ProcessStartInfo start = new(file, arguments)
        {
            RedirectStandardInput = true,
            RedirectStandardOutput = true,
            RedirectStandardError = true,
            StandardInputEncoding = new UTF8Encoding(false),
            StandardOutputEncoding = Encoding.UTF8,
        };
        using Process process = Process.Start(start) ?? throw new InvalidOperationException($"{file} did not start");
        using CancellationTokenSource timeout = new(limit ?? DefaultTimeout);
        Task<string> output = process.StandardOutput.ReadToEndAsync(CancellationToken.None);
        Task<string> error = process.StandardError.ReadToEndAsync(CancellationToken.None);
        Task both = Task.WhenAll(output, error);
        try
        {
            await process.StandardInput.WriteAsync((input ?? string.Empty).AsMemory(), timeout.Token);
            process.StandardInput.Close();
            await process.WaitForExitAsync(timeout.Token);
            await both.WaitAsync(timeout.Token);
        }
        catch (OperationCanceledException)
        {
            process.Kill(entireProcessTree: true);
            await both.WaitAsync(TimeSpan.FromSeconds(5)).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            string said = both.IsCompletedSuccessfully ? $"{await output}{await error}" : "unknown";
            throw new TimeoutException(
                $"No end within {limit ?? DefaultTimeout}. Last output: {said[^Math.Min(said.Length, 400)..]}\n"
                + $"{file} {string.Join(' ', arguments)}");
        }

        return (process.ExitCode, await output, await error);
    }

    private static string FindBuild()
    {
        string output = Path.GetRelativePath(Path.Combine(Repository, "tests", "Chronik.EndToEnd.Tests"), AppContext.BaseDirectory);
        return Path.Combine(Repository, "src", "Chronik.Server", output, OperatingSystem.IsWindows() ? "chronik.exe" : "chronik");
    }

    private static string FindRepository()
    {
        string folder = AppContext.BaseDirectory;
        while (!File.Exists(Path.Combine(folder, "Chronik.Akka.sln"))) folder = Path.GetDirectoryName(folder)!;
        return folder;
    }
}
