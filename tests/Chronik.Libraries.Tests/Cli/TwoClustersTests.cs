using System.Net;
using System.Net.Sockets;

namespace Chronik.Cli.Tests;

/// <summary>Which cluster a command uses if it is given two.</summary>
public sealed class TwoClustersTests(ImportFixture clusters) : IClassFixture<ImportFixture>, IDisposable
{
    private const string WithFile = "--command-config ~/test.properties";

    private readonly UserShell _shell = new();

    private string Prod => clusters.Target.Broker.BootstrapServers;

    private string ProdHttp => clusters.Target.Broker.Host.HttpAddress.Authority;

    private string Test => clusters.Source.Broker.BootstrapServers;

    public void Dispose() => _shell.Dispose();

    [Fact]
    public async Task A_file_of_another_cluster_stops_a_destructive_command_unless_it_names_its_brokers()
    {
        _shell.Write("test.properties", $"bootstrap.servers={Test}");
        await _shell.ExpectAsync($"profile create prod -b {Prod}");
        string warning = $"using {Prod} .*, not {Test} .bootstrap.servers";
        await _shell.ExpectAsync($"topic create orders -p 1 {WithFile}", 0, warning);
        string[] destructive =
        [
            "topic delete orders", "topic empty orders --yes --profile prod", "topic config orders retention.ms=1", "cluster remove 1",
            "topic delete -r orders --dry-run=false", "group reset g -t orders --to end --execute", "consume orders --share-group g",
            "cluster level 1", "schema compatibility s NONE", "cluster config --reset log.retention.ms",
        ];
        foreach (string line in destructive) await _shell.ExpectAsync($"{line} {WithFile}", 2, $"{Prod} .profile prod. and {Test}");
        string[] harmless = ["topic config orders", "topic delete -r orders --dry-run", "cluster status", "cluster level"];
        foreach (string line in harmless) await _shell.ExpectAsync($"{line} {WithFile}", 0, warning);
        await _shell.ExpectAsync($"topic delete orders {WithFile} -b {Prod}", 0, warning);
    }

    [Fact]
    public async Task Another_address_of_the_same_cluster_is_no_obstacle()
    {
        _shell.Write("test.properties", $"bootstrap.servers={Prod.Replace(":", ":0", StringComparison.Ordinal)}");
        await _shell.ExpectAsync($"profile create prod -b {Prod}");
        await _shell.ExpectAsync("topic create same -p 1");
        await _shell.ExpectAsync($"topic delete same {WithFile}");
    }

    [Fact]
    public async Task A_command_names_the_option_or_variable_that_wins()
    {
        await _shell.ExpectAsync($"profile create prod -b {Prod}");
        await _shell.ExpectAsync($"topic list -b {Test}");
        await _shell.ExpectAsync($"topic list -b {Test} --profile prod", 0, $"using {Test} .-b., not the address of profile prod");
        await _shell.ExpectAsync($"cluster drain 1 --cancel --http {ProdHttp} -b {Prod}", 0, $"using {ProdHttp}");
        await _shell.ExpectAsync($"cluster remove 1 --http {ProdHttp} -b {Test}", 2, "different clusters");
        _shell.Variables[CommonOptions.BrokersVariable] = Test;
        _shell.Variables[CommonOptions.ProfileVariable] = "prod";
        _shell.Variables["CHRONIK_REGISTRY"] = clusters.Source.Broker.SchemaRegistryUrl;
        await _shell.ExpectAsync("topic list", 0, $"using {Test} .CHRONIK_BROKERS., not profile prod");
        await _shell.ExpectAsync("schema list --profile prod", 0, "using the registry in CHRONIK_REGISTRY");
    }

    [Theory]
    [InlineData("cluster status")]
    [InlineData("cluster remove 1")]
    public async Task A_command_fails_if_the_brokers_in_the_variable_do_not_answer(string line)
    {
        using TcpListener silent = new(IPAddress.Loopback, 0);
        silent.Start();
        _shell.Variables[CommonOptions.BrokersVariable] = $"{silent.LocalEndpoint}";
        await _shell.ExpectAsync($"{line} --timeout 1", 1, $"{silent.LocalEndpoint} or its HTTP port does not answer");
    }
}
