using System.Diagnostics;
using System.Text.RegularExpressions;

namespace Chronik.EndToEnd.Tests.Standalone;

/// <summary>Follows the pages on security: runs each command, and restarts the broker with each configuration.</summary>
/// <remarks>Only places differ from the page: addresses are on loopback, ports are free ones, and /etc/chronik is elsewhere.</remarks>
public sealed partial class SecurityPageTests : IDisposable
{
    private const string RunningCluster = "# Secure a running cluster";

    /// <summary>These sections begin with a new broker without security. In the others, settings add to those before.</summary>
    private static readonly string[] NewBeginnings = ["## Secure a new cluster", "## Kafka clients", RunningCluster];

    private readonly string _folder = Directory.CreateTempSubdirectory("chronik-page-").FullName;
    private readonly Dictionary<string, int> _ports = [];
    private List<string> _arguments = [];
    private Process? _broker;
    private int _files;

    public void Dispose()
    {
        Stop();
        Directory.Delete(_folder, recursive: true);
    }

    [ClientFact(Client.Kcat)]
    [Trait("Tier", "3")]
    public async Task All_commands_work_as_printed_and_leave_no_endpoint_open()
    {
        await SecureNewClusterAsync();
        await FollowAsync(Page("reference/security.md"));
        await FollowAsync(Page("operate/secure-a-running-cluster.md"));
        AssertNoEndpointIsOpen();
    }

    [ClientFact(Client.Kcat)]
    [Trait("Tier", "2")]
    public async Task The_commands_for_TLS_and_the_first_login_work_as_printed()
    {
        await SecureNewClusterAsync();
        await FollowAsync(Before("The broker reads the file once", Page("reference/security.md")));
    }

    private static string Page(string name) => File.ReadAllText(Path.Combine(Shell.Repository, "docs", name));

    private static string Before(string text, string page) => page[..page.IndexOf(text, StringComparison.Ordinal)];

    /// <summary>Also creates the certificates that all other sections use.</summary>
    private async Task SecureNewClusterAsync()
    {
        await FollowAsync(Page("operate/security.md"));
        AssertNoEndpointIsOpen();
    }

    private void AssertNoEndpointIsOpen()
    {
        string[] endpoints = [.. File.ReadLines(Path.Combine(_folder, "log")).Where(line => line.Contains(" endpoint "))];
        Assert.Equal(3, endpoints.Length);
        Assert.All(endpoints, line => Assert.Matches("with TLS, admits (clients|callers|nodes) with", line));
    }

    private async Task FollowAsync(string page)
    {
        string shell = $"set -eu; cd '{_folder}'; export CHRONIK_PROFILES=$PWD/profiles; chronik() {{ '{Shell.Chronik}' \"$@\"; }}\n";
        foreach (Match part in Part().Matches(page))
        {
            string code = Here(part.Groups["code"].Value);
            if (NewBeginnings.Contains(part.Value)) _arguments = [.. Plain(), "--data", $"data-{_files}"];
            else if (part.Groups["language"].Value == "hocon") await RestartAsync([.. _arguments, "--config", FileWith(code)]);
            else if (part.Groups["language"].Value == "sh") await RunAsync(shell, code);
        }
    }

    /// <summary>A block may end with the start of a broker, which then keeps running.</summary>
    private async Task RunAsync(string shell, string code)
    {
        Match start = Start().Match(code);
        await Shell.RunAsync("bash", "-c", shell + (start.Success ? code[..start.Index] : code));
        if (start.Success) await RestartAsync([.. Plain(), .. start.Value.Split(' ')[1..]]);
    }

    /// <summary>The defaults, with a port for nodes.</summary>
    private string[] Plain() =>
    [
        "--config", FileWith(Here("""
            chronik { kafka.listeners = ["127.0.0.1:9092"], http = "127.0.0.1:9644", storage.reserve-bytes = 64 MiB }
            akka.remote.dot-netty.tcp { hostname = "127.0.0.1", port = 9192 }
            """)),
    ];

    private string Here(string text) => Port().Replace(text, port => $"{PortFor(port.Value)}")
        .Replace("0.0.0.0", "127.0.0.1").Replace("kafka1.example", "127.0.0.1").Replace("/etc/chronik", _folder);

    private int PortFor(string printed) => _ports.TryGetValue(printed, out int port) ? port : _ports[printed] = FreePort.Next();

    private string FileWith(string text)
    {
        string file = Path.Combine(_folder, $"{++_files}.conf");
        File.WriteAllText(file, text);
        return file;
    }

    private async Task RestartAsync(List<string> arguments)
    {
        Stop();
        _arguments = arguments;
        string log = Path.Combine(_folder, "log");
        await File.WriteAllTextAsync(log, "");
        ProcessStartInfo start = new("bash", ["-c", "exec \"$@\" >log 2>&1", "bash", Shell.Chronik, .. arguments]);
        (start.WorkingDirectory, start.Environment["XDG_CACHE_HOME"]) = (_folder, _folder);
        Process broker = _broker = Process.Start(start)!;
        await Eventually.GetAsync(() => File.ReadAllTextAsync(log), text => text.Contains("chronik ready") || broker.HasExited);
        Assert.False(broker.HasExited, await File.ReadAllTextAsync(log));
    }

    private void Stop()
    {
        _broker?.Kill();
        _broker?.WaitForExit();
        _broker?.Dispose();
        _broker = null;
    }

    [GeneratedRegex(@"^##? [^\n]*|^```(?<language>\w+)\n(?<code>.*?)^```", RegexOptions.Multiline | RegexOptions.Singleline)]
    private static partial Regex Part();

    [GeneratedRegex("^chronik --config .*", RegexOptions.Multiline)]
    private static partial Regex Start();

    [GeneratedRegex(@"\b9(09\d|192|644)\b")]
    private static partial Regex Port();
}
