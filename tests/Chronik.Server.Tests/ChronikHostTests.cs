using System.Net;
using System.Net.Sockets;
using Akka.Actor;
using Chronik.Server.Configuration;
using Chronik.Server.Hosting;
using Chronik.Storage.Testing;
using Microsoft.Extensions.Time.Testing;

namespace Chronik.Server.Tests;

public sealed class ChronikHostTests : IDisposable
{
    private readonly string _folder = Directory.CreateTempSubdirectory("chronik-host-").FullName;

    private string Data => Path.Combine(_folder, "data");

    public void Dispose() => Directory.Delete(_folder, recursive: true);

    [Fact]
    public async Task A_node_serves_health_metrics_and_Kafka_and_stops()
    {
        await using ChronikHost host = await StartAsync();
        await host.Ready.WaitAsync(Eventually.Timeout);
        Assert.All(host.KafkaEndpoints, e => Assert.NotEqual(0, e.Port));
        Assert.Matches(@"^chronik ready: kafka 127\.0\.0\.1:\d+, http http://127\.0\.0\.1:\d+, data \S+ \(\d+\.\d s\)$", host.ReadyLine);
        Assert.Equal((HttpStatusCode.OK, "live\n"), await GetAsync(host, "/health/live"));
        Assert.Equal((HttpStatusCode.OK, "ready\n"), await GetAsync(host, "/health/ready"));
        Assert.Equal(HttpStatusCode.NotFound, (await GetAsync(host, "/elsewhere")).Status);

        // The metrics appear moments after the node is ready, and no event reports that.
        (_, string metrics) = await Eventually.GetAsync(() => GetAsync(host, "/metrics"), answer => answer.Status == HttpStatusCode.OK);
        Assert.Contains("# TYPE chronik_partitions gauge\n", metrics, StringComparison.Ordinal);
        Assert.Contains("chronik_disk_free_bytes", metrics, StringComparison.Ordinal);

        await AskVersionsAsync(host);
        await host.StopAsync().WaitAsync(Eventually.Timeout);
        await host.Ended.WaitAsync(Eventually.Timeout);
    }

    [Fact]
    public async Task Actors_have_their_own_threads_on_Linux()
    {
        await using ChronikHost host = await StartAsync();

        // The thread pool takes a step while other tests keep all actor threads busy.
        await Eventually.GetAsync(ThreadOfStepAsync, name => OperatingSystem.IsLinux() == (name == "chronik-actors"));

        Task<string?> ThreadOfStepAsync()
        {
            TaskCompletionSource<string?> name = new(TaskCreationOptions.RunContinuationsAsynchronously);
            host.Actors.Dispatchers.DefaultGlobalDispatcher.Schedule(() => name.SetResult(Thread.CurrentThread.Name));
            return name.Task;
        }
    }

    [Fact]
    public async Task Durations_have_buckets_in_seconds_and_every_metric_has_a_help_text()
    {
        await using ChronikHost host = await StartAsync();
        await host.Ready.WaitAsync(Eventually.Timeout);
        await MetricsWithAsync(host, "chronik_ready"); // Earlier requests are not measured.
        await AskVersionsAsync(host);
        const string Latency = "chronik_gateway_latency_seconds_bucket";
        string metrics = await MetricsWithAsync(host, Latency);
        string[] lines = metrics.Split('\n', StringSplitOptions.RemoveEmptyEntries);
        HashSet<string> helped =
            lines.Where(l => l.StartsWith("# HELP ", StringComparison.Ordinal)).Select(l => l.Split(' ')[2]).ToHashSet();
        Assert.All(lines.Where(l => l.StartsWith("# TYPE ", StringComparison.Ordinal)), l => Assert.Contains(l.Split(' ')[2], helped));
        List<string> buckets = lines.Where(l => l.StartsWith(Latency, StringComparison.Ordinal)).ToList();
        Assert.Contains(buckets, l => l.Contains("le=\"0.001\"", StringComparison.Ordinal));
        Assert.DoesNotContain(buckets, l => l.Contains("le=\"7500\"", StringComparison.Ordinal));
    }

    [Fact]
    public async Task Each_node_of_a_process_has_its_own_metrics()
    {
        await using ChronikHost host = await StartAsync();
        await using (ChronikHost other = await StartAsync(("chronik.data", Path.Combine(_folder, "other"))))
        {
            await host.Ready.WaitAsync(Eventually.Timeout);
            await other.Ready.WaitAsync(Eventually.Timeout);
            await MetricsWithAsync(host, "chronik_ready");
            await AskVersionsAsync(other);
            await AskVersionsAsync(other);
        }

        await AskVersionsAsync(host);
        await MetricsWithAsync(host, "chronik_gateway_latency_seconds_count");
        string metrics = await MetricsWithAsync(host, "chronik_gateway_requests_total{");
        Assert.Matches(@"\nchronik_gateway_latency_seconds_count\{[^}]*api=""ApiVersions""[^}]*\} 1\n", metrics);
        Assert.Matches(@"\nchronik_gateway_requests_total\{[^}]*api=""ApiVersions""[^}]*\} 1\n", metrics);
    }

    [Fact]
    public async Task A_node_restarts_with_its_folder()
    {
        string cluster;
        Assert.False(DataFolder.HasData(Data));
        await using (ChronikHost first = await StartAsync())
        {
            await first.Ready.WaitAsync(Eventually.Timeout);
            cluster = first.Node!.ClusterId;
            Assert.True(DataFolder.HasData(Data));
        }

        await using ChronikHost second = await StartAsync();
        await second.Ready.WaitAsync(Eventually.Timeout);
        Assert.Equal(cluster, second.Node!.ClusterId);
    }

    [Fact]
    [Trait("Tier", "2")]
    [Trait("Systems", "All")]
    public async Task A_node_releases_its_folder_although_an_actor_does_not_end()
    {
        StringWriter said = new() { NewLine = "\n" };
        ManualResetEventSlim goOn = new(); // Not disposed of, because the actor uses it until it ends.
        ChronikHost host = await ChronikHost.StartAsync(Options(), TextWriter.Synchronized(said));
        await host.Ready.WaitAsync(Eventually.Timeout);
        TaskCompletionSource begun = new(TaskCreationOptions.RunContinuationsAsynchronously);
        (await host.Node!.ActorOfAsync(Props.Create(() => new Busy(begun)), "busy")).Tell(goOn);
        await begun.Task.WaitAsync(Eventually.Timeout); // Otherwise the stop could come first.
        try
        {
            await host.StopAsync().WaitAsync(Eventually.Timeout);
            await host.Ended.WaitAsync(Eventually.Timeout);
            Assert.Contains("chronik: stopping: ", said.ToString(), StringComparison.Ordinal);
            await using ChronikHost next = await StartAsync();
            await next.Ready.WaitAsync(Eventually.Timeout);
        }
        finally
        {
            goOn.Set();
        }
    }

    [Fact]
    public async Task A_node_stopped_before_it_is_ready_reports_that()
    {
        ChronikHost host = await StartAsync(
            ("chronik.cluster.bootstrap-expect", "2"), ("akka.remote.dot-netty.tcp.hostname", "127.0.0.1"),
            ("akka.remote.dot-netty.tcp.port", "0"));
        await host.StopAsync().WaitAsync(Eventually.Timeout);
        await Assert.ThrowsAsync<ChronikStartException>(() => host.Ready.WaitAsync(Eventually.Timeout));
    }

    [Fact]
    public async Task A_port_in_use_is_named_and_nothing_is_created()
    {
        using TcpListener taken = new(IPAddress.Loopback, 0);
        taken.Start();
        string address = taken.LocalEndpoint.ToString()!;
        ChronikStartException kafka = await RefusedAsync(("chronik.kafka.listeners", $"[\"{address}\"]"));
        Assert.Contains($"chronik.kafka.listeners = {address}", kafka.Message, StringComparison.Ordinal);
        ChronikStartException http = await RefusedAsync(("chronik.http", address));
        Assert.Contains($"chronik.http = {address}", http.Message, StringComparison.Ordinal);
        Assert.False(Directory.Exists(Data));
    }

    [Fact]
    public async Task A_folder_in_use_is_refused()
    {
        await using ChronikHost host = await StartAsync();
        ChronikStartException refused = await RefusedAsync();
        Assert.Contains(Data, refused.Message, StringComparison.Ordinal);
        await host.Ready.WaitAsync(Eventually.Timeout);
    }

    [Fact]
    public async Task Another_nodes_folder_is_refused_and_not_changed()
    {
        await using (ChronikHost host = await StartAsync())
        {
            await host.Ready.WaitAsync(Eventually.Timeout);
        }

        List<string> before = Snapshot();
        ChronikStartException refused = await RefusedAsync(("chronik.node-id", "5"));
        Assert.Contains("5", refused.Message, StringComparison.Ordinal);
        Assert.Contains("node-id", refused.Message, StringComparison.Ordinal);
        Assert.Equal(before, Snapshot());
    }

    [Fact]
    public async Task A_folder_that_cannot_be_created_is_refused()
    {
        await File.WriteAllTextAsync(Data, "a file where the folder should be");
        ChronikStartException refused = await RefusedAsync();
        Assert.Contains(Data, refused.Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_node_whose_storage_failed_is_not_ready_and_says_why()
    {
        MemoryDisk disk = new();
        StringWriter said = new() { NewLine = "\n" };
        await using ChronikHost host = await ChronikHost.StartAsync(Options(), TextWriter.Synchronized(said), disk);
        await host.Ready.WaitAsync(Eventually.Timeout);
        disk.Fault = (_, operation, _) => operation == DiskOperation.Sync ? new IOException("no luck") : null;
        using TcpClient client = new();
        await client.ConnectAsync(host.KafkaEndpoints[0]);
        // Metadata, version 4, for a topic that does not exist. Creating it is a write.
        await client.GetStream().WriteAsync(
            new byte[] { 0, 0, 0, 18, 0, 3, 0, 4, 0, 0, 0, 7, 255, 255, 0, 0, 0, 1, 0, 1, (byte)'t', 1 });
        (HttpStatusCode Status, string Text) answer =
            await Eventually.GetAsync(() => GetAsync(host, "/health/ready"), ready => ready.Status != HttpStatusCode.OK);
        Assert.Equal((HttpStatusCode.ServiceUnavailable, "the storage failed: no luck\n"), answer);
        Assert.Equal((HttpStatusCode.OK, "live\n"), await GetAsync(host, "/health/live"));

        // The line is written a moment after the failure is detected.
        const string Line = "the storage failed, nothing is written until the next start: no luck";
        await Eventually.TrueAsync(() => said.ToString().Contains(Line, StringComparison.Ordinal));
    }

    /// <summary>A timer would delay every start, and with it every test that uses Chronik.Testing.</summary>
    [Fact]
    public async Task A_start_waits_for_no_election_timeout()
    {
        HostParts parts = new() { Disk = new MemoryDisk(), Time = new FakeTimeProvider() }; // Time stands still.
        await using ChronikHost host = await ChronikHost.StartAsync(Options(), TextWriter.Null, parts);
        await host.Ready.WaitAsync(Eventually.Timeout);
        await AskVersionsAsync(host);
    }

    [Fact]
    public async Task A_full_disk_and_its_end_are_logged_once()
    {
        MemoryDisk disk = new();
        StringWriter said = new() { NewLine = "\n" };
        await using ChronikHost host = await ChronikHost.StartAsync(Options(), TextWriter.Synchronized(said), disk);
        await host.Ready.WaitAsync(Eventually.Timeout);
        disk.Free = 1 << 20;
        const string Refusing = "ready, but produce is refused: 1048576 bytes free, chronik.storage.reserve-bytes = 67108864\n";
        await Eventually.GetAsync(ReadinessAsync, text => text == Refusing);
        disk.Free = 1 << 30;
        await Eventually.GetAsync(ReadinessAsync, text => text == "ready\n");
        IEnumerable<string> lines = said.ToString().Split('\n').Where(line => line.Contains("produce is", StringComparison.Ordinal));
        Assert.Equal(
            ["Warning chronik: produce is refused: 1048576 bytes are free, chronik.storage.reserve-bytes = 67108864",
                "Warning chronik: produce is accepted again: 1073741824 bytes are free, chronik.storage.reserve-bytes = 67108864"],
            lines.Select(line => line[(line.IndexOf(' ', StringComparison.Ordinal) + 1)..]));

        // Consumers are still served, so a load balancer must keep the node.
        async Task<string> ReadinessAsync()
        {
            (HttpStatusCode status, string text) = await GetAsync(host, "/health/ready");
            Assert.Equal(HttpStatusCode.OK, status);
            return text;
        }
    }

    private ChronikOptions Options(params (string Key, string Value)[] values) => ChronikOptions.Load(
    [
        ("chronik.data", Data),
        ("chronik.kafka.listeners", "[\"127.0.0.1:0\"]"),
        ("chronik.http", "127.0.0.1:0"),
        ("chronik.storage.reserve-bytes", "64 MiB"),
        .. values,
    ]);

    private Task<ChronikHost> StartAsync(params (string Key, string Value)[] values) =>
        ChronikHost.StartAsync(Options(values), TextWriter.Null);

    private async Task<ChronikStartException> RefusedAsync(params (string Key, string Value)[] values)
    {
        ChronikStartException refused = await Assert.ThrowsAsync<ChronikStartException>(() => StartAsync(values));
        Assert.DoesNotContain('\n', refused.Message);
        return refused;
    }

    private static async Task AskVersionsAsync(ChronikHost host)
    {
        using TcpClient client = new();
        await client.ConnectAsync(host.KafkaEndpoints[0]);
        // ApiVersions, version 0, correlation 7, no client id.
        await client.GetStream().WriteAsync(new byte[] { 0, 0, 0, 10, 0, 18, 0, 0, 0, 0, 0, 7, 255, 255 });
        byte[] answer = new byte[10];
        await client.GetStream().ReadExactlyAsync(answer);
        Assert.Equal([0, 0, 0, 7, 0, 0], answer[4..]);
    }

    /// <summary>A node's metrics, once this one is among them: requests are counted a moment after their answer.</summary>
    private static Task<string> MetricsWithAsync(ChronikHost host, string name) => Eventually.GetAsync(
        async () => (await GetAsync(host, "/metrics")).Text, metrics => metrics.Contains(name, StringComparison.Ordinal), $"{name} exists");

    private static async Task<(HttpStatusCode Status, string Text)> GetAsync(ChronikHost host, string path)
    {
        using HttpClient client = new() { BaseAddress = host.HttpAddress };
        using HttpResponseMessage response = await client.GetAsync(new Uri(path, UriKind.Relative));
        return (response.StatusCode, await response.Content.ReadAsStringAsync());
    }

    /// <summary>An actor that blocks until it may continue.</summary>
    private sealed class Busy : ReceiveActor
    {
        public Busy(TaskCompletionSource begun) => Receive<ManualResetEventSlim>(goOn =>
        {
            begun.SetResult();
            goOn.Wait(Eventually.Timeout);
        });
    }

    private List<string> Snapshot() =>
    [
        .. Directory.EnumerateFiles(_folder, "*", SearchOption.AllDirectories).Order(StringComparer.Ordinal)
            .Select(f => $"{f} {new FileInfo(f).Length} {new FileInfo(f).LastWriteTimeUtc:O}"),
    ];
}
