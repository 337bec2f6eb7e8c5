using System.Diagnostics;
using System.Text.RegularExpressions;
using System.Threading.Channels;

namespace Chronik.EndToEnd.Tests;

/// <summary>One run of the executable. Signals are sent only to the process that this class has started.</summary>
internal sealed class ChronikProcess : IDisposable
{
    private readonly Channel<string> _output = Channel.CreateUnbounded<string>();
    private readonly Process _process;

    /// <summary>Starts the process. <paramref name="log"/> gets each line of both its streams, on any thread.</summary>
    public ChronikProcess(ProcessStartInfo start, Action<string> log)
    {
        _process = Process.Start(start) ?? throw new InvalidOperationException($"{start.FileName} did not start");
        _process.OutputDataReceived += Log;
        _process.ErrorDataReceived += Log;
        _process.OutputDataReceived += KeepOutput;
        _process.BeginOutputReadLine();
        _process.BeginErrorReadLine();

        void Log(object sender, DataReceivedEventArgs line)
        {
            if (line.Data is not null) log(line.Data);
        }
    }

    public int Id => _process.Id;

    public bool HasExited => _process.HasExited;

    public bool IsKilled { get; private set; }

    /// <summary>A command with a cache folder of its own, so that tests leave the user's alone.</summary>
    public static ProcessStartInfo Command(string file, IEnumerable<string> arguments, string cache)
    {
        ProcessStartInfo start = new(file, arguments) { RedirectStandardOutput = true, RedirectStandardError = true };
        start.Environment[OperatingSystem.IsWindows() ? "LOCALAPPDATA" : "XDG_CACHE_HOME"] = cache;
        return start;
    }

    /// <summary>Waits for a line of the standard output; null if the process ends without one.</summary>
    public async Task<string?> OutputLineAsync(Regex pattern)
    {
        using CancellationTokenSource timeout = new(Eventually.Timeout);
        await foreach (string line in _output.Reader.ReadAllAsync(timeout.Token))
        {
            if (pattern.IsMatch(line)) return line;
        }

        await EndedAsync();
        return null;
    }

    /// <summary>Waits until the process has ended and its log is complete; returns its exit code.</summary>
    public async Task<int> EndedAsync()
    {
        using CancellationTokenSource timeout = new(Eventually.Timeout);
        await _process.WaitForExitAsync(timeout.Token);
        return _process.ExitCode;
    }

    /// <summary>Sends a signal by its name, such as TERM.</summary>
    public Task SignalAsync(string signal) => Shell.RunAsync("/bin/kill", $"-{signal}", $"{Id}");

    /// <summary>Sends SIGKILL unless the process has ended, and waits until its log is complete.</summary>
    public void Kill(bool withChildren = false)
    {
        if (!HasExited)
        {
            IsKilled = true;
            _process.Kill(withChildren);
        }

        _process.WaitForExit();
    }

    public void Dispose() => _process.Dispose();

    private void KeepOutput(object sender, DataReceivedEventArgs line)
    {
        if (line.Data is null) _output.Writer.TryComplete();
        else _output.Writer.TryWrite(line.Data);
    }
}
