using System.Diagnostics;

namespace Samples.Tests;

/// <summary>A process of the sample Accounts.</summary>
internal sealed class AccountsNode : IDisposable
{
    private readonly DirectoryInfo _folder = Directory.CreateTempSubdirectory("Accounts-");
    private readonly List<string> _lines = [];
    private readonly Process _process;
    private readonly SemaphoreSlim _newLines = new(0);

    public AccountsNode(int node, int[] actorPorts, int[] brokerPorts)
    {
        string folder = AppContext.BaseDirectory.Replace("Samples.Tests", "Accounts", StringComparison.Ordinal);
        string[] ports = ["--actor-ports", string.Join(',', actorPorts), "--broker-ports", string.Join(',', brokerPorts)];
        string[] options = ["--node", $"{node}", .. ports, "--Logging:LogLevel:Default", "Warning"]; // A failed test shows the output.
        _process = Process.Start(new ProcessStartInfo("dotnet", [Path.Combine(folder, "Accounts.dll"), .. options])
        {
            WorkingDirectory = _folder.FullName,
            RedirectStandardInput = true,
            RedirectStandardOutput = true,
        })!;
        _process.OutputDataReceived += (_, output) =>
        {
            lock (_lines) _lines.Add(output.Data ?? "The node has ended.");
            _newLines.Release();
        };
        _process.BeginOutputReadLine();
    }

    public void Type(string line) => _process.StandardInput.WriteLine(line);

    public string[] Lines(string prefix)
    {
        lock (_lines) return [.. _lines.Where(line => line.StartsWith(prefix, StringComparison.Ordinal))];
    }

    public async Task<string[]> WaitForLinesAsync(string prefix, int count)
    {
        using CancellationTokenSource timeout = new(TimeSpan.FromSeconds(90));
        try
        {
            while (Lines(prefix).Length < count) await _newLines.WaitAsync(timeout.Token);
            return Lines(prefix);
        }
        catch (OperationCanceledException)
        {
            throw new TimeoutException($"Fewer than {count} lines start with \"{prefix}\":\n{string.Join('\n', Lines(""))}");
        }
    }

    public void Kill()
    {
        _process.Kill();
        _process.WaitForExit();
    }

    public void Dispose()
    {
        Kill();
        _process.Dispose();
        _newLines.Dispose();
        _folder.Delete(recursive: true);
    }
}
