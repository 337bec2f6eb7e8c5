using System.Collections.Concurrent;
using System.Diagnostics;
using System.Text;

namespace Chronik.EndToEnd.Tests.Windows;

/// <summary>A running program whose input and output are pipes of the test. Disposing kills it.</summary>
internal sealed class WineProcess : IAsyncDisposable
{
    private readonly ConcurrentQueue<string?> _errors = new();
    private readonly Process _process;

    public WineProcess(ProcessStartInfo start)
    {
        start.RedirectStandardInput = start.RedirectStandardOutput = start.RedirectStandardError = true;
        start.StandardInputEncoding = start.StandardOutputEncoding = new UTF8Encoding(encoderShouldEmitUTF8Identifier: false);
        _process = Process.Start(start)!;

        // Nothing waits for the end of the errors: unlike Windows, Wine hands this pipe on to every child process.
        _process.ErrorDataReceived += (_, line) => _errors.Enqueue(line.Data);
        _process.BeginErrorReadLine();
    }

    public Task<string> ReadLineAsync() =>
        WithinTimeoutAsync(async () => await _process.StandardOutput.ReadLineAsync() ?? throw Failure("ended its output"));

    /// <summary>Closes the pipe of the output, as <c>head</c> does when it has read enough.</summary>
    public void CloseOutput() => _process.StandardOutput.Close();

    /// <summary>Writes all input, and returns the output when its pipe is closed and the program has succeeded.</summary>
    public Task<string> EndAsync(string input = "") => WithinTimeoutAsync(async () =>
    {
        Task<string> output = _process.StandardOutput.ReadToEndAsync();
        await _process.StandardInput.WriteAsync(input);
        _process.StandardInput.Close();
        int code = await ExitCodeAsync();
        return code == 0 ? await output : throw Failure($"ended with the code {code} and the output \"{await output}\"");
    });

    /// <remarks>WaitForExitAsync would also wait for the end of the errors.</remarks>
    public async Task<int> ExitCodeAsync()
    {
        bool hasEnded = await Task.Factory.StartNew(() => _process.WaitForExit(Eventually.Timeout), TaskCreationOptions.LongRunning);
        return hasEnded ? _process.ExitCode : throw Failure($"did not end within {Eventually.Timeout}");
    }

    public async ValueTask DisposeAsync()
    {
        _process.Kill();
        await ExitCodeAsync();
        _process.Dispose();
    }

    private async Task<string> WithinTimeoutAsync(Func<Task<string>> read)
    {
        try
        {
            return await read().WaitAsync(Eventually.Timeout);
        }
        catch (TimeoutException)
        {
            throw Failure($"did not deliver its output within {Eventually.Timeout}");
        }
    }

    private InvalidOperationException Failure(string what) =>
        new($"{string.Join(' ', _process.StartInfo.ArgumentList)} {what}. Its errors:\n{string.Join('\n', _errors)}");
}
