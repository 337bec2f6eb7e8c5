using System.Net;
using Chronik.Server.Configuration;

namespace Chronik.Server.Tests;

/// <summary>What /health/ready promises and reports.</summary>
public sealed class ReadinessTests
{
    [Fact]
    public async Task A_node_that_is_ready_serves_metrics_even_if_it_is_still_building_them()
    {
        using HeldLog log = new();
        await using TestCluster rig = new();
        ChronikHost host = await rig.StartAloneAsync([], log);
        using HttpClient http = new() { BaseAddress = host.HttpAddress };
        Assert.Equal("ready\n", await http.GetStringAsync("/health/ready"));
        Task<string> metrics = http.GetStringAsync("/metrics");
        Assert.Equal("live\n", await http.GetStringAsync("/health/live"));
        log.Released.SetResult();
        Assert.Contains("chronik_ready", await metrics, StringComparison.Ordinal);
    }

    [Fact]
    public async Task An_open_port_for_nodes_beside_logins_stops_the_start_and_on_the_way_to_a_secret_is_named_by_the_health_check()
    {
        using Logins.SecretFile secret = new(new string('s', 32));
        (string, string)[] settings =
        [
            ("chronik.kafka.listeners", "SASL_PLAINTEXT://127.0.0.1:0"),
            ("akka.remote.dot-netty.tcp.hostname", "127.0.0.1"), TestCluster.AkkaAt(0),
        ];
        using StringWriter log = new();
        await using TestCluster rig = new() { Adjust = WithOpenPort };
        ChronikStartException refused = await Assert.ThrowsAsync<ChronikStartException>(() => rig.StartAloneAsync(settings));
        Assert.Contains("set chronik.cluster.secret-file", refused.Message, StringComparison.Ordinal);
        ChronikHost host =
            await rig.StartAloneAsync([.. settings, ("chronik.cluster.secret-file", secret.Name), ("chronik.cluster.tls", "send")], log);
        using HttpClient http = new() { BaseAddress = host.HttpAddress };
        await Eventually.GetAsync(
            () => http.GetStringAsync("/health/ready"),
            answer => answer == "ready, but anybody can join as a node: set chronik.cluster.tls = require when all nodes send with TLS\n");
        await host.StopAsync();
        Assert.Matches("Warning chronik: the endpoint nodes .* set chronik.cluster.tls = require", log.ToString());
    }

    /// <summary>The node takes the port to be on all addresses. Akka listens where its own keys say: on loopback.</summary>
    private static ChronikOptions WithOpenPort(ChronikOptions options)
    {
        Listener open = options.Cluster!.Listener with { Endpoint = new IPEndPoint(IPAddress.Any, 0) };
        return options with { Cluster = options.Cluster with { Listener = open } };
    }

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
