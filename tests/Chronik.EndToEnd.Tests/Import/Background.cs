using System.Collections.Concurrent;
using System.Diagnostics;

namespace Chronik.EndToEnd.Tests.Import;

/// <summary>A program that runs beside the test, with an input that stays open. Disposing of it kills it and its children.</summary>
internal sealed class Background : IDisposable
{
    private readonly ConcurrentQueue<string> _lines = new();
    private readonly ChronikProcess _process;

    public Background(string file, params string[] arguments) => _process = new ChronikProcess(
        new ProcessStartInfo(file, arguments) { RedirectStandardInput = true, RedirectStandardOutput = true, RedirectStandardError = true },
        _lines.Enqueue);

    public int Id => _process.Id;

    public bool HasExited => _process.HasExited;

    /// <summary>The lines of both its streams.</summary>
    public IEnumerable<string> Lines => _lines;

    public string Output => string.Join('\n', _lines);

    public Task PrintsAsync(string text) =>
        Eventually.GetAsync(() => Task.FromResult(Output), all => all.Contains(text, StringComparison.Ordinal), $"'{text}' is printed");

    public async Task SucceedsAsync() => Assert.True(await _process.EndedAsync() == 0, Output);

    /// <summary>Sends SIGTERM, and waits for the end.</summary>
    public async Task StopAsync()
    {
        await _process.SignalAsync("TERM");
        await _process.EndedAsync();
    }

    public void Kill() => _process.Kill();

    public void Dispose()
    {
        _process.Kill(withChildren: true);
        _process.Dispose();
    }
}
