namespace Chronik.EndToEnd.Tests.Import;

/// <summary>Apache Kafka, from the jars in CHRONIK_KAFKA_HOME. Each node is also a controller, so that any one may be killed.</summary>
internal sealed class KafkaNodes(string folder, Side side) : IDisposable
{
    private static readonly string[] Users = ["admin", "shop"];

    private readonly Dictionary<int, Background> _nodes = [];
    private readonly int _controllerPort = FreePort.Next(Side.Nodes);

    private static string[] JavaOptions =>
        ["-Xmx400m", "-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC", "-XX:-UsePerfData", "-cp", $"{Installed.KafkaHome}/libs/*"];

    public Task FormatAsync() => Task.WhenAll(Side.Ids.Select(FormatAsync));

    /// <summary>Starts the nodes that do not run, and waits until each answers and knows all others.</summary>
    public async Task StartAllAsync()
    {
        foreach (int node in Side.Ids.Where(node => !_nodes.ContainsKey(node)))
            _nodes[node] = new Background("java", [.. JavaOptions, "kafka.Kafka", SettingsFile(node)]);
        foreach (int node in Side.Ids)
            await Eventually.GetAsync(() => side.ClientOf(node).MetadataAsync(), metadata => metadata.Brokers.Count == Side.Nodes);
    }

    public void Kill(int node)
    {
        _nodes[node].Dispose();
        _nodes.Remove(node);
    }

    /// <summary>The latest output of the running nodes, for a failed test.</summary>
    public string Story() => string.Join('\n', _nodes.SelectMany(node => node.Value.Lines.TakeLast(20).Prepend($"== Kafka {node.Key}")));

    public void Dispose()
    {
        foreach (Background node in _nodes.Values) node.Dispose();
    }

    private string SettingsFile(int node) => Path.Combine(folder, $"kafka-{node}.properties");

    private string Controller(int node) => $"127.0.0.1:{_controllerPort + node - 1}";

    private async Task FormatAsync(int node)
    {
        string listeners = $"SASL_SSL://127.0.0.1:{side.SecurePort(node)},PLAINTEXT://127.0.0.1:{side.PlainPort(node)}";
        await File.WriteAllTextAsync(SettingsFile(node), $"""
            node.id={node}
            process.roles=broker,controller
            log.dirs={folder}/kafka-{node}
            controller.quorum.voters={string.Join(',', Side.Ids.Select(id => $"{id}@{Controller(id)}"))}
            controller.quorum.fetch.timeout.ms=5000
            controller.listener.names=CONTROLLER
            initial.broker.registration.timeout.ms=600000
            listeners={listeners},CONTROLLER://{Controller(node)}
            listener.security.protocol.map=SASL_SSL:SASL_SSL,PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT
            listener.name.sasl_ssl.scram-sha-512.sasl.jaas.config=org.apache.kafka.common.security.scram.ScramLoginModule required;
            sasl.enabled.mechanisms=SCRAM-SHA-512
            ssl.keystore.type=PEM
            ssl.keystore.location={side.Keystore}
            authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer
            super.users=User:ANONYMOUS
            auto.create.topics.enable=false
            auto.leader.rebalance.enable=false
            default.replication.factor=3
            min.insync.replicas=2
            group.initial.rebalance.delay.ms=0
            log.cleaner.backoff.ms=500
            log.cleaner.dedupe.buffer.size=2000000
            offsets.topic.num.partitions=2
            transaction.state.log.num.partitions=2
            """);
        await Shell.RunAsync("java",
        [
            .. JavaOptions, "kafka.tools.StorageTool", "format", "-t", "c291cmNlLW9mLWltcG9ydA", "-c", SettingsFile(node),
            .. Users.Select(user => $"--add-scram=SCRAM-SHA-512=[name={user},password={Side.Password}]"),
        ]);
    }
}
