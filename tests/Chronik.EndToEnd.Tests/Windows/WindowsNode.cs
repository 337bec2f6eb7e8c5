namespace Chronik.EndToEnd.Tests.Windows;

/// <summary>chronik.exe as a single node. It keeps its port and its folder across restarts.</summary>
internal sealed class WindowsNode(WinePrefix wine, string data, params string[] options) : IAsyncDisposable
{
    private WineProcess? _process;

    public string Bootstrap { get; } = $"127.0.0.1:{FreePort.Next()}";

    public async Task StartAsync()
    {
        _process = wine.Start(WinePrefix.Chronik, ["--data", data, "--kafka", Bootstrap, "--http", "127.0.0.1:0", .. options]);
        Assert.StartsWith("chronik ready: ", await _process.ReadLineAsync(), StringComparison.Ordinal);
    }

    public async Task KillAsync()
    {
        if (_process is not null) await _process.DisposeAsync();
        _process = null;
    }

    /// <summary>Runs a command of chronik.exe against this node, and returns its output.</summary>
    /// <param name="command">Words, separated by spaces.</param>
    public Task<string> RunAsync(string command, string input = "") =>
        wine.RunChronikAsync([.. command.Split(' '), "-b", Bootstrap], input);

    public async ValueTask DisposeAsync() => await KillAsync();
}
