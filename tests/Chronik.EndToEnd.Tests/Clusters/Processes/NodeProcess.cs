using System.Collections.Concurrent;
using System.Diagnostics;
using System.Text;
using Chronik.EndToEnd.Tests.Clusters.Wire;
using Chronik.Model;

namespace Chronik.EndToEnd.Tests.Clusters.Processes;

/// <summary>A node with the settings that an operator gives it. It keeps its ports and its folder across restarts.</summary>
internal sealed class NodeProcess(NodeId id, NodePlace place, string folder, Func<IReadOnlyList<string>> clusterArguments)
{
    /// <summary>The password of the user admin, in clusters with logins.</summary>
    public const string AdminPassword = "a-test-password";

    private static readonly HttpClient Http = new() { Timeout = TimeSpan.FromSeconds(2) };

    private readonly ConcurrentQueue<string> _lines = new();
    private ChronikProcess? _process;

    public NodeId Id => id;

    public Address Kafka { get; } = new(place.Host, place.KafkaPort);

    public string Akka { get; } = $"{place.Host}:{place.AkkaPort}";

    public Address AkkaAddress { get; } = new(place.Host, place.AkkaPort);

    /// <summary>The node's data directory; may be a separate mount.</summary>
    public string Data { get; } = Path.Combine(folder, "data");

    /// <summary>The executable for the next start.</summary>
    public string Program { get; set; } = Shell.Chronik;

    /// <summary>Makes the node imitate the last release, which lacks the newest level, from its next start on.</summary>
    public bool IsOld { get; set; }

    /// <summary>Libraries for LD_PRELOAD, separated by colons, from the next start on.</summary>
    public string? Preload { get; set; }

    /// <summary>Further environment variables, from the next start on.</summary>
    public Dictionary<string, string> Variables { get; } = [];

    public bool IsRunning => _process is { HasExited: false };

    public bool HasEndedUnkilled => _process is { HasExited: true, IsKilled: false };

    public int ProcessId => _process!.Id;

    /// <summary>The output of all processes of this node.</summary>
    public IReadOnlyCollection<string> Lines => _lines;

    /// <summary>The address for operators, as HOST:PORT.</summary>
    public string HttpAddress => $"{place.Host}:{place.HttpPort}";

    public string RegistryAddress => $"{place.Host}:{place.RegistryPort}";

    private string HttpBase => $"http://{place.Host}:{place.HttpPort}";

    public void Start()
    {
        Invariant.Require(!IsRunning);
        List<string> command =
        [
            .. place.Prefix, Program,
            "--node-id", id.ToString(), "--data", Data, "--rack", place.Rack, "--kafka", $"{place.Host}:{place.KafkaPort}",
            "--http", $"{place.Host}:{place.HttpPort}", "--akka", Akka,
            .. clusterArguments(),
        ];
        if (place.RegistryPort is not null) command.AddRange(["--registry", RegistryAddress]);
        if (place.LoginPort is not null) command.AddRange(["--kafka", $"{place.LoginProtocol}://{place.Host}:{place.LoginPort}"]);
        ProcessStartInfo start = ChronikProcess.Command(command[0], command.Skip(1), cache: folder);
        // Nodes run for seconds only, so no code is worth a second compilation.
        start.Environment["DOTNET_TC_CallCounting"] = "0";
        if (IsOld) start.Environment["CHRONIK_TEST_MAX_LEVEL"] = $"{FeatureLevel.Oldest}";
        if (Preload is not null) start.Environment["LD_PRELOAD"] = Preload;
        foreach ((string name, string value) in Variables) start.Environment[name] = value;
        _lines.Enqueue("--- started");
        _process = new ChronikProcess(start, _lines.Enqueue);
    }

    /// <summary>Waits until the node is ready.</summary>
    public Task ReadyAsync() => PassesAsync("/health/ready", "serves");

    /// <summary>Waits until the process answers, ready or not.</summary>
    public Task LiveAsync() => PassesAsync("/health/live", "runs");

    /// <summary>Waits until the process ends by itself; returns its exit code.</summary>
    public Task<int> EndedAsync() => _process!.EndedAsync();

    /// <summary>SIGKILL.</summary>
    public void Kill() => _process?.Kill();

    /// <summary>SIGSTOP.</summary>
    public Task PauseAsync() => _process!.SignalAsync("STOP");

    /// <summary>SIGCONT.</summary>
    public Task ResumeAsync() => _process!.SignalAsync("CONT");

    /// <summary>Sends SIGTERM, and waits for the end.</summary>
    public async Task<int> StopAsync()
    {
        await _process!.SignalAsync("TERM");
        return await EndedAsync();
    }

    /// <summary>A client for the HTTP port and the registry, which logs in if the node has logins.</summary>
    public HttpClient NewHttpClient()
    {
        HttpClient http = new() { Timeout = Http.Timeout };
        if (place.LoginPort is null) return http;
        http.DefaultRequestHeaders.Authorization = new("Basic", Convert.ToBase64String(Encoding.UTF8.GetBytes($"admin:{AdminPassword}")));
        return http;
    }

    /// <summary>The node's Prometheus metrics; empty when it does not answer.</summary>
    public async Task<string> MetricsAsync()
    {
        try
        {
            using HttpClient http = NewHttpClient();
            return await http.GetStringAsync(new Uri($"{HttpBase}/metrics"));
        }
        catch (Exception e) when (e is HttpRequestException or TaskCanceledException)
        {
            return "";
        }
    }

    /// <summary>Waits until a path of the HTTP port answers with success.</summary>
    public Task PassesAsync(string path, string what) => Eventually.TrueAsync(async () =>
    {
        if (!IsRunning) throw new InvalidOperationException($"node {id} has ended");
        try
        {
            using HttpResponseMessage answer = await Http.GetAsync(new Uri($"{HttpBase}{path}"));
            return answer.IsSuccessStatusCode;
        }
        catch (Exception e) when (e is HttpRequestException or TaskCanceledException)
        {
            return false;
        }
    }, $"node {id} {what}");
}

/// <param name="Host">The node's address.</param>
/// <param name="KafkaPort">The port for clients.</param>
/// <param name="AkkaPort">The port for other nodes.</param>
/// <param name="HttpPort">The port for health checks.</param>
/// <param name="Prefix">A command in front of the node's own, such as one that enters a network namespace.</param>
internal sealed record NodePlace(string Host, int KafkaPort, int AkkaPort, int HttpPort, IReadOnlyList<string> Prefix)
{
    /// <summary>The node's rack; empty for none.</summary>
    public string Rack { get; init; } = "";

    /// <summary>The port of the schema registry; null for none.</summary>
    public int? RegistryPort { get; init; }

    /// <summary>A second port for clients, with logins; null for none. A node with ACLs needs one for its super user.</summary>
    public int? LoginPort { get; init; }

    public string LoginProtocol { get; init; } = "SASL_PLAINTEXT";
}
