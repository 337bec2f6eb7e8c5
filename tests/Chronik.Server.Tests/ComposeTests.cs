using Chronik.Architecture.Tests;
using Chronik.Server.Configuration;
using YamlDotNet.RepresentationModel;

namespace Chronik.Server.Tests;

/// <summary>The files in deploy/compose, with the configuration of the image. No container runs.</summary>
public sealed class ComposeTests
{
    [Fact]
    public void The_registry_and_the_backup_are_off_by_default() =>
        Assert.True(OptionsOf(1, []) is { Registry: null, ObjectStore: null });

    [Fact]
    public void Only_one_service_builds_the_image() =>
        Assert.Single(Repository.Read("deploy/compose/compose.yaml").Split('\n'), line => line == "    build:");

    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    [InlineData(3)]
    public void Each_node_publishes_its_registry_and_copies_to_the_store(int node)
    {
        const string Store = "http://127.0.0.1:9000/backups/shop";
        YamlNode registry = Service("registry.yaml", node);
        Dictionary<string, string> variables = new[] { registry, Service("backup.yaml", node) }
            .SelectMany(service => (YamlMappingNode)service["environment"])
            .ToDictionary(pair => $"{pair.Key}", pair => $"{pair.Value}".Replace("${CHRONIK_BACKUP_STORE:-/backup}", Store));
        ChronikOptions options = OptionsOf(node, variables);

        int port = 18080 + node;
        Assert.Equal(($"0.0.0.0:{port}", $"127.0.0.1:{port}:{port}"), ($"{options.Registry!.Endpoint}", $"{registry["ports"][0]}"));
        Assert.Equal(Store, options.ObjectStore!.Location);
    }

    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    [InlineData(3)]
    public void Containers_have_a_listener_of_their_own_and_ports_are_published_only_on_loopback(int node)
    {
        IEnumerable<string> listeners =
            OptionsOf(node, []).Kafka.Select(one => $"{one.Endpoint} as {one.Info.AdvertisedHost}:{one.Info.AdvertisedPort}");
        Assert.Equal($"0.0.0.0:{19091 + node} as localhost:{19091 + node}, 0.0.0.0:9092 as 127.0.0.1:9092", string.Join(", ", listeners));
        YamlSequenceNode ports = (YamlSequenceNode)Service("compose.yaml", node)["ports"];
        Assert.All(ports.Children, port => Assert.StartsWith("127.0.0.1:", $"{port}", StringComparison.Ordinal));
    }

    private static ChronikOptions OptionsOf(int node, Dictionary<string, string> variables)
    {
        IEnumerable<string> command = ((YamlSequenceNode)Service("compose.yaml", node)["command"])
            .Select(argument => $"{argument}".Replace($"chronik-{node}", "127.0.0.1")); // Only the containers know each other's names.
        string image = Path.Combine(Repository.Root, "hocon/container.conf");
        return CommandLine.Parse(["--config", image, .. command], name => variables.GetValueOrDefault(name), out _)!;
    }

    private static YamlNode Service(string file, int node)
    {
        YamlStream yaml = [];
        yaml.Load(new StringReader(Repository.Read($"deploy/compose/{file}")));
        return yaml.Documents[0].RootNode["services"][$"chronik-{node}"];
    }
}
