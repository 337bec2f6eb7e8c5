namespace Chronik.EndToEnd.Tests.Standalone;

/// <summary><c>chronik local</c>, as deploy/local/cluster calls it.</summary>
[Trait("Tier", "2")]
public sealed class LocalClusterTests : IDisposable
{
    private readonly string _folder = Directory.CreateTempSubdirectory("chronik-local-").FullName;
    private readonly string _kafka = $"{FreePort.Next()}";
    private readonly string _akka = $"{FreePort.Next()}";
    private readonly string _http = $"{FreePort.Next()}";

    private string Profiles => $"CHRONIK_PROFILES={Path.Combine(_folder, "profiles")}";

    public void Dispose() => Directory.Delete(_folder, recursive: true);

    [Fact]
    public async Task A_node_is_started_killed_restarted_paused_and_stopped()
    {
        string address = $"kafka 127.0.0.1:{_kafka}, http://127.0.0.1:{_http}";
        try
        {
            // Neither the number of nodes nor the options of a failed start are kept.
            await Assert.ThrowsAsync<InvalidOperationException>(() => RunAsync("up", "1", "--", "--set", "chronik.typo=1"));
            Assert.Empty(Directory.GetFiles(_folder));
            Assert.Equal($"node 1 serves: {address}\nbootstrap: 127.0.0.1:{_kafka}\n", await RunAsync("up", "1", "--", "--rack", "a"));
            Assert.Matches($"^node 1: {address}: serves, process [0-9]+\n$", await RunAsync("status"));
            Assert.Equal(["--rack", "a"], await File.ReadAllLinesAsync(Path.Combine(_folder, "options")));
            await Shell.RunAsync("env", Profiles, Shell.Chronik, "topic", "list", "--profile", "local");
            await RunAsync("kill", "1");
            await RunAsync("restart", "1");
            await RunAsync("pause", "1");
            Assert.Contains("paused", await RunAsync("status"), StringComparison.Ordinal);
            await RunAsync("resume", "1");
            Assert.Contains("chronik ready: ", await RunAsync("logs", "1"), StringComparison.Ordinal);
            Assert.Equal(2, File.ReadLines(Path.Combine(_folder, "1", "log")).Count(line => line.Contains("chronik ready: ")));
        }
        finally
        {
            await RunAsync("down");
        }

        Assert.Empty(Directory.GetFiles(Path.Combine(_folder, "profiles")));
        Assert.Equal($"node 1: {address}: down\n", await RunAsync("status"));
        Assert.Contains("stopped", await RunAsync("logs", "1"), StringComparison.Ordinal); // In order.
    }

    [Fact]
    public async Task Nodes_with_logins_get_a_secret()
    {
        try
        {
            await RunAsync("up", "1", "--", "--set", "chronik.broker.listener.security.protocol.map=PLAINTEXT:SASL_PLAINTEXT");
            Assert.Contains("admits nodes with the cluster's secret", await RunAsync("logs", "1"), StringComparison.Ordinal);
        }
        finally
        {
            await RunAsync("down");
        }
    }

    private Task<string> RunAsync(params string[] command) => Shell.RunAsync("env",
    [
        $"CHRONIK_CLUSTER={_folder}", $"CHRONIK_KAFKA_PORT={_kafka}", $"CHRONIK_AKKA_PORT={_akka}", $"CHRONIK_HTTP_PORT={_http}",
        Profiles, Path.Combine(Shell.Repository, "deploy", "local", "cluster"), .. command,
    ]);
}
