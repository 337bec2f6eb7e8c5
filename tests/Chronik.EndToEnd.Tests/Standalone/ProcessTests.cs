using System.Net;
using System.Net.Sockets;
using Chronik.Load;

namespace Chronik.EndToEnd.Tests.Standalone;

/// <summary>The executable for an operator: one line when it is ready, one line when it refuses, exit codes, signals.</summary>
[Trait("Tier", "2")]
public sealed class ProcessTests
{
    [Theory]
    [InlineData("TERM")]
    [InlineData("INT")]
    public async Task A_signal_stops_the_broker_cleanly_and_records_stay(string signal)
    {
        await using BrokerProcess broker = new();
        string line = await broker.StartAsync();
        string expected = $"chronik ready: kafka {broker.Bootstrap}, http http://127.0.0.1:{broker.HttpPort}, data {broker.Data} (";
        Assert.StartsWith(expected, line, StringComparison.Ordinal);
        using (Connection client = new("127.0.0.1", broker.KafkaPort))
        {
            client.CreateTopics(["kept"], 1, []);
            client.AwaitLeaders("kept");
            byte[] batch = RecordBatches.Build(3, 10, -1, -1, out _);
            RequestWriter request = new RequestWriter(Api.Produce, 8).String(null).Int16(-1).Int32(30_000).Int32(1).String("kept");
            client.Ask(request.Int32(1).Int32(0).Bytes(batch));

            // The client keeps its connection open: an idle client must not delay the end.
            (int exitCode, TimeSpan _) = await broker.SignalAsync(signal);
            Assert.Equal(0, exitCode);
        }

        await broker.StartAsync();
        using Connection again = new("127.0.0.1", broker.KafkaPort);
        again.AwaitLeaders("kept");
        Assert.Equal([3], again.ListOffsets("kept", 1, -1));
    }

    [LinuxFact]
    public async Task A_node_without_seeds_loads_neither_remoting_nor_cluster()
    {
        await using BrokerProcess broker = new();
        await broker.StartAsync();
        Assert.Equal(["Akka.dll"], broker.MappedFiles.Intersect(["Akka.dll", "Akka.Remote.dll", "Akka.Cluster.dll"]));
    }

    [Fact]
    public async Task A_damaged_start_profile_does_no_harm_and_is_not_kept()
    {
        await using BrokerProcess broker = new();
        string folder = Directory.CreateDirectory(Path.Combine(broker.Cache, "chronik")).FullName;
        string profile = Path.Combine(folder, "start.profile");
        await File.WriteAllTextAsync(profile, "damaged");
        await broker.StartAsync();
        Assert.Equal(0, (await broker.SignalAsync("TERM")).ExitCode);

        // With one processor .NET records nothing.
        string[] expected = Environment.ProcessorCount > 1 ? [profile] : [];
        Assert.Equal(expected, Directory.GetFiles(folder));
        Assert.All(expected, file => Assert.True(new FileInfo(file).Length > 1000));
    }

    [Fact]
    public async Task Help_and_version_are_printed()
    {
        (int exitCode, string? help, string _) = await BrokerProcess.RunAsync("--help");
        Assert.Equal(0, exitCode);
        Assert.Contains("--kafka HOST:PORT", help, StringComparison.Ordinal);
        Assert.Matches(@"^chronik \d", (await BrokerProcess.RunAsync("--version")).Output);
    }

    [Fact]
    public async Task A_typo_is_reported_in_one_line_and_creates_nothing()
    {
        string folder = Directory.CreateTempSubdirectory("chronik-typo-").FullName;
        try
        {
            (int exitCode, string? output, string? error) = await BrokerProcess.RunAsync(
                "--data", Path.Combine(folder, "data"), "--set", "chronik.gatway.max-idle=5m");
            Assert.NotEqual(0, exitCode);
            Assert.Empty(output);
            Assert.Equal(
                "chronik: --set: there is no key chronik.gatway.max-idle (= 5m); did you mean chronik.gateway.max-idle?\n", error);
            Assert.Empty(Directory.GetFileSystemEntries(folder));
        }
        finally
        {
            Directory.Delete(folder, recursive: true);
        }
    }

    [Fact]
    public async Task A_check_starts_nothing_and_reports_what_a_start_would()
    {
        string folder = Directory.CreateTempSubdirectory("chronik-check-").FullName;
        try
        {
            string file = Path.Combine(folder, "chronik.conf");
            string[] options = ["--config", file, "--data", Path.Combine(folder, "data")];
            await File.WriteAllTextAsync(file, "chronik.rack = a");
            (int exitCode, string? output, string? error) = await BrokerProcess.RunAsync(["--check", .. options]);
            Assert.Equal((0, ""), (exitCode, error));
            Assert.Matches($"^chronik: the configuration is valid: .*, data {folder}/data, from {file}\n$", output);

            await File.WriteAllTextAsync(file, "chronik.rak = a");
            (int ExitCode, string Output, string Error) check = await BrokerProcess.RunAsync(["--check", .. options]);
            Assert.Equal(await BrokerProcess.RunAsync(options), check);
            Assert.Equal((1, ""), (check.ExitCode, check.Output));
            Assert.Contains("did you mean chronik.rack?", check.Error, StringComparison.Ordinal);
            Assert.Equal([file], Directory.GetFileSystemEntries(folder));
        }
        finally
        {
            Directory.Delete(folder, recursive: true);
        }
    }

    [Fact]
    public async Task The_local_cluster_is_the_same_one_from_any_folder()
    {
        string root = Shell.Repository;
        string folder = Directory.CreateTempSubdirectory("chronik-elsewhere-").FullName;
        try
        {
            string[] usage = ["-c", $"unset CHRONIK_CLUSTER; cd '{folder}' && '{root}/deploy/local/cluster'"];
            Directory.CreateDirectory(Path.Combine(folder, "data", "cluster"));
            Assert.Contains($"process ids ({root}/data/cluster)", await Shell.RunAsync("bash", usage), StringComparison.Ordinal);
        }
        finally
        {
            Directory.Delete(folder, recursive: true);
        }
    }

    [Fact]
    public async Task Ports_and_folders_in_use_are_reported_in_one_line()
    {
        await using BrokerProcess broker = new();
        await broker.StartAsync();
        using TcpListener taken = new(IPAddress.Loopback, 0);
        taken.Start();

        (int exitCode, string _, string? error) =
            await BrokerProcess.RunAsync("--data", broker.Data + "-other", "--kafka", $"{taken.LocalEndpoint}");
        Assert.NotEqual(0, exitCode);
        Assert.Equal(
            $"chronik: chronik.kafka.listeners = {taken.LocalEndpoint}: Address already in use. Stop the program that listens there, or "
            + "name another address with --kafka, --http, --registry or --akka.\n", error);
        Assert.False(Directory.Exists(broker.Data + "-other"));

        (exitCode, _, error) = await BrokerProcess.RunAsync("--data", broker.Data, "--kafka", "127.0.0.1:0", "--http", "127.0.0.1:0");
        Assert.NotEqual(0, exitCode);
        Assert.Contains(broker.Data, error, StringComparison.Ordinal);
        Assert.Equal(1, error.Count(c => c == '\n'));
    }
}
