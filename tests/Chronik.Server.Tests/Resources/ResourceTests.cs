using System.Net;
using System.Net.Sockets;
using Chronik.Gateway;
using Chronik.Gateway.Tests;
using Chronik.Metadata;
using Chronik.Server.Configuration;
using Chronik.Server.Resources;
using Chronik.Storage;
using Chronik.Storage.Testing;

namespace Chronik.Server.Tests;

/// <summary>The node's use of its limits for open files and memory.</summary>
public sealed class ResourceTests : IDisposable
{
    private readonly string _data = Directory.CreateTempSubdirectory("chronik-resources-").FullName;

    public void Dispose() => Directory.Delete(_data, recursive: true);

    [Fact]
    public void The_limit_of_open_files_is_read_from_the_system()
    {
        string limit = $"{OpenFileLimit.OfProcess()}";
        if (OperatingSystem.IsLinux()) Assert.Matches($"Max open files +{limit} ", File.ReadAllText("/proc/self/limits"));
        else Assert.Equal(OperatingSystem.IsWindows(), limit == $"{int.MaxValue}");
    }

    [Theory]
    [InlineData(256)]
    [InlineData(512)]
    [InlineData(20_000)]
    public void Connections_leave_enough_files_for_the_storage(int limit)
    {
        OpenFiles files = new(limit, new MemoryDisk());
        Assert.True(files.ForClients > 0 && files.ForStorage(0) > 0);
        if (limit < 512) return; // The program itself may need more.
        Assert.True(limit - files.ForClients - files.HttpConnections > limit / 5);
        Assert.True(files.ForStorage(0) + files.HttpConnections < limit);

        // For any number of clients, storage has its share, and some files are left for the write-ahead log.
        Assert.True(files.ForStorage(files.ForClients) >= limit / 16);
        Assert.True(files.ForStorage(files.ForClients) + files.ForPorts < limit - 256);
    }

    [Fact]
    public void A_start_with_too_few_files_names_the_limit_to_raise()
    {
        for (int i = 0; i < 200; i++)
        {
            string log = Directory.CreateDirectory(Path.Combine(_data, "logs", $"{i}")).FullName;
            if (i < 170) File.WriteAllText(Path.Combine(log, "0.log"), "");
        }

        new OpenFiles(650, new MemoryDisk()).RequireEnoughFor(_data); // Empty partitions need no files.
        new OpenFiles(300, new MemoryDisk()).RequireEnoughFor(Path.Combine(_data, "new"));
        ChronikStartException refused =
            Assert.Throws<ChronikStartException>(() => new OpenFiles(600, new MemoryDisk()).RequireEnoughFor(_data));
        Assert.Contains("170 partitions", refused.Message, StringComparison.Ordinal);
        Assert.Contains("the limit of this process is 600. Raise it: ulimit -n", refused.Message, StringComparison.Ordinal);
    }

    [Fact]
    public void Memory_limits_follow_the_limit_of_the_process()
    {
        ChronikOptions options = ChronikOptions.Load(("chronik.gateway.max-request-memory", "1 GiB")); // With the others, 1472 MiB.
        Assert.Same(options, MemoryLimits.Fit(options, 2944L << 20, out string? lowered));
        Assert.Null(lowered);
        ChronikOptions small = MemoryLimits.Fit(options, 368L << 20, out lowered);
        GatewayLimits limits = small.Gateway.Limits;
        Assert.Equal((128L << 20, 64 << 20, 32L << 20), (limits.MaxRequestMemory, limits.MaxRequestBytes, limits.MaxAnswerMemory));
        Assert.Equal((16L << 20, 8L << 20), (small.Groups.Memory.MaxBytes, small.Storage.WalQueueBytes));
        Assert.Contains("chronik.gateway.max-request-memory = 134217728", lowered, StringComparison.Ordinal);
        Assert.Contains("chronik.groups.max-member-memory = 16777216", lowered, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Unread_full_segments_release_their_files()
    {
        const int Segments = 20;
        FileDisk disk = new();
        await using TestCluster rig = new();
        ChronikHost host = await rig.StartAloneAsync(
            [("chronik.retention-check-interval", "100 ms"), ("chronik.snapshot.threshold", "1 MiB")], parts: new() { Disk = disk });
        await TestCluster.CreateTopicAsync(
            host.Node!, "t", 1, 1, new KeyValuePair<string, string?>(TopicConfigs.SegmentBytes, "1048576"),
            new KeyValuePair<string, string?>(TopicConfigs.RetentionMs, "-1"));
        int before = disk.OpenFiles;
        using KafkaClient client = await KafkaClient.ConnectAsync(host.KafkaEndpoints[0]);
        for (int i = 0; i < Segments; i++)
            await client.CallAsync(KafkaClient.Produce("t", KafkaClient.Batch(new string('x', 600_000))), 9);
        await Eventually.TrueAsync(() => disk.OpenFiles < before + Segments);
        for (int i = 0; i < Segments; i++)
        {
            Protocol.Messages.FetchResponse read = await client.CallAsync(KafkaClient.Fetch("t", i), 12);
            Assert.True(read.Responses[0].Partitions[0].Records!.Length > 600_000);
        }

        await Eventually.TrueAsync(() => disk.OpenFiles < before + Segments);
    }

    [Fact]
    public async Task Each_port_limits_its_connections_and_logs_the_reason()
    {
        const int Limit = 512;
        StringWriter said = new();
        TextWriter progress = TextWriter.Synchronized(said);
        await using TestCluster rig = new();
        ChronikHost host = await rig.StartAloneAsync([], progress, new() { Disk = new MemoryDisk(), OpenFiles = Limit });
        OpenFiles files = new(Limit, new MemoryDisk());
        await FillAsync(host.HttpAddress.Port, files.HttpConnections, "connections are open to chronik.http = 127.0.0.1:0", Said);
        await FillAsync(host.KafkaEndpoints[0].Port, files.ForClients, "connections are open", Said);

        string Said()
        {
            lock (progress) return said.ToString(); // Like the writer's own methods.
        }
    }

    [Fact]
    [Trait("Tier", "2")]
    [Trait("Systems", "All")]
    public async Task A_waiting_node_limits_the_time_and_number_of_client_connections()
    {
        const int Limit = 512;
        StringWriter said = new();
        TextWriter progress = TextWriter.Synchronized(said);
        await using TestCluster rig = new();
        ChronikHost host = await rig.BeginAloneAsync(
            [("chronik.cluster.bootstrap-expect", "2"), ("akka.remote.dot-netty.tcp.hostname", "127.0.0.1"), TestCluster.AkkaAt(0)],
            progress, new() { Disk = new MemoryDisk(), OpenFiles = Limit });
        int port = host.KafkaEndpoints[0].Port;
        using TcpClient client = new();
        await client.ConnectAsync(IPAddress.Loopback, port);
        Assert.Equal(0, await client.GetStream().ReadAsync(new byte[1]).AsTask().WaitAsync(Eventually.Timeout));
        await FillAsync(port, new OpenFiles(Limit, new MemoryDisk()).ForClients, "connections wait for this node to start", Said);

        string Said()
        {
            lock (progress) return said.ToString();
        }
    }

    /// <summary>Opens one connection above the limit, and waits until the node has logged why it closes it.</summary>
    private static async Task FillAsync(int port, int most, string why, Func<string> said)
    {
        List<TcpClient> open = new();
        try
        {
            for (int i = 0; i <= most; i++)
            {
                TcpClient client = new();
                open.Add(client);
                try
                {
                    await client.ConnectAsync(IPAddress.Loopback, port);
                }
                catch (SocketException) when (i == most)
                {
                    // The node closed the connection earlier.
                }
            }

            await Eventually.TrueAsync(() => said().Contains($"{most} {why}, all that ulimit -n = 512", StringComparison.Ordinal));
        }
        finally
        {
            foreach (TcpClient client in open) client.Dispose();
        }
    }
}
