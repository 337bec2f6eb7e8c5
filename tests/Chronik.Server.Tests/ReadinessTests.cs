using System.Net;
using Chronik.Server.Configuration;

namespace Chronik.Server.Tests;

/// <summary>What /health/ready promises and reports.</summary>
public sealed class ReadinessTests : IDisposable
{
    private readonly string _folder = Directory.CreateTempSubdirectory("chronik-ready-").FullName;

    public void Dispose() => Directory.Delete(_folder, recursive: true);

    [Fact]
    public async Task A_node_that_is_ready_serves_metrics_even_if_it_is_still_building_them()
    {
        using HeldLog log = new();
        await using ChronikHost host = await ChronikHost.StartAsync(Options(), log);
        using HttpClient http = new() { BaseAddress = host.HttpAddress };
        await host.Ready.WaitAsync(Eventually.Timeout);
        Assert.Equal("ready\n", await http.GetStringAsync("/health/ready"));
        Task<string> metrics = http.GetStringAsync("/metrics");
        Assert.Equal("live\n", await http.GetStringAsync("/health/live"));
        log.Released.SetResult();
        Assert.Contains("chronik_ready", await metrics, StringComparison.Ordinal);
    }

    [Fact]
    public async Task An_open_port_for_nodes_beside_logins_is_named_in_the_log_and_by_the_health_check()
    {
        ChronikOptions options = Options(
            ("chronik.kafka.listeners", "SASL_PLAINTEXT://127.0.0.1:0"),
            ("akka.remote.dot-netty.tcp.hostname", "127.0.0.1"), ("akka.remote.dot-netty.tcp.port", "0"));

        // The node takes the port to be on all addresses. Akka listens where its own keys say: on loopback.
        Listener open = options.Cluster!.Listener with { Endpoint = new IPEndPoint(IPAddress.Any, 0) };
        options = options with { Cluster = options.Cluster with { Listener = open } };
        using StringWriter log = new();
        await using ChronikHost host = await ChronikHost.StartAsync(options, log);
        await host.Ready.WaitAsync(Eventually.Timeout);
        using HttpClient http = new() { BaseAddress = host.HttpAddress };
        await Eventually.GetAsync(
            () => http.GetStringAsync("/health/ready"),
            answer => answer == "ready, but anybody can join as a node: set chronik.cluster.tls = require\n");
        await host.StopAsync();
        Assert.Matches("Warning chronik: the endpoint nodes .* set chronik.cluster.tls = require", log.ToString());
    }

    private ChronikOptions Options(params (string, string)[] more) => ChronikOptions.Load(
    [
        ("chronik.data", _folder), ("chronik.kafka.listeners", "127.0.0.1:0"), ("chronik.http", "127.0.0.1:0"),
        ("chronik.storage.reserve-bytes", "64 MiB"), .. more,
    ]);

    /// <summary>Holds the node at the line that it logs after it has become ready, and before it builds its metrics.</summary>
    private sealed class HeldLog : StringWriter
    {
        public TaskCompletionSource Released { get; } = new();

        public override void WriteLine(string? value)
        {
            if (value!.Contains("ready: version", StringComparison.Ordinal)) Released.Task.Wait(Eventually.Timeout);
        }
    }
}
