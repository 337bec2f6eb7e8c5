namespace Chronik.EndToEnd.Tests.Windows;

/// <summary>The self-contained build for Windows, under Wine. The tests share one prefix, and run one after another.</summary>
[Trait("Tier", "3")]
public sealed class WindowsTests(WinePrefix wine) : IClassFixture<WinePrefix>
{
    private const string Greeting = "Grüße aus Łódź, 世界";

    [WineFact]
    [Trait("Tier", "2")]
    public async Task A_node_serves_kcat_and_has_all_records_after_a_kill()
    {
        string records = Lines(0, 5_000);
        await using WindowsNode node = new(wine, "killed Jörg", "--set", "chronik.broker.log.segment.bytes=1048576");
        await node.StartAsync();
        await ProduceAsync(node.Bootstrap, records);
        Assert.Equal(records, await ConsumeAsync(node.Bootstrap));
        await node.KillAsync();
        await node.StartAsync();
        Assert.Equal(records, await ConsumeAsync(node.Bootstrap));
    }

    [WineFact]
    public async Task A_local_cluster_keeps_its_records_when_a_node_is_killed_and_restarted()
    {
        int port = FreePort.Next(count: 9);
        string brokers = $"127.0.0.1:{port},127.0.0.1:{port + 1},127.0.0.1:{port + 2}";

        // Without a selected profile, `local up` lists all sockets. Wine takes minutes for that while other tests open thousands.
        await RunAsync("profile", "create", "own", "-b", brokers);
        await RunAsync("profile", "use", "own");
        try
        {
            // The output ends only if the nodes have not inherited its pipe. The rack's name has what a shell would misread.
            string up = await LocalAsync("up", "3", "--", "--rack", "\"a & b\"");
            Assert.EndsWith($"bootstrap: {brokers}\r\n", up, StringComparison.Ordinal);
            await ProduceAsync(brokers, Lines(0, 100));
            await LocalAsync("kill", "1");
            await ProduceAsync(brokers, Lines(100, 100));
            await LocalAsync("restart", "1");
            await LocalAsync("kill", "2"); // From here on, no record is committed without the restarted node.
            await ProduceAsync(brokers, Lines(200, 100));
            Assert.Equal(Lines(0, 300), await ConsumeAsync(brokers));
            string status = await wine.RunChronikAsync(["cluster", "status", "--http", $"127.0.0.1:{port + 6}"]);
            Assert.Contains(" a & b ", status, StringComparison.Ordinal);
            Assert.DoesNotContain('\r', status);
            Assert.Contains("chronik ready: ", await LocalAsync("logs", "1"), StringComparison.Ordinal);
            string log = await File.ReadAllTextAsync(Path.Combine(wine.Folder, "cluster Jörg", "1", "log"));
            Assert.Contains(@"cluster Jörg\1\data", log, StringComparison.Ordinal);
        }
        finally
        {
            await LocalAsync("down");
        }

        Assert.Matches(@"^(node \d: .*: down\r\n){3}$", await LocalAsync("status"));

        Task<string> LocalAsync(params string[] command) => RunAsync(["local", "-d", "cluster Jörg", .. command]);

        async Task<string> RunAsync(params string[] command)
        {
            await using WineProcess local = wine.Start(
                WinePrefix.Chronik, command, ("CHRONIK_PROFILES", "local profiles"),
                ("CHRONIK_KAFKA_PORT", $"{port}"), ("CHRONIK_AKKA_PORT", $"{port + 3}"), ("CHRONIK_HTTP_PORT", $"{port + 6}"));
            return await local.EndAsync();
        }
    }

    [WineFact]
    public async Task The_daily_commands_work_with_a_node_on_a_network_share()
    {
        await using WindowsNode node = new(wine, $@"{WinePrefix.Share}\daily");
        await node.StartAsync();
        await node.RunAsync("topic create orders -p 1");
        Assert.Equal("orders\t1\t1\n", await node.RunAsync("topic list"));
        await node.RunAsync("produce orders -k Jörg", $"{Greeting}\r\n");
        Assert.Equal($"Jörg={Greeting}\n", await node.RunAsync("consume orders -K = -g readers"));
        Assert.Equal("readers\tEmpty\n", await node.RunAsync("group list"));

        await using (WineProcess follower = wine.Start(WinePrefix.Chronik, ["consume", "orders", "-f", "-b", node.Bootstrap]))
        {
            Assert.Equal(Greeting, await follower.ReadLineAsync());
            follower.CloseOutput();
            await ProduceAsync(node.Bootstrap, "unread\n");
            Assert.Equal(0, await follower.ExitCodeAsync());
        }

        await node.RunAsync("topic delete orders");
        Assert.Equal("", await node.RunAsync("topic list"));
    }

    [WineFact]
    [Trait("Tier", "2")]
    public async Task A_console_shows_text_as_UTF8_and_gets_its_code_page_back()
    {
        await using WindowsNode node = new(wine, "console");
        await node.StartAsync();
        await ProduceAsync(node.Bootstrap, "Grüße aus Łódź\n");
        await File.WriteAllLinesAsync(
            Path.Combine(wine.Folder, "console.cmd"), ["@chcp 850", $"@\"%CHRONIK_EXE%\" consume orders -b {node.Bootstrap}", "@chcp"]);

        // `script` gives Wine a terminal, in which Wine shows a console.
        await using WineProcess terminal = wine.StartOnHost(
            "script", ["-qec", "wine cmd /c console.cmd", "/dev/null"], ("CHRONIK_EXE", $"Z:{WinePrefix.Chronik.Replace('/', '\\')}"));
        Assert.Matches(@"(?s)Grüße.*Łódź.*850", await terminal.EndAsync());
    }

    [WineFact]
    [Trait("Tier", "2")]
    public async Task Records_are_written_while_another_program_holds_a_checkpoint()
    {
        await using WindowsNode node = new(wine, "scanned", "--set", "chronik.snapshot.threshold=1MiB");
        await node.StartAsync();
        await ProduceAsync(node.Bootstrap, Lines(0, 3_000));
        string logs = Path.Combine(wine.Folder, "scanned", "logs");
        DirectoryInfo log = new DirectoryInfo(logs).GetDirectories().MaxBy(folder => folder.GetFiles().Sum(file => file.Length))!;
        string name = Path.Combine("scanned", "checkpoints", $"{log.Name}.checkpoint");
        string checkpoint = Path.Combine(wine.Folder, name);
        await Eventually.TrueAsync(() => File.Exists(checkpoint), "the first checkpoint is written");

        await using (WineProcess scanner = wine.Start(WinePrefix.Probe, ["hold", name]))
        {
            Assert.Equal("holding", await scanner.ReadLineAsync());
            await ProduceAsync(node.Bootstrap, Lines(3_000, 3_000));
            await Eventually.TrueAsync(() => File.Exists(checkpoint + ".tmp"), "the next checkpoint waits to replace it");
            await ProduceAsync(node.Bootstrap, Lines(6_000, 100));
            await scanner.EndAsync();
        }

        await Eventually.TrueAsync(() => !File.Exists(checkpoint + ".tmp"), "the checkpoint is replaced");
        await ProduceAsync(node.Bootstrap, Lines(6_100, 100));
        await node.KillAsync();
        await node.StartAsync();
        Assert.Equal(Lines(0, 6_200), await ConsumeAsync(node.Bootstrap));
    }

    [WineFact]
    [Trait("Tier", "2")]
    public async Task A_program_with_Chronik_Testing_loses_a_broker_and_still_reads_its_record()
    {
        await using WineProcess probe = wine.Start(WinePrefix.Probe, ["lose-a-broker"]);
        Assert.Equal("tea\r\n", await probe.EndAsync());
    }

    /// <summary>Numbered records of 500 bytes.</summary>
    private static string Lines(int first, int count) =>
        string.Concat(Enumerable.Range(first, count).Select(number => $"{number}".PadRight(500, '.') + "\n"));

    private static Task<string> ProduceAsync(string brokers, string lines) => Shell.RunAsync(
        "kcat", ["-b", brokers, "-t", "orders", "-p", "0", "-P", "-X", "enable.idempotence=true"], lines, Eventually.Timeout);

    private static Task<string> ConsumeAsync(string brokers) =>
        Shell.RunAsync("kcat", ["-b", brokers, "-t", "orders", "-p", "0", "-C", "-o", "beginning", "-e"], null, Eventually.Timeout);
}
