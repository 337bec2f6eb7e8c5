using System.Collections.Concurrent;
using System.Diagnostics;
using System.Runtime.InteropServices;
using System.Text.RegularExpressions;

namespace Chronik.EndToEnd.Tests.Standalone;

/// <summary>A single broker with the settings that a user gives it. It keeps its ports and its folder across restarts.</summary>
internal sealed partial class BrokerProcess : IAsyncDisposable
{
    private const int Interrupt = 2;
    private const nint DefaultHandler = 0;

    private readonly ConcurrentQueue<string> _lines = new();
    private ChronikProcess? _process;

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

    /// <summary>What the last process has logged. It is complete once the process was killed or has ended after a signal.</summary>
    public string Log => string.Join('\n', _lines);

    /// <summary>The files that the running process has mapped. Process.Modules would miss assemblies without native code.</summary>
    public IEnumerable<string> MappedFiles => System.IO.File.ReadLines($"/proc/{_process!.Id}/maps").Select(line => Path.GetFileName(line));

    /// <summary>Starts the process, and returns its ready line.</summary>
    public async Task<string> StartAsync()
    {
        ProcessStartInfo start = ChronikProcess.Command(
            File, ["--data", Data, "--kafka", Bootstrap, "--http", $"127.0.0.1:{HttpPort}", .. Arguments], Cache);
        if (HeapBytes is not null) start.Environment["DOTNET_GCHeapHardLimit"] = $"{HeapBytes:x}";
        _lines.Clear();
        _process?.Dispose();
        _process = new ChronikProcess(start, _lines.Enqueue);
        return await _process.OutputLineAsync(Ready()) ?? throw new InvalidOperationException($"chronik ended before it was ready: {Log}");
    }

    /// <summary>Runs the executable to its end, for options that it refuses.</summary>
    public static async Task<(int ExitCode, string Output, string Error)> RunAsync(params string[] arguments)
    {
        using Process process = Process.Start(ChronikProcess.Command(Shell.Chronik, arguments, cache: "/dev/null"))!;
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

    public void Kill() => _process!.Kill();

    /// <summary>Sends a signal by its name; returns the exit code, and the time until the end.</summary>
    public async Task<(int ExitCode, TimeSpan Took)> SignalAsync(string signal)
    {
        long start = Stopwatch.GetTimestamp();
        await _process!.SignalAsync(signal);
        int exitCode = await _process.EndedAsync();
        return (exitCode, Stopwatch.GetElapsedTime(start));
    }

    public ValueTask DisposeAsync()
    {
        _process?.Kill();
        _process?.Dispose();
        Directory.Delete(Path.GetDirectoryName(Data)!, recursive: true);
        return ValueTask.CompletedTask;
    }

    [LibraryImport("libc", EntryPoint = "signal")]
    private static partial nint SetSignalHandler(int signal, nint handler);

    [GeneratedRegex(@"^chronik ready: kafka \S+(?: \S+)*?, http http://\S+, (?:registry \S+, )?data .+ \(\d+\.\d s\)$")]
    private static partial Regex Ready();
}
