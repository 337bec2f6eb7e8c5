using System.Diagnostics;
using System.Runtime.InteropServices;
using System.Text.RegularExpressions;

namespace Chronik.EndToEnd.Tests.Standalone;

/// <summary>The executable as a user starts it. It keeps its ports and its folder across restarts.</summary>
internal sealed partial class BrokerProcess : IAsyncDisposable
{
    private const int Interrupt = 2;
    private const nint DefaultHandler = 0;

    private Process? _process;

    // A shell starts background jobs with SIGINT ignored, and their children inherit that.
    static BrokerProcess()
    {
        if (!OperatingSystem.IsWindows()) SetSignalHandler(Interrupt, DefaultHandler);
    }

    public string Data { get; } = Path.Combine(Directory.CreateTempSubdirectory("chronik-test-").FullName, "data");

    /// <summary>The cache folder of the process.</summary>
    public string Cache => Path.Combine(Path.GetDirectoryName(Data)!, "cache");

    public int KafkaPort { get; } = FreePort.Next();

    public int HttpPort { get; } = FreePort.Next();

    public string Bootstrap => $"127.0.0.1:{KafkaPort}";

    /// <summary>The executable for the next start; by default that of this build.</summary>
    public string File { get; set; } = Shell.Chronik;

    public List<string> Arguments { get; } = [];

    /// <summary>The limit of the heap, as in a container; null for none.</summary>
    public long? HeapBytes { get; init; }

    /// <summary>What the last process has logged. Completes when it has ended.</summary>
    public Task<string> Log { get; private set; } = Task.FromResult("");

    /// <summary>The files that the running process has mapped. Process.Modules would miss assemblies without native code.</summary>
    public IEnumerable<string> MappedFiles => System.IO.File.ReadLines($"/proc/{_process!.Id}/maps").Select(line => Path.GetFileName(line));

    /// <summary>Starts the process, and returns its ready line.</summary>
    public async Task<string> StartAsync()
    {
        _process = Launch(File, ["--data", Data, "--kafka", Bootstrap, "--http", $"127.0.0.1:{HttpPort}", .. Arguments], Cache, HeapBytes);
        Task<string> errors = _process.StandardError.ReadToEndAsync();
        using CancellationTokenSource timeout = new(Eventually.Timeout);
        while (await _process.StandardOutput.ReadLineAsync(timeout.Token) is { } line)
        {
            if (Ready().IsMatch(line))
            {
                Log = JoinAsync(errors, _process.StandardOutput.ReadToEndAsync());
                return line;
            }
        }

        throw new InvalidOperationException($"chronik ended before it was ready: {await errors}");
    }

    /// <summary>Runs the executable to its end, for options that it refuses.</summary>
    public static async Task<(int ExitCode, string Output, string Error)> RunAsync(params string[] arguments)
    {
        using Process process = Launch(Shell.Chronik, arguments, cache: "/dev/null");
        using CancellationTokenSource timeout = new(Eventually.Timeout);
        Task<string> output = process.StandardOutput.ReadToEndAsync(timeout.Token);
        Task<string> error = process.StandardError.ReadToEndAsync(timeout.Token);
        try
        {
            await process.WaitForExitAsync(timeout.Token);
            return (process.ExitCode, await output, await error);
        }
        catch (OperationCanceledException)
        {
            process.Kill();
            throw new TimeoutException($"chronik {string.Join(' ', arguments)} did not end");
        }
    }

    public void Kill()
    {
        _process!.Kill();
        _process.WaitForExit();
        _process.Dispose();
        _process = null;
    }

    /// <summary>Sends a signal by its name; returns the exit code, and the time until the end.</summary>
    public async Task<(int ExitCode, TimeSpan Took)> SignalAsync(string signal)
    {
        long start = Stopwatch.GetTimestamp();
        await Shell.RunAsync("/bin/kill", [$"-{signal}", $"{_process!.Id}"]);
        using CancellationTokenSource timeout = new(Eventually.Timeout);
        await _process.WaitForExitAsync(timeout.Token);
        (int ExitCode, TimeSpan) result = (_process.ExitCode, Stopwatch.GetElapsedTime(start));
        _process.Dispose();
        _process = null;
        return result;
    }

    public ValueTask DisposeAsync()
    {
        if (_process is not null)
        {
            Kill();
        }

        Directory.Delete(Path.GetDirectoryName(Data)!, recursive: true);
        return ValueTask.CompletedTask;
    }

    private static async Task<string> JoinAsync(params Task<string>[] parts) => string.Concat(await Task.WhenAll(parts));

    private static Process Launch(string file, IEnumerable<string> arguments, string cache, long? heapBytes = null)
    {
        ProcessStartInfo start = new(file, arguments) { RedirectStandardOutput = true, RedirectStandardError = true };
        start.Environment[OperatingSystem.IsWindows() ? "LOCALAPPDATA" : "XDG_CACHE_HOME"] = cache;
        if (heapBytes is not null) start.Environment["DOTNET_GCHeapHardLimit"] = $"{heapBytes:x}";
        return Process.Start(start) ?? throw new InvalidOperationException($"{file} did not start");
    }

    [LibraryImport("libc", EntryPoint = "signal")]
    private static partial nint SetSignalHandler(int signal, nint handler);

    [GeneratedRegex(@"^chronik ready: kafka \S+(?: \S+)*?, http http://\S+, (?:registry \S+, )?data .+ \(\d+\.\d s\)$")]
    private static partial Regex Ready();
}
